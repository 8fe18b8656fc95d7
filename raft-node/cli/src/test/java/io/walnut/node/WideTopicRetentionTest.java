package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class WideTopicRetentionTest {
    /** More than the logs that otherwise share a command. */
    private static final int PARTITIONS = 4_200;

    @Test
    void anIndexedTopicIsTrimmedWithAFewCommands(@TempDir Path directory) throws Exception {
        try (var cluster = new Members(1)) {
            cluster.start(1, cluster.config(1, directory, Map.of()));
            cluster.awaitReady();
            try (Walnut walnut = Walnut.connect(cluster.endpoints())) {
                walnut.partitioned("wide").create(PARTITIONS, LogSettings.KEEP_ALL.withIndexKeys(true));
                IntStream.range(0, PARTITIONS)
                        .mapToObj(number -> walnut.appendAsync("wide/" + number, Record.of(new byte[1], new byte[1])))
                        .toList()
                        .forEach(CompletableFuture::join);
                var state = cluster.node(1).member().logs().pages().state();
                long before = state.nextLsn();

                walnut.partitioned("wide").alter(LogSettings.UNCHANGED.withMaxAge(Duration.ofMillis(1)));

                await(() -> IntStream.range(0, PARTITIONS)
                        .mapToObj(number ->
                                state.logs().describe("wide/" + number).orElseThrow())
                        .allMatch(log -> log.startOffset() == 1));
                assertThat(state.nextLsn() - before).isLessThan(100);
            }
        }
    }
}
