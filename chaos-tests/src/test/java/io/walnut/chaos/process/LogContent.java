package io.walnut.chaos.process;

import static io.walnut.testing.Await.awaitPresent;

import io.walnut.cli.cluster.ClusterHash;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** What a log holds, read by a client of its own, apart from the program that is tested. */
public final class LogContent {
    private static final Duration DEADLINE = Duration.ofSeconds(60);

    private LogContent() {}

    /** A client of all nodes that is patient with them. */
    public static Walnut connect(LocalCluster cluster) {
        return Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(DEADLINE)
                .build();
    }

    /** Three nodes that keep their leader on a busy machine. */
    static LocalCluster.Settings steadyNodes() {
        return LocalCluster.Settings.ofNodes(3).with("raft.election-timeout", "2s");
    }

    /** Waits until there is a leader, and returns its id. */
    static String leader(Walnut walnut) throws Exception {
        return awaitPresent(
                "a leader",
                DEADLINE,
                () -> Optional.of(walnut.status().leaderId()).filter(id -> !id.isEmpty()));
    }

    /** Waits until every member has a hash of its records, and fails if they differ. */
    static String commonHash(Walnut walnut) throws Exception {
        ClusterHash hash = awaitPresent(
                "a hash of each member",
                Duration.ofMinutes(3),
                () -> Optional.of(ClusterHash.of(walnut))
                        .filter(all -> all.members().stream().allMatch(member -> member.failure() == null)));
        return hash.hash();
    }

    /** Every record from where the log begins to its end, as text. */
    public static List<String> of(Walnut walnut, String log) {
        var records = new ArrayList<String>();
        try (LogReader reader = walnut.read(log, walnut.describe(log).startOffset())) {
            for (StoredRecord record : reader) {
                records.add(new String(record.value(), StandardCharsets.UTF_8));
            }
        }
        return records;
    }

    /** The first {@code count} records as one node has them, as soon as it has them. */
    static List<String> at(Walnut walnut, NodeLayout node, String log, long count) {
        var records = new ArrayList<String>();
        long deadline = System.nanoTime() + DEADLINE.toNanos();
        ReadOptions options = ReadOptions.from(0).at(node.endpoint());
        try (LogReader reader = walnut.tail(log, options)) {
            while (records.size() < count) {
                StoredRecord record = reader.poll(Duration.ofNanos(Math.max(1, deadline - System.nanoTime())));
                if (record == null) {
                    throw new AssertionError("node " + node.id() + " has given " + records.size() + " of " + count
                            + " records of log " + log + " within " + DEADLINE);
                }
                records.add(new String(record.value(), StandardCharsets.UTF_8));
            }
        }
        return records;
    }
}
