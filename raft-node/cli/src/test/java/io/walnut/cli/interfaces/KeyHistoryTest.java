package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.collect.Streams;
import io.walnut.client.AppendCondition;
import io.walnut.client.KeyHistory;
import io.walnut.client.KeyHistoryReader;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** The history of a key through Java, HTTP, the command line and the console, with writers of all protocols. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class KeyHistoryTest {
    private static final LogSettings INDEXED = LogSettings.KEEP_ALL.withIndexKeys(true);
    private static final byte[] KEY = "k".getBytes(UTF_8);

    private AllPorts ports;
    private Walnut walnut;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    private static Record put(String key, Object value) {
        return Record.of(key.getBytes(UTF_8), value.toString().getBytes(UTF_8));
    }

    private static List<String> values(Iterable<TopicRecord> records) {
        return Streams.stream(records)
                .map(each -> new String(each.record().value(), UTF_8))
                .toList();
    }

    @Test
    void everyInterfaceShowsTheOrderOfTheAppendsAcrossPartitions() throws Exception {
        ports.cli("", "log create spread --partitions 2 --index-keys");
        walnut.append("spread/1", put("other", "x"), put("k", "a"));
        ports.producer.send(new ProducerRecord<>("spread", 0, "k", "b")).get();
        walnut.partitioned("spread").grow(3);
        walnut.append("spread/2", put("k", "c"));
        walnut.append("spread/1", put("k", "d"));
        KeyHistory history = walnut.history("spread", KEY);

        assertThat(values(history.all())).containsExactly("a", "b", "c", "d");
        assertThat(values(history.readBackwards())).containsExactly("d", "c", "b", "a");
        assertThat(values(history.readLast(3))).containsExactly("b", "c", "d");
        assertThat(values(history.readAfter("spread/0", 0))).containsExactly("c", "d");
        assertThat(walnut.get("spread", KEY).orElseThrow().value()).asString().isEqualTo("d");
        assertThat(ports.cli("", "history spread k")).isEqualTo("a\nb\nc\nd\n");
        assertThat(ports.cli("", "history spread k --newest-first -n 2")).isEqualTo("d\nc\n");
        assertThat(ports.console("search?log=spread&key=k").findValuesAsText("value"))
                .containsExactly("a", "b", "c", "d");
        JsonNode page = ports.rest("history/spread?key=k&order=newest&limit=3");
        assertThat(page.findValuesAsText("value")).containsExactly("d", "c", "b");
        assertThat(page.get("at_end").asBoolean()).isFalse();
        assertThat(ports.rest("history/spread?key=k&order=newest&position="
                                + page.get("position").asText())
                        .findValuesAsText("value"))
                .containsExactly("a");
        assertThat(ports.rest("history/spread?key=k&after=0&after_log=spread/2").findValuesAsText("value"))
                .containsExactly("d");
    }

    @Test
    void anExistingLogIsIndexedAndKeepsItsRecords() {
        walnut.createLog("existing");
        for (int batch = 0; batch < 50; batch++) {
            walnut.append(
                    "existing",
                    IntStream.range(1000 * batch, 1000 * (batch + 1))
                            .mapToObj(n -> put(n % 7 == 0 ? "k" : "k" + n, n))
                            .toArray(Record[]::new));
        }
        KeyHistory history = walnut.history("existing", KEY);
        assertThatThrownBy(history::all)
                .isInstanceOf(WalnutException.InvalidRequest.class)
                .hasMessageContaining("--index-keys");

        walnut.alter("existing", LogSettings.UNCHANGED.withIndexKeys(true));

        List<String> expected = IntStream.range(0, 50_000)
                .filter(n -> n % 7 == 0)
                .mapToObj(String::valueOf)
                .toList();
        assertThat(values(history.all())).isEqualTo(expected);
        assertThat(values(history.readBackwards())).isEqualTo(expected.reversed());
        try (LogReader filtered = walnut.read("existing", ReadOptions.from(8).key(KEY))) {
            assertThat(filtered)
                    .extracting(record -> String.valueOf(record.offset()))
                    .isEqualTo(expected.subList(2, expected.size()));
        }
        walnut.trim("existing", 49_990);
        assertThat(values(history.all())).containsExactly("49994");
        assertThatThrownBy(history.readAfter("existing", 7)::next).isInstanceOf(WalnutException.OffsetTrimmed.class);
        try (LogReader filtered = walnut.read("existing", ReadOptions.from(8).key(KEY))) {
            assertThatThrownBy(filtered::next).isInstanceOf(WalnutException.OffsetTrimmed.class);
        }
    }

    @Test
    void rivalsLoseNoEventWhileTheTopicGrowsAndAFollowerSeesEachOnce() {
        walnut.partitioned("counted").create(1, INDEXED);
        KeyHistory history = walnut.history("counted", KEY);
        KeyHistoryReader follower = history.read();
        assertThat(follower.poll(Duration.ofMillis(20))).isNull();
        var rivals = IntStream.range(0, 3)
                .mapToObj(_ -> CompletableFuture.runAsync(
                        () -> {
                            for (var events = history.all(); events.size() < 60; events = history.all()) {
                                try {
                                    walnut.append(
                                            "counted",
                                            AppendCondition.keyUnchanged(KEY, KeyHistory.newest(events)),
                                            put("k", events.size()));
                                } catch (WalnutException.KeyMismatch e) {
                                    // a rival was quicker
                                }
                            }
                        },
                        Thread.ofVirtual()::start))
                .toList();

        for (int number = 0; number < 60; number++) {
            assertThat(follower.poll(Duration.ofSeconds(30)).record().value())
                    .asString()
                    .isEqualTo("" + number);
            if (number % 20 == 10) {
                walnut.partitioned("counted").grow(2 + number / 20);
            }
        }
        rivals.forEach(CompletableFuture::join);
        assertThat(history.all()).hasSize(60);
        walnut.partitioned("counted").logs().forEach(walnut::seal);
        assertThat(follower.poll(Duration.ofSeconds(30))).isNull();
        assertThat(follower.isFinished()).isTrue();
    }

    @Test
    void aTrimOfTheNewestEventEndsTheHistoryInOtherPartitions() {
        walnut.partitioned("trimmed").create(2, INDEXED);
        walnut.append("trimmed/0", put("k", "old"), put("k", "older than the delete"));
        walnut.append("trimmed/1", Record.delete(KEY));
        assertThat(KeyHistory.newest(walnut.history("trimmed", KEY).all())).isEmpty();

        walnut.trim("trimmed/1", 1);

        assertThat(walnut.get("trimmed", KEY)).isEmpty();
        assertThat(walnut.history("trimmed", KEY).all()).isEmpty();
        walnut.append("trimmed", AppendCondition.keyAbsent(KEY), put("k", "new"));
        assertThat(values(walnut.history("trimmed", KEY).all())).containsExactly("new");
    }

    @Test
    void mistakesAreNamed() {
        walnut.createLog("both", INDEXED.withCompactByKey(true));
        assertThat(ports.run("", "history both k").err()).contains("is compacted by key, so it keeps no history");
        walnut.partitioned("asked").create(2, INDEXED);
        walnut.append("asked/0", put("other", "x"));
        KeyHistory history = walnut.history("asked", KEY);
        assertThatThrownBy(history.readAfter("asked/0", 0)::next)
                .hasMessageContaining("no record of the key at offset 0");
        assertThatThrownBy(history.readAfter("asked", 0)::next).hasMessageContaining("such as 'asked/0'");
        assertThatThrownBy(history.readLast(10_001)::next).hasMessageContaining("expected at most 10000");
        assertThatThrownBy(walnut.history("missing", KEY)::all).isInstanceOf(WalnutException.LogNotFound.class);
    }
}
