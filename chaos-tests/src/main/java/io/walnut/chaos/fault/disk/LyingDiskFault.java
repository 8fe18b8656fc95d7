package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.fault.NodeSelection;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;

/**
 * Makes a node's disk confirm syncs without doing anything, until the power is cut: then everything is lost that the node has
 * stored, and acknowledged, since. Raft promises nothing if such a node counts towards a majority, so it may only return when the
 * others have everything without it. That is why the power is cut when the fault is healed, not before.
 *
 * <p>Not thread-safe: a run has one nemesis.
 */
public final class LyingDiskFault extends NamedFault {
    private static final Duration ASK_DEADLINE = Duration.ofSeconds(1);
    private static final int CHECKS = 50;
    private static final long CHECK_EVERY_MS = 100;

    private Optional<Node> hit = Optional.empty();

    public LyingDiskFault() {
        super("lying-disk", FaultClass.LYING_DISK, Disks.class);
    }

    public static List<Fault> all() {
        return List.of(new LyingDiskFault());
    }

    @Override
    public boolean takesForGood() {
        return true;
    }

    /** Hits a node once it reports records as durable that are not. */
    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Node node = NodeSelection.ONE.of(cluster, random).getFirst();
        Disks disks = cluster.ability(Disks.class).orElseThrow();
        disks.startLying(node);
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(ASK_DEADLINE)
                .build()) {
            OptionalLong first = OptionalLong.empty();
            for (int check = 0; check < CHECKS; check++) {
                OptionalLong durable = durable(walnut, node);
                if (first.isEmpty()) {
                    first = durable;
                } else if (durable.isPresent() && durable.getAsLong() > first.getAsLong()) {
                    hit = Optional.of(node);
                    return List.of(node.id(), "from LSN " + first.getAsLong() + " on");
                }
                Thread.sleep(CHECK_EVERY_MS);
            }
        }
        disks.stopLying(node);
        return List.of();
    }

    private static OptionalLong durable(Walnut walnut, Node node) {
        try {
            return OptionalLong.of(walnut.status(node.endpoint()).walDurableLsn());
        } catch (WalnutException e) {
            return OptionalLong.empty();
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException, InterruptedException {
        if (hit.isPresent()) {
            Disks disks = cluster.ability(Disks.class).orElseThrow();
            disks.cutPowerOfLiar(hit.get());
            disks.free(hit.get()); // the disk may have been full when the lie began
            Rebuild.ofOlderState(cluster, hit.get());
            hit = Optional.empty();
        }
    }
}
