package io.walnut.chaos.fault.disk;

import static com.google.common.io.RecursiveDeleteOption.ALLOW_INSECURE;

import com.google.common.io.MoreFiles;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.DataFiles;
import io.walnut.chaos.cluster.Processes;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Restores a node that has lost data that it had acknowledged: the other nodes send it everything again. A node that has lost
 * its disk starts with an empty directory; a node with an older state keeps that.
 */
final class Rebuild {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration ASK_DEADLINE = Duration.ofSeconds(2);
    private static final long ASK_EVERY_MS = 100;
    private static final String LOG = "chaos-rebuild";

    private final Cluster cluster;
    private final Node node;
    private final long deadline = System.nanoTime() + TIMEOUT.toNanos();

    private Rebuild(Cluster cluster, Node node) {
        this.cluster = cluster;
        this.node = node;
    }

    /**
     * Empties the node's directory, starts the node, and returns when it has everything that was committed before.
     *
     * @throws IOException if that takes longer than two minutes
     */
    static void of(Cluster cluster, Node node) throws IOException, InterruptedException {
        run(cluster, node, true);
    }

    /**
     * Does the same with a node that keeps its files, which are older than they should be.
     *
     * @throws IOException if that takes longer than two minutes
     */
    static void ofOlderState(Cluster cluster, Node node) throws IOException, InterruptedException {
        run(cluster, node, false);
    }

    private static void run(Cluster cluster, Node node, boolean empty) throws IOException, InterruptedException {
        cluster.ability(Processes.class).orElseThrow().kill(node);
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(ASK_DEADLINE)
                .build()) {
            Rebuild rebuild = new Rebuild(cluster, node);
            long committed = rebuild.awaitOthers(walnut);
            if (empty) {
                // The directory itself stays, because a disk may be mounted there.
                MoreFiles.deleteDirectoryContents(
                        cluster.ability(DataFiles.class).orElseThrow().directory(node), ALLOW_INSECURE);
            }
            cluster.start(node);
            while (!rebuild.applied(walnut, committed)) {
                rebuild.pause("the other nodes have not restored it");
            }
        }
    }

    /**
     * Waits until the other nodes have everything that was acknowledged without this one, and returns an index that covers it.
     */
    private long awaitOthers(Walnut walnut) throws IOException, InterruptedException {
        // An append that is acknowledged while the node is down proves that the others have a current leader. Votes
        // that the node gave and will forget were then for terms that a majority without it has left behind.
        while (!acknowledged(walnut)) {
            pause("the other nodes have acknowledged nothing without it");
        }
        // While the node is down, only the others acknowledge. What all of them have includes everything that was
        // acknowledged before.
        long committed = -1;
        boolean complete = false;
        while (!complete) {
            ClusterStatus leader = leader(walnut);
            if (leader != null && committed < 0) {
                committed = leader.commitIndex();
            }
            long least = committed;
            complete = leader != null
                    && leader.members().stream()
                            .filter(member -> !member.id().equals(node.id()))
                            .allMatch(member -> member.id().equals(leader.nodeId()) || member.matchIndex() >= least);
            pause("the other nodes do not all have the committed entries");
        }
        return committed;
    }

    private static boolean acknowledged(Walnut walnut) {
        try {
            walnut.createLogIfAbsent(LOG);
            walnut.append(LOG, Record.of(new byte[] {1}));
            return true;
        } catch (WalnutException e) {
            return false;
        }
    }

    private @Nullable ClusterStatus leader(Walnut walnut) {
        for (Node asked : cluster.nodes()) {
            if (!asked.equals(node)) {
                try {
                    ClusterStatus status = walnut.status(asked.endpoint());
                    if (status.nodeId().equals(status.leaderId())) {
                        return status;
                    }
                } catch (WalnutException e) {
                    // Another node may lead.
                }
            }
        }
        return null;
    }

    private boolean applied(Walnut walnut, long index) {
        try {
            return walnut.status(node.endpoint()).appliedIndex() >= index;
        } catch (WalnutException e) {
            return false;
        }
    }

    private void pause(String why) throws IOException, InterruptedException {
        if (System.nanoTime() - deadline > 0) {
            throw new IOException("node " + node.id() + " has lost data and was not restored within "
                    + TIMEOUT.toSeconds() + " s: " + why);
        }
        Thread.sleep(ASK_EVERY_MS);
    }
}
