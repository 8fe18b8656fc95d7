package org.apache.ratis.server.impl;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.jspecify.annotations.Nullable;

/** What our transport needs of a leader beyond Ratis's public interfaces. Ratis still decides what is committed. */
public final class LeaderSeam {
    private static final MethodHandle UPDATE_COMMIT = findUpdateCommit();

    private LeaderSeam() {}

    private static MethodHandle findUpdateCommit() {
        try {
            return MethodHandles.privateLookupIn(LeaderStateImpl.class, MethodHandles.lookup())
                    .findVirtual(LeaderStateImpl.class, "updateCommit", MethodType.methodType(void.class));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(
                    "this version of Ratis has no LeaderStateImpl.updateCommit(); Walnut needs Ratis 3.3.0", e);
        }
    }

    /** Fails if this version of Ratis lacks the private method that this class needs. */
    static void check() {
        Objects.requireNonNull(UPDATE_COMMIT);
    }

    /** Returns the state of this member as a leader that has applied the first entry of its term, or null if it is not such a leader. */
    public static @Nullable LeaderState ready(RaftServer.Division division) {
        return ((RaftServerImpl) division)
                .getRole()
                .getLeaderState()
                .filter(LeaderStateImpl::isReady)
                .orElse(null);
    }

    /** Returns the appenders of a leader, whether it is ready or not. Other members have none. */
    public static List<LogAppender> appenders(RaftServer.Division division) {
        return ((RaftServerImpl) division)
                .getRole()
                .getLeaderState()
                .map(leader -> appenders(leader))
                .orElse(List.of());
    }

    public static List<LogAppender> appenders(LeaderState leader) {
        return ((LeaderStateImpl) leader).getLogAppenders().toList();
    }

    /** Whether this member and those of the others that pass the test are a majority. */
    public static boolean hasMajority(RaftServer.Division division, Predicate<RaftPeerId> others) {
        return ((RaftServerImpl) division).getRaftConf().hasMajority(others, division.getId());
    }

    /** After a follower's acknowledgement, commits and applies the entries that now have a majority. The caller must hold no lock. */
    public static void acknowledged(RaftServer.Division division, LeaderState leader, FollowerInfo follower) {
        if (leader.isFollowerBootstrapping(follower)
                || !commitHere((RaftServerImpl) division, (LeaderStateImpl) leader, follower.getMatchIndex())) {
            leader.onFollowerSuccessAppendEntries(follower);
        }
    }

    /** After a leader's own sync, commits and applies the entries that now have a majority. The caller must hold no lock. */
    public static void synced(RaftServer.Division division) {
        RaftServerImpl server = (RaftServerImpl) division;
        server.getRole().getLeaderState().ifPresent(leader -> {
            if (!commitHere(server, leader, server.getRaftLog().getFlushIndex())) {
                leader.submitUpdateCommitEvent();
            }
        });
    }

    /** Returns false if Ratis's own thread must do it, because it may have to wait, or to continue a change of leader or members. */
    private static boolean commitHere(RaftServerImpl server, LeaderStateImpl leader, long stored) {
        Applier applier = Applier.of(server);
        if (applier == null || !isSteady(server, leader)) {
            return false;
        }
        return stored <= server.getRaftLog().getLastCommittedIndex() || applier.afterCommit(() -> updateCommit(leader));
    }

    private static boolean isSteady(RaftServerImpl server, LeaderStateImpl leader) {
        return leader.isReady()
                && server.getState().isConfCommitted()
                && !server.getTransferLeadership().isSteppingDown();
    }

    private static void updateCommit(LeaderStateImpl leader) {
        try {
            if (leader.isRunning()) {
                UPDATE_COMMIT.invokeExact(leader);
            }
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Lets a leader append to its log, and then wakes its senders. Returns nothing if this member does not lead, or is stepping down.
     *
     * @param append is given the term, and runs with the division's lock held
     */
    public static <T> Optional<T> append(RaftServer.Division division, LongFunction<T> append) {
        RaftServerImpl server = (RaftServerImpl) division;
        return Applier.appending(server, () -> {
            LeaderStateImpl leader;
            T result;
            synchronized (server) {
                leader = server.getRole().getLeaderState().orElse(null);
                if (leader == null
                        || server.getTransferLeadership().isSteppingDown()
                        || !server.getRaftLog().isOpened()) {
                    return Optional.empty();
                }
                result = append.apply(leader.getCurrentTerm());
            }
            leader.notifySenders();
            return Optional.of(result);
        });
    }

    /** Appends an entry that says that {@code index} is committed, if this member leads and has not said so yet. */
    public static void markCommitted(RaftServer.Division division, long index) {
        var _ = append(division, term -> division.getRaftLog().appendMetadata(term, index));
    }
}
