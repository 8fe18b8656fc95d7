package io.walnut.node;

import static io.walnut.client.AppendCondition.idempotencyKey;
import static io.walnut.client.AppendCondition.keyAbsent;
import static io.walnut.client.AppendCondition.keyAt;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Appended;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Idempotency keys, gets and conditions on keys, from the Java client to a cluster. */
@Tag("full")
class KeysTest {
    private static final LogSettings COMPACTED = LogSettings.KEEP_ALL.withCompactByKey(true);

    @TempDir
    static Path directory = Path.of(".");

    private static Members members;
    private static Walnut walnut;

    @BeforeAll
    static void start() throws Exception {
        members = new Members(3);
        members.startAll(directory);
        walnut = Walnut.connect(members.endpoints());
    }

    @AfterAll
    static void stop() {
        walnut.close();
        members.close();
    }

    private static byte[] bytes(Object text) {
        return text.toString().getBytes(UTF_8);
    }

    private static Record record(Object key, Object value) {
        return Record.of(bytes(key), bytes(value));
    }

    @Test
    void anExpiredKeyIsAbsentBeforeAnyCompaction() throws Exception {
        walnut.createLog("locks", COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        long token = walnut.append(
                        "locks",
                        record("short", "older"),
                        record("short", "newer").withTimeToLive(Duration.ofMillis(200)),
                        record("long", 1).withTimeToLive(Duration.ofHours(1)),
                        record("past", 1).withTime(Instant.EPOCH).withTimeToLive(Duration.ofHours(1)))
                .token();
        for (int n = 1; n <= 3; n++) {
            ReadOptions there = ReadOptions.from(0).at(members.endpoint(n)).after(token);
            assertThat(walnut.get("locks", bytes("past"), there)).isEmpty();
            assertThat(walnut.get("locks", bytes("long"), there)).isPresent();
            await(
                    "the key has expired",
                    () -> walnut.get("locks", bytes("short"), there).isEmpty());
        }
        for (var condition : List.of(keyAt(bytes("short"), 0), keyAt(bytes("short"), 1), keyAbsent(bytes("long")))) {
            assertThatThrownBy(() -> walnut.append("locks", condition, record("short", 2)))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
        }
        assertThat(walnut.append("locks", keyAbsent(bytes("short")), record("short", 2))
                        .firstOffset())
                .isEqualTo(4);
    }

    @Test
    void concurrentRepeatsAppendOnce() {
        walnut.createLog("payments", LogSettings.KEEP_ALL.withIdempotencyWindow(Duration.ofDays(7)));
        assertThat(walnut.details("payments").settings().idempotencyWindowMs())
                .isEqualTo(Duration.ofDays(7).toMillis());
        var appends = IntStream.range(0, 200)
                .mapToObj(i -> walnut.appendAsync("payments", idempotencyKey("p" + i / 10), record("k", i / 10)))
                .toList();
        for (int i = 0; i < appends.size(); i++) {
            assertThat(appends.get(i).join().firstOffset())
                    .isEqualTo(appends.get(i / 10 * 10).join().firstOffset());
        }
        for (Record other : List.of(record("k", 1), record("k0", ""), Record.of(bytes(0)))) {
            assertThatThrownBy(() -> walnut.append("payments", idempotencyKey("p0"), other))
                    .isInstanceOf(WalnutException.IdempotencyConflict.class);
        }
        assertThat(walnut.append("payments", idempotencyKey("p0"), record("k", 0))
                        .duplicate())
                .isTrue();
        assertThat(walnut.describe("payments").endOffset()).isEqualTo(20);
    }

    @Test
    void keysThatHaveLeftTheHeapSurviveATrimARestartAndTheLossOfTheIndex() throws Exception {
        List<String> logs = IntStream.range(0, 200).mapToObj(i -> "many/" + i).toList();
        logs.stream().map(walnut::createLogIfAbsentAsync).toList().forEach(CompletableFuture::join);
        IntFunction<List<Appended>> append = id -> walnut.appendAll(logs.stream()
                .map(log -> LogAppend.to(log, record("k", id)).onlyIf(idempotencyKey("id" + id)))
                .toList());
        IntStream.range(0, 180).forEach(id -> assertThat(append.apply(id)).allMatch(each -> each.firstOffset() == id));
        walnut.trim("many/0", 180);
        members.stopAll();
        for (int n = 1; n <= 3; n++) {
            Path keys = directory.resolve("n" + n + "/keys");
            if (Files.exists(keys)) {
                Files.move(keys, directory.resolve("lost" + n));
            }
        }
        members.startAll(directory);

        for (int id : List.of(0, 9, 100, 179)) {
            assertThat(append.apply(id)).allMatch(each -> each.duplicate() && each.firstOffset() == id);
        }
        assertThatThrownBy(() -> walnut.append("many/0", idempotencyKey("id0"), record("k", "other")))
                .isInstanceOf(WalnutException.IdempotencyConflict.class);
        assertThat(append.apply(180)).allMatch(each -> each.firstOffset() == 180);
    }

    @Test
    void everyNodeGetsTheNewestRecord() {
        walnut.createLog("prices", COMPACTED);
        long token = walnut.append(
                        "prices",
                        record("a", 1),
                        record("b", 2),
                        record("a", 3),
                        Record.delete(bytes("b")),
                        record("", 4))
                .token();
        for (int n = 1; n <= 3; n++) {
            ReadOptions there = ReadOptions.from(0).at(members.endpoint(n)).after(token);
            StoredRecord found = walnut.get("prices", bytes("a"), there).orElseThrow();
            assertThat(found.offset()).isEqualTo(2);
            assertThat(found.value()).isEqualTo(bytes(3));
            assertThat(walnut.get("prices", bytes("b"), there)).isEmpty();
        }
        assertThat(walnut.log("prices").get(new byte[0]).orElseThrow().offset()).isEqualTo(4);
        assertThatThrownBy(() -> walnut.append("prices", keyAbsent(bytes("a")), record("a", 5)))
                .isInstanceOfSatisfying(
                        WalnutException.KeyMismatch.class,
                        e -> assertThat(e.keyOffset()).hasValue(2));
        assertThatThrownBy(() -> walnut.append("prices", keyAt(bytes("b"), 1), record("b", 5)))
                .isInstanceOfSatisfying(
                        WalnutException.KeyMismatch.class,
                        e -> assertThat(e.keyOffset()).isEmpty());
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThat(walnut.append("prices", keyAbsent(bytes("b")).withIdempotencyKey("b"), record("b", 6))
                            .firstOffset())
                    .isEqualTo(5);
        }
    }

    @Test
    void writersConflictOnlyOverTheSameKey() throws Exception {
        walnut.createLog("counters", COMPACTED);
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var conflicts = Stream.of("own", "other", "shared", "shared", "shared")
                    .map(key -> threads.submit(() -> increment(key, 25)))
                    .toList();
            for (int i = 0; i < 10; i++) {
                walnut.append("counters", record("plain", i));
                walnut.compact("counters");
            }
            assertThat(conflicts.get(0).get()).isZero();
            assertThat(conflicts.get(1).get()).isZero();
        }
        assertThat(walnut.get("counters", bytes("own")).orElseThrow().value()).isEqualTo(bytes(25));
        assertThat(walnut.get("counters", bytes("shared")).orElseThrow().value())
                .isEqualTo(bytes(75));
    }

    /** Returns the number of conflicts. */
    private static int increment(String key, int times) {
        int conflicts = 0;
        for (int done = 0; done < times; ) {
            StoredRecord old = walnut.get("counters", bytes(key)).orElse(null);
            try {
                walnut.append(
                        "counters",
                        old == null ? keyAbsent(bytes(key)) : keyAt(bytes(key), old.offset()),
                        record(key, old == null ? 1 : Integer.parseInt(new String(old.value(), UTF_8)) + 1));
                done++;
            } catch (WalnutException.KeyMismatch e) {
                conflicts++;
            }
        }
        return conflicts;
    }

    @Test
    void wrongUsesNameTheirCause() {
        walnut.createLog("plain");
        Record record = record("k", 1);
        assertThatThrownBy(() -> walnut.get("plain", bytes("k"))).hasMessageContaining("not compacted by key");
        assertThatThrownBy(() -> walnut.append("plain", keyAbsent(bytes("k")), record))
                .hasMessageContaining("not compacted by key");
        assertThatThrownBy(() -> walnut.append("plain", idempotencyKey(""), record))
                .hasMessageContaining("0 bytes; expected 1 to 255");
        assertThatThrownBy(() -> walnut.append("plain", idempotencyKey("x".repeat(256)), record))
                .hasMessageContaining("256 bytes");
        assertThatThrownBy(() -> walnut.appendAll(List.of(
                        LogAppend.to("plain", record).onlyIf(idempotencyKey("k")), LogAppend.to("other", record))))
                .hasMessageContaining("give each of them the key");
        assertThatThrownBy(() -> LogAppend.to("plain", record)
                        .onlyIf(keyAbsent(bytes("k")))
                        .onlyIf(idempotencyKey("k")))
                .hasMessageContaining("combine them");
        assertThat(walnut.describe("plain").endOffset()).isZero();
    }
}
