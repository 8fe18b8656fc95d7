package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Gap;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A follower comes back and needs a record that is damaged on the leader, which fetches it from the third member. */
@Tag("process")
@ExtendWith(QuickStart.class)
class DamagedLeaderTest {
    private static final String LOG = "log";
    private static final String HEAP = "320m";
    private static final int RECORDS = 120;
    private static final int RECORD_BYTES = 900 << 10;

    /** The beginning of the fifth record: what is sent before it fills a request. */
    private static final String DAMAGED = "<4>" + "x".repeat(100);

    @TempDir
    Path directory;

    @Test
    @Tag("slow")
    void theFollowerKeepsItsHeapAndCatchesUpAndCountsAgainWhenTheRecordIsRepaired() throws Exception {
        LocalCluster.Settings settings = LogContent.steadyNodes().heap(HEAP).with("wal.segment-size", "16MiB");
        try (LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), settings);
                Walnut walnut = LogContent.connect(cluster)) {
            cluster.start();
            cluster.awaitReady(Duration.ofSeconds(60));
            walnut.createLog(LOG);
            NodeLayout leader = cluster.node(LogContent.leader(walnut));
            List<NodeLayout> followers = cluster.nodes().stream()
                    .filter(node -> !node.id().equals(leader.id()))
                    .toList();
            NodeLayout follower = followers.getFirst();
            NodeLayout other = followers.getLast();
            cluster.kill(follower.id());
            for (int i = 0; i < RECORDS; i++) {
                walnut.append(
                        LOG, Record.of(("<" + i + ">" + "x".repeat(RECORD_BYTES)).getBytes(StandardCharsets.UTF_8)));
            }

            flipByte(leader);
            cluster.start(follower.id());
            walnut.append(LOG, Record.of("meanwhile".getBytes(StandardCharsets.UTF_8)));
            await(
                    "the leader repairs the record",
                    () -> Files.readString(leader.outputFile())
                            .lines()
                            .anyMatch(line -> line.matches(".* repaired lsn=\\S+ fetched=1")));
            List<String> records = LogContent.of(walnut, LOG);
            assertThat(records).hasSizeGreaterThan(RECORDS);
            assertThat(LogContent.at(walnut, follower, LOG, records.size())).isEqualTo(records);
            assertThat(Files.readString(follower.outputFile())).doesNotContain("OutOfMemoryError");

            aRecordIsLostIfEveryNodeHasDamagedIt(walnut, leader, follower, other);

            // It counts for commits again: now nothing can be acknowledged without it.
            cluster.kill(other.id());
            assertThat(walnut.append(LOG, Record.of("last".getBytes(StandardCharsets.UTF_8)))
                            .firstOffset())
                    .isEqualTo(records.size());
        }
    }

    private static void aRecordIsLostIfEveryNodeHasDamagedIt(Walnut walnut, NodeLayout... nodes) throws IOException {
        List<Gap> gaps = new ArrayList<>();
        ReadOptions three = ReadOptions.from(3).max(3).onGap(gaps::add);
        for (NodeLayout node : nodes) {
            flipByte(node);
        }
        assertThatExceptionOfType(WalnutException.ChecksumMismatch.class)
                .isThrownBy(() -> offsets(walnut, three))
                .withMessageContainingAll("damaged on every node", "read on from offset 5");
        assertThat(offsets(walnut, three.skipLost())).containsExactly(3L, 5L, 6L);
        assertThat(gaps).containsExactly(new Gap(Gap.Kind.LOST, 4, 5));
    }

    private static List<Long> offsets(Walnut walnut, ReadOptions options) {
        List<Long> offsets = new ArrayList<>();
        try (LogReader reader = walnut.read(LOG, options)) {
            reader.forEach(record -> offsets.add(record.offset()));
        }
        return offsets;
    }

    /** In the fifth record. A node that was restarted has it at another place. */
    private static void flipByte(NodeLayout node) throws IOException {
        Path wal;
        try (Stream<Path> groups = Files.list(node.dataDirectory().resolve("raft"))) {
            wal = groups.findFirst().orElseThrow().resolve("wal");
        }
        List<Path> segments;
        try (Stream<Path> files = Files.list(wal)) {
            segments = files.filter(path -> path.toString().endsWith(".seg"))
                    .sorted()
                    .toList();
        }
        for (Path segment : segments) {
            String bytes = Files.readString(segment, StandardCharsets.ISO_8859_1);
            int record = bytes.indexOf(DAMAGED);
            if (record >= 0) {
                int at = record + RECORD_BYTES / 2;
                try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                    file.write(ByteBuffer.wrap(new byte[] {(byte) (bytes.charAt(at) ^ 1)}), at);
                }
                return;
            }
        }
        throw new AssertionError("node " + node.id() + " does not have the record");
    }
}
