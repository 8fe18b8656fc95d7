package io.walnut.node;

import static io.walnut.node.BackupTest.run;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.JobQueue;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.files.DurableFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands for a damaged or shared archive, on three members. */
@Tag("full")
class ArchiveCommandsTest {
    private static final int LOST = 1_200;

    @Test
    void partitionsWithLostRecordsCanBeTrimmedOneAfterTheOther(@TempDir Path directory) throws Exception {
        Path tier = Files.createDirectory(directory.resolve("tier"));
        var settings = Map.of("tier.location", tier.toString(), "tier.interval", "20ms", "tier.max-delay", "50ms");
        try (Members members = new Members(1);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            members.start(1, members.config(1, "test", directory.resolve("n1"), settings));
            members.awaitReady();
            String endpoints = "--endpoints=" + members.endpoints();
            byte[] key = {1};
            walnut.partitioned("t").create(2, LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
            for (String partition : List.of("t/0", "t/1")) {
                walnut.append(partition, Record.of(new byte[] {2}, new byte[10]));
                await("the log is archived", () -> walnut.details(partition).archivedEndOffset() == 1);
            }
            String history = tier.resolve("packs").toFile().list()[0];
            DurableFiles.deleteTree(tier.resolve("packs"));
            Files.createFile(tier.resolve("lineage", history, "0000000000000099-0000000000000001.mark"));
            run(7, "cluster", "scrub", endpoints);
            run(0, "cluster", "accept-loss", "--yes", endpoints);
            walnut.alter("t", LogSettings.UNCHANGED.withIndexKeys(true));
            walnut.append("t/0", Record.of(key, new byte[1]));
            walnut.append("t/1", Record.of(key, new byte[2]));

            walnut.trim("t/1", 2);
            walnut.trim("t/0", 1);

            assertThat(walnut.get("t", key)).isEmpty();
        }
    }

    @Test
    void lostPackIsReportedAndAcceptedAndACopyIsGivenUp(@TempDir Path directory) throws Exception {
        Path tier = Files.createDirectory(directory.resolve("tier"));
        var settings = Map.of(
                "tier.location",
                tier.toString(),
                "tier.interval",
                "20ms",
                "tier.max-delay",
                "50ms",
                "wal.segment-size",
                "16MiB");
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            for (int n = 1; n <= 3; n++) {
                members.start(n, members.config(n, "test", directory.resolve("n" + n), settings));
            }
            members.awaitReady();
            String endpoints = "--endpoints=" + members.endpoints();
            walnut.createLog("orders", LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
            JobQueue queue = walnut.queue("orders", "bill");
            queue.create();
            walnut.append(
                    "orders", Collections.nCopies(LOST, Record.of(new byte[10])).toArray(Record[]::new));
            await("the log is archived", () -> walnut.details("orders").archivedEndOffset() == LOST);
            String history = tier.resolve("packs").toFile().list()[0];
            assertThat(run(0, "cluster", "archive", endpoints)).contains("packs/" + history + "/", "own");

            DurableFiles.deleteTree(tier.resolve("packs"));
            Files.createFile(tier.resolve("lineage", history, "0000000000000099-0000000000000001.mark"));
            run(7, "cluster", "scrub", endpoints);
            assertThat(run(7, "cluster", "damage", endpoints)).contains("lost", "orders", ".pack");
            run(7, "cluster", "claim-archive", "--yes", endpoints); // refused while a needed pack is missing
            run(0, "cluster", "accept-loss", "--yes", endpoints);
            run(0, "cluster", "hash", endpoints);
            run(0, "backup", "create", directory.resolve("backups"), endpoints);

            run(7, "cluster", "claim-archive", endpoints);
            run(0, "cluster", "claim-archive", "--yes", endpoints);
            run(0, "cluster", "archive", endpoints);

            walnut.append("orders", Record.of(new byte[10]));
            var processed = new LinkedBlockingQueue<Long>();
            try (var _ = walnut.worker("ship", List.of("orders")).start((_, records) -> {
                records.forEach(record -> processed.add(record.offset()));
                return List.of();
            })) {
                assertThat(processed.poll(30, TimeUnit.SECONDS)).isEqualTo(LOST);
            }
            walnut.removeCursor("orders", "ship");
            assertThat(queue.take(1, Duration.ofSeconds(20)))
                    .singleElement()
                    .extracting(job -> job.record().offset())
                    .isEqualTo((long) LOST);
            await(
                    "each lost job has a dead letter",
                    () -> walnut.describe("orders.dead-letters").endOffset() == LOST);
            walnut.trim("orders.dead-letters", LOST - 1);
            run(0, "group", "replay", "bill", "orders.dead-letters", "--skip", endpoints);
            assertThat(walnut.describe("orders").endOffset()).isEqualTo(LOST + 1);
        }
    }
}
