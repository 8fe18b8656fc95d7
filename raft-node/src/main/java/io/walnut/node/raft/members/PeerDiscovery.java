package io.walnut.node.raft.members;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Asks other nodes about the members while this one has no leader or is behind, and checks that it can reach each new leader.
 * One thread calls {@link #poll}; any thread may call the rest.
 */
final class PeerDiscovery {
    private static final int FAILURES_TO_REPORT = 3;

    private final MemberView view;
    private final CountDownLatch polled = new CountDownLatch(1);

    private volatile boolean bootstrapped;
    private volatile List<String> refusedBy = List.of();
    private volatile @Nullable String unreachable;

    private @Nullable Member leader;
    private boolean reached;
    private int failures;

    PeerDiscovery(MemberView view) {
        this.view = view;
    }

    void poll() throws InterruptedException {
        if (view.isSettled()) {
            refusedBy = List.of();
        } else {
            MemberPoll answers = MemberPoll.of(view, view.contacts());
            refusedBy = answers.refusedBy();
            answers.reports().values().stream()
                    .filter(MembershipReport::bootstrapped)
                    .map(report -> MemberList.of(report.configuration()))
                    .max(Comparator.comparingLong(MemberList::index))
                    .ifPresent(list -> {
                        bootstrapped = true;
                        view.setReported(list);
                    });
        }
        polled.countDown();
        checkLeader();
    }

    /** A follower only answers, so a wrong address would otherwise only show at its next linearizable read or election. */
    private void checkLeader() throws InterruptedException {
        Member now = view.leader().flatMap(view::find).orElse(null);
        if (!Objects.equals(now, leader)) {
            leader = now;
            reached = false;
            failures = 0;
            unreachable = null;
        }
        if (now != null && !reached) {
            MemberPoll answers = MemberPoll.of(view, List.of(now.id()));
            reached = answers.failures().isEmpty();
            unreachable = reached || ++failures < FAILURES_TO_REPORT
                    ? null
                    : "this node cannot reach its leader " + now.id() + " at " + now.peerAddress() + " ("
                            + answers.failures().get(now.id()) + "); check the network and cluster.peers";
        }
    }

    /** Waits until the others have been asked once. Returns false if that takes too long. */
    boolean awaitFirstPoll() throws InterruptedException {
        return polled.await(2 * MemberPoll.TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Whether another node has shown that the Raft group exists already. */
    boolean groupExists() {
        return bootstrapped || !refusedBy.isEmpty();
    }

    Optional<String> problem() {
        if (view.leader().isEmpty() && view.latest().find(view.self).isEmpty()) {
            return Optional.of(
                    "this node is not a member of the cluster; add it with 'walnut cluster add', or stop it");
        }
        List<String> refusing = refusedBy;
        if (view.leader().isEmpty() && !refusing.isEmpty()) {
            return Optional.of("this node is not a member according to " + String.join(", ", refusing)
                    + "; if it was removed or never added, add it with 'walnut cluster add' or stop it."
                    + " A node that has only missed its join accepts it once a majority of the voters is running");
        }
        return Optional.ofNullable(unreachable);
    }
}
