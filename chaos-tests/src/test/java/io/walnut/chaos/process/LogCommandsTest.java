package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.cli.local.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The commands that manage a log, as an operator types them. */
@Tag("process")
@ExtendWith(QuickStart.class)
class LogCommandsTest {
    @TempDir
    static Path directory;

    private static LocalCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(1));
        cluster.start();
        cluster.awaitReady(Duration.ofSeconds(60));
    }

    @AfterAll
    static void stop() throws Exception {
        cluster.close();
    }

    private static Program.Ended walnut(String... arguments) throws Exception {
        var all = new ArrayList<>(List.of("--endpoints", cluster.endpoints(), "--output", "json"));
        all.addAll(List.of(arguments));
        return InlineProgram.run(all);
    }

    private static JsonNode json(Program.Ended ended) throws Exception {
        return new ObjectMapper().readTree(ended.expect(0).out());
    }

    private static String lines(String text) throws Exception {
        return Files.writeString(Files.createTempFile(directory, "lines", ".txt"), text)
                .toString();
    }

    @Test
    void settingsOfALogAreSetShownAndChanged() throws Exception {
        walnut("log", "create", "events", "--max-age", "7d", "--max-bytes", "10GiB")
                .expect(0);
        JsonNode altered = json(
                walnut("log", "alter", "events", "--max-age", "none", "--seal-idle", "12h", "--compaction-lag", "1m"));
        assertThat(altered.get("compaction_lag_ms").asLong()).isEqualTo(60_000);
        assertThat(altered).isEqualTo(json(walnut("log", "describe", "events")));
        assertThat(altered.get("max_age_ms").isNull()).isTrue();
        assertThat(altered.get("max_bytes").asLong()).isEqualTo(10L << 30);
        assertThat(altered.get("idle_seal_ms").asLong())
                .isEqualTo(Duration.ofHours(12).toMillis());
    }

    @Test
    void linesAreAppendedOnlyWhereTheyAreExpected() throws Exception {
        walnut("log", "create", "state").expect(0);
        String two = lines("a\nb\n");
        assertThat(json(walnut("append", "state", two, "--expect", "0", "--key", "k", "--header", "source=shop"))
                        .get("next_offset")
                        .asLong())
                .isEqualTo(2);
        walnut("append", "state", two, "--expect", "0").expect(6).says("ends at offset 2", "expected 0");
        JsonNode record = json(walnut("read", "state", "--max", "1")).get(0);
        assertThat(record.get("key").asText()).isEqualTo("k");
        assertThat(record.get("headers").get(0).get("value").asText()).isEqualTo("shop");

        walnut("log", "fence", "state", "5").expect(0);
        walnut("append", "state", two).expect(6).says("has a writer in epoch 5");
        walnut("append", "state", two, "--writer-epoch", "5").expect(0);
    }

    @Test
    void anImportThatIsRepeatedContinuesWhereItStopped() throws Exception {
        walnut("append", "--create", "import", lines("1\n2\n"), "--resume", "nightly")
                .expect(0);
        assertThat(json(walnut("append", "import", lines("1\n2\n3\n"), "--resume", "nightly"))
                        .get("records")
                        .asLong())
                .isOne();
        assertThat(json(walnut("append", "import", lines("1\n2\n3\n"), "--resume", "nightly"))
                        .get("records")
                        .asLong())
                .isZero();
        assertThat(json(walnut("read", "import"))).hasSize(3);
        walnut("append", "import", lines("1\n"), "--resume", "nightly")
                .expect(2)
                .says("appended 3 lines", "has only 1");
    }

    @Test
    void cursorsAndTimesLeadToOffsets() throws Exception {
        walnut("append", "--create", "read", lines("1\n2\n3\n")).expect(0);
        assertThat(json(walnut("cursor", "set", "read", "billing", "1"))
                        .get("lag")
                        .asLong())
                .isEqualTo(2);
        assertThat(json(walnut("cursor", "ls", "read"))).singleElement().satisfies(cursor -> {
            assertThat(cursor.get("moved").asText()).endsWith("Z");
            assertThat(cursor.get("lease_owner").isNull()).isTrue();
        });
        walnut("cursor", "set", "read", "billing", "2", "--expect", "0")
                .expect(6)
                .says("is at 1, expected 0");
        walnut("cursor", "set", "read", "billing", "9").expect(6).says("ends at 3");
        walnut("cursor", "rm", "read", "billing").expect(0);
        walnut("cursor", "rm", "read", "billing").expect(6).says("has no cursor 'billing'");
        assertThat(json(walnut("cursor", "ls", "read"))).isEmpty();

        assertThat(json(walnut("find", "read", "1h")).get("offset").asLong()).isZero();
        assertThat(json(walnut("find", "read", "2100-01-01")).get("offset").asLong())
                .isEqualTo(3);
    }

    @Test
    void aFileOfArgumentsIsNotTakenForAPrefix() throws Exception {
        walnut("log", "ls", "@" + lines("--deleted\n")).expect(2).says("put it before 'log ls'");
    }

    @Test
    void keysAreTakenFromFilesAsWindowsSavesThemAndCompacted() throws Exception {
        walnut("log", "create", "prices", "--compact-by-key", "--compression", "lz4")
                .expect(0);
        walnut(
                        "append",
                        "prices",
                        lines("\ufeffapple=1\r\n\r\npear=2\r\napple=3=4"),
                        "--key-separator",
                        "=",
                        "--ttl",
                        "1h")
                .expect(0);
        walnut("append", "prices", lines("\nfig"), "--key-separator", "=")
                .expect(2)
                .says("line 2 has no '='");
        String token = json(walnut("append", "prices", lines("pear\r\n"), "--delete"))
                .get("token")
                .asText();
        assertThat(json(walnut("log", "compact", "prices"))
                        .get("compacted_records")
                        .asLong())
                .isEqualTo(2);
        JsonNode left = json(walnut("read", "prices", "--node", cluster.endpoints(), "--after", token));
        assertThat(left.findValuesAsText("value")).containsExactly("3=4", "");
        assertThat(left.get(0).get("ttl_ms").asLong()).isEqualTo(3_600_000);
        assertThat(left.get(1).get("delete").asBoolean()).isTrue();
        assertThat(json(walnut("log", "alter", "prices", "--no-compact-by-key"))
                        .get("compact_by_key")
                        .asBoolean())
                .isFalse();
    }

    @Test
    void anIdIsAppendedOnceAndAKeyIsSetOnlyWhereItIsExpected() throws Exception {
        walnut("log", "create", "values", "--compact-by-key", "--idempotency-window", "1h")
                .expect(0);
        assertThat(json(walnut("log", "describe", "values"))
                        .get("idempotency_window_ms")
                        .asLong())
                .isEqualTo(3_600_000);
        walnut("get", "values", "a").expect(8).says("absent");
        for (boolean repeat : List.of(false, true)) {
            JsonNode appended = json(walnut(
                    "append",
                    "values",
                    lines("1\n"),
                    "--key",
                    "a",
                    "--expect-key",
                    "absent",
                    "--idempotency-key",
                    "first"));
            assertThat(appended.get("duplicate").asBoolean()).isEqualTo(repeat);
            assertThat(appended.get("next_offset").asLong()).isEqualTo(1);
        }
        walnut("append", "values", lines("2\n"), "--key", "a", "--idempotency-key", "first")
                .expect(6)
                .says("other records");
        walnut("append", "values", lines("2\n"), "--key", "a", "--expect-key", "5")
                .expect(6)
                .says("at offset 0");
        walnut("append", "values", lines("2\n"), "--expect-key", "0").expect(2).says("add --key");
        walnut("append", "values", lines("2\n"), "--key", "a", "--expect-key", "0")
                .expect(0);
        JsonNode newest = json(walnut("get", "values", "a"));
        assertThat(newest.get("offset").asLong()).isEqualTo(1);
        assertThat(newest.get("value").asText()).isEqualTo("2");
    }

    @Test
    void partitionsAreUsedByTheirCommonName() throws Exception {
        walnut("log", "create", "parts", "--partitions", "3", "--compact-by-key")
                .expect(0);
        assertThat(json(walnut("log", "create", "parts", "--partitions", "5", "--if-absent"))
                        .get("partitions")
                        .asInt())
                .isEqualTo(3);
        String input =
                IntStream.range(0, 5000).mapToObj(i -> "k" + i + "=" + i + "\n").collect(Collectors.joining());
        walnut("append", "parts", lines(input + "no key\nlast=1\n"), "--key-separator", "=")
                .expect(2)
                .says("line 5001 has no", "up to line 5000");
        JsonNode all = json(walnut("read", "parts"));
        var newest = (ObjectNode) json(walnut("get", "parts", "k4999"));
        assertThat(newest.remove("version").asText()).isNotEmpty();
        assertThat(all).hasSize(5000).contains(newest);
        assertThat(Set.copyOf(all.findValuesAsText("log"))).containsExactlyInAnyOrder("parts/0", "parts/1", "parts/2");
        assertThat(json(walnut("read", "parts", "--max", "3000"))).hasSize(3000);
        for (boolean repeat : List.of(false, true)) {
            assertThat(json(walnut("append", "parts", lines(input), "--key-separator", "=", "--idempotency-key", "all"))
                            .get("duplicate")
                            .asBoolean())
                    .isEqualTo(repeat);
            assertThat(json(walnut("append", "parts", lines("v\n"), "--idempotency-key", "x"))
                            .get("duplicate")
                            .asBoolean())
                    .isEqualTo(repeat);
        }

        walnut("log", "rm", "parts", "--partitions").expect(0);
        walnut("log", "rm", "parts").expect(3);
        assertThat(json(walnut("log", "ls", "parts"))).isEmpty();
    }
}
