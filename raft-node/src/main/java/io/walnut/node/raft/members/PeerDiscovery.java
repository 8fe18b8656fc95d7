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
 * One thread calls {@link #look}; any thread may call the rest.
 */
final class PeerDiscovery {
    private static final int FAILURES_TO_REPORT = 3;

    private final MemberView view;
    private final CountDownLatch looked = new CountDownLatch(1);

    private volatile boolean founded;
    private volatile List<String> turnedAwayBy = List.of();
    private volatile @Nullable String unreachable;

    private @Nullable Member leader;
    private boolean reached;
    private int failures;

    PeerDiscovery(MemberView view) {
        this.view = view;
    }

    void look() throws InterruptedException {
        if (view.isSettled()) {
            turnedAwayBy = List.of();
        } else {
            MemberPoll survey = MemberPoll.of(view, view.contacts());
            turnedAwayBy = survey.turnedAwayBy();
            survey.reports().values().stream()
                    .filter(MembershipReport::founded)
                    .map(report -> MemberList.of(report.configuration()))
                    .max(Comparator.comparingLong(MemberList::index))
                    .ifPresent(list -> {
                        founded = true;
                        view.hear(list);
                    });
        }
        looked.countDown();
        checkLeader();
    }

    /** A follower only answers, so a wrong address would otherwise show at its next linearizable read or election. */
    private void checkLeader() throws InterruptedException {
        Member now = view.leader().flatMap(view::find).orElse(null);
        if (!Objects.equals(now, leader)) {
            leader = now;
            reached = false;
            failures = 0;
            unreachable = null;
        }
        if (now != null && !reached) {
            MemberPoll survey = MemberPoll.of(view, List.of(now.id()));
            reached = survey.failures().isEmpty();
            unreachable = reached || ++failures < FAILURES_TO_REPORT
                    ? null
                    : "this node cannot reach its leader " + now.id() + " at " + now.peerAddress() + " ("
                            + survey.failures().get(now.id()) + "); check the network and cluster.peers";
        }
    }

    /** Waits until the others have been asked once. Returns false if that takes too long. */
    boolean awaitFirstPoll() throws InterruptedException {
        return looked.await(2 * MemberPoll.PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Whether another node has shown that the group exists already. */
    boolean groupExists() {
        return founded || !turnedAwayBy.isEmpty();
    }

    Optional<String> trouble() {
        if (view.leader().isEmpty() && view.latest().find(view.self).isEmpty()) {
            return Optional.of(
                    "this node is not a member of the cluster; add it with 'walnut cluster add', or stop it");
        }
        List<String> refusing = turnedAwayBy;
        if (view.leader().isEmpty() && !refusing.isEmpty()) {
            return Optional.of("this node is not a member according to " + String.join(", ", refusing)
                    + "; if it was removed or never added, add it with 'walnut cluster add' or stop it."
                    + " A node that has only missed its joining accepts it once a majority of the voters runs");
        }
        return Optional.ofNullable(unreachable);
    }
}
