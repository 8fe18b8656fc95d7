package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Processes;
import io.walnut.client.ClusterMembers;
import io.walnut.client.HostPort;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Takes a member out of the cluster and brings it back, as an operator would. Not thread-safe: a run has one nemesis. */
final class MembershipFault extends NamedFault {
    private static final Duration ATTEMPT = Duration.ofSeconds(4);
    private static final Duration HEALING = Duration.ofMinutes(2);
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int KILL_WITHIN_MS = 100;

    private enum Kind {
        REJOIN,
        DRAIN,
        /** Like {@link #REJOIN}, and the leader is killed during the removal. */
        KILL
    }

    private final Kind kind;
    private ClusterMembers.@Nullable Node hit;
    private boolean unanswered;

    private MembershipFault(Kind kind, Class<?>... abilities) {
        super("members-" + kind.name().toLowerCase(Locale.ROOT), FaultClass.MEMBERSHIP, abilities);
        this.kind = kind;
    }

    static List<Fault> all() {
        return List.of(
                new MembershipFault(Kind.REJOIN),
                new MembershipFault(Kind.DRAIN),
                new MembershipFault(Kind.KILL, Processes.class));
    }

    @Override
    public boolean possible(Cluster cluster) {
        return cluster.nodes().size() > 1 && super.possible(cluster);
    }

    @Override
    public boolean comesAlone() {
        return kind == Kind.KILL;
    }

    /** Only a healthy majority can restore the member. */
    @Override
    public boolean takesForGood() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        String id = NodeSelection.ONE.of(cluster, random).getFirst().id();
        try (Walnut walnut = connect(cluster)) {
            ClusterMembers members = new ClusterMembers(walnut);
            ClusterMembers.Member member = members.list().stream()
                    .filter(each -> each.id().equals(id))
                    .findFirst()
                    .orElseThrow();
            var node = new ClusterMembers.Node(
                    id, HostPort.parse(member.peerAddress()), HostPort.parse(member.clientAddress()));
            hit = node;
            unanswered = true;
            if (kind == Kind.KILL) {
                Node leader = NodeSelection.LEADER.of(cluster, random).getFirst();
                var removal = CompletableFuture.runAsync(() -> members.remove(id), Thread::startVirtualThread);
                Thread.sleep(random.nextInt(KILL_WITHIN_MS));
                cluster.ability(Processes.class).orElseThrow().kill(leader);
                unanswered = removal.handle((_, failure) -> failure != null).join();
                return List.of(id, "leader " + leader.id());
            }
            var _ = kind == Kind.DRAIN ? members.drain(id) : members.remove(id);
            unanswered = false;
            boolean _ = restore(members, node, ATTEMPT);
            return List.of(id);
        } catch (WalnutException e) { // another fault makes the change unsafe or impossible
            unanswered &= !(e instanceof WalnutException.Refused);
            return unanswered ? List.of(id) : List.of();
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException, InterruptedException {
        cluster.startAll();
        if (hit == null) {
            return;
        }
        if (unanswered) {
            Thread.sleep(ATTEMPT); // the order may still be carried out
        }
        try (Walnut walnut = connect(cluster)) {
            if (!restore(new ClusterMembers(walnut), hit, HEALING)) {
                throw new IOException(
                        "node " + hit.id() + " has not got its vote back within " + HEALING.toSeconds() + " s");
            }
        }
        hit = null;
        unanswered = false;
    }

    private static boolean restore(ClusterMembers members, ClusterMembers.Node node, Duration limit)
            throws InterruptedException {
        for (long end = System.nanoTime() + limit.toNanos(); System.nanoTime() - end < 0; ) {
            try {
                members.add(node);
                members.promote(node.id());
                return true;
            } catch (WalnutException e) {
                Thread.sleep(POLL);
            }
        }
        return false;
    }

    private static Walnut connect(Cluster cluster) {
        return Walnut.builder().endpoints(cluster.endpoints()).deadline(ATTEMPT).build();
    }
}
