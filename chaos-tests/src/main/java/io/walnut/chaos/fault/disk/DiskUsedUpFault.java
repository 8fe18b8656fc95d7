package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.fault.NodeSelection;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Fills a follower's disk and also uses up the space that its log has already allocated, so that the node can store no more
 * records. It still receives the leader's messages and reports that it is up. The fault appends large records itself until the
 * follower falls behind.
 */
public final class DiskUsedUpFault extends NamedFault {
    private static final String LOG = "chaos-disk-used-up";
    private static final int RECORD_BYTES = 512 << 10;

    /** Number of records after which a follower that can still store records would have stored at least one. */
    private static final long RECORDS = 8;

    private static final Duration USED_UP = Duration.ofSeconds(60);
    private static final Duration DEADLINE = Duration.ofSeconds(5);

    public DiskUsedUpFault() {
        super("disk-used-up", FaultClass.DISK_FULL, Disks.class);
    }

    public static List<Fault> all() {
        return List.of(new DiskUsedUpFault());
    }

    /** Hits nothing if the follower still stores records after a minute. */
    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        Optional<Node> leader = Leader.of(cluster);
        Node node = NodeSelection.anotherThan(leader, cluster, random);
        if (leader.isEmpty()) {
            return List.of();
        }
        cluster.ability(Disks.class).orElseThrow().fill(node);
        long deadline = System.nanoTime() + USED_UP.toNanos();
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(DEADLINE)
                .build()) {
            while (System.nanoTime() - deadline < 0) {
                if (storesNoMore(walnut, node)) {
                    return List.of(node.id());
                }
            }
        }
        return List.of();
    }

    /** Appends records and returns whether the node's log did not grow meanwhile. */
    private static boolean storesNoMore(Walnut walnut, Node node) {
        try {
            walnut.createLogIfAbsent(LOG);
            long before = walnut.status(node.endpoint()).walDurableLsn();
            for (int i = 0; i < RECORDS; i++) {
                walnut.append(LOG, Record.of(new byte[RECORD_BYTES]));
            }
            return walnut.status(node.endpoint()).walDurableLsn() == before;
        } catch (WalnutException e) {
            return false; // there may be no leader for a moment
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        Disks disks = cluster.ability(Disks.class).orElseThrow();
        for (Node node : cluster.nodes()) {
            disks.free(node);
        }
    }
}
