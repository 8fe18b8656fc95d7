package io.walnut.node.raft.health;

import io.walnut.node.raft.transport.Successors.Voter;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Detects that a leader makes no progress, whatever it waits for. Progress is an applied entry. Time counts while there is work, unless
 * the leader waits for its followers.
 *
 * <p>A leader is <i>stalled</i> if another member could have done better for some seconds: the voters that answer are a majority without
 * it, and they have done the step that it has not. It remains stalled, in any role, until it makes progress or has no work. Any other wait
 * is only reported, after {@link SlowDiskDetector#STUCK_AFTER}.
 *
 * <p>This class never accesses the disk. One thread calls {@link #poll}; any thread may call the other methods.
 */
public final class StallDetector {
    /** The shortest stall. An operator who sets a longer election timeout tolerates longer pauses, so two of those count if they are longer. */
    static final Duration LIMIT = Duration.ofSeconds(2);

    /** Appends wait for several syncs in a row while the segments change. The limit grows by this many syncs of the fastest follower. */
    static final int SYNCS = 20;

    /**
     * What this member knows at one moment.
     *
     * @param leads whether Ratis has it in the role of a leader, which it cannot leave while its lock is held
     * @param ready whether it leads and accepts commands
     * @param submitting whether a command is on its way into the log
     * @param slowDiskCall whether a vote or a read for a follower takes long
     * @param followers the other voters
     */
    record Observation(
            RaftStatus status,
            boolean leads,
            boolean ready,
            boolean submitting,
            boolean slowDiskCall,
            List<Voter> followers) {
        boolean isDeposed() {
            return leads && status.role() != RaftStatus.Role.LEADER;
        }
    }

    /** The step that the oldest work waits for. */
    private enum Step {
        STORE("a command has been waiting to enter the log"),
        DISK("a vote or a read of the log has been waiting"),
        COMMIT("an entry has been waiting to be committed"),
        APPLY("a committed entry has been waiting to be applied");

        private final String description;

        Step(String description) {
            this.description = description;
        }
    }

    private final String nodeId;
    private final long limitNanos;

    // Owned by the thread that calls poll().
    private long polledNanos;
    private long applied = -1;
    private long durable = -1;
    private long waitingNanos;
    private long lateNanos; // the part of the wait in which another member could have done better

    private volatile boolean waiting;
    private volatile boolean stalled;
    private volatile @Nullable String problem;

    public StallDetector(String nodeId, Duration electionTimeout, long nowNanos) {
        this.nodeId = nodeId;
        this.limitNanos = Math.max(LIMIT.toNanos(), 2 * electionTimeout.toNanos());
        this.polledNanos = nowNanos;
    }

    /** Call this about every 50 ms, unless the member is idle. */
    void poll(long nowNanos, Observation now) {
        long elapsed = Math.min(nowNanos - polledNanos, SlowDiskDetector.LONGEST_STEP_NANOS);
        polledNanos = nowNanos;
        Step step = awaitedStep(now);
        // A log that has no room for a command makes progress with each write.
        boolean progress =
                now.status.appliedIndex() != applied || (step == Step.STORE && now.status.durableIndex() != durable);
        applied = now.status.appliedIndex();
        durable = now.status.durableIndex();
        boolean begins = !waiting;
        waiting = step != null;
        if (step == null || progress || begins) {
            waitingNanos = 0;
            lateNanos = 0;
            stalled = false;
            problem = null;
            return;
        }
        waitingNanos += elapsed;
        if (othersCouldDoBetter(step, now)) {
            lateNanos += elapsed;
            stalled = stalled || lateNanos >= limitNanos + SYNCS * fastestSyncNanos(now.followers);
        }
        if (stalled || waitingNanos >= SlowDiskDetector.STUCK_AFTER.toNanos()) {
            problem = "node " + nodeId + " makes no progress, probably because its disk does not answer: "
                    + step.description + " for "
                    + Duration.ofNanos(waitingNanos).toSeconds() + " s";
        }
    }

    /** Returns null if there is no work, or if it waits for other members. */
    private @Nullable Step awaitedStep(Observation now) {
        RaftStatus status = now.status;
        // A follower may postpone entries on purpose. LeaderContact reports one that falls behind.
        if (status.appliedIndex() < status.commitIndex() && (now.leads || stalled)) {
            return Step.APPLY;
        }
        if (now.leads && status.appliedIndex() < status.lastIndex()) {
            if (now.isDeposed() || MemberWatch.storedByOthers(status) >= status.lastIndex()) {
                return Step.COMMIT;
            }
            return now.slowDiskCall ? Step.DISK : null;
        }
        if (now.submitting || (now.leads && !now.ready)) {
            return Step.STORE;
        }
        return now.slowDiskCall && !now.leads ? Step.DISK : null;
    }

    /** A command that takes long to apply takes as long on every member, so that counts only once a follower has applied it. */
    private static boolean othersCouldDoBetter(Step step, Observation now) {
        List<Voter> answering = now.followers.stream().filter(Voter::answers).toList();
        return now.isDeposed()
                || (answering.size() > (now.followers.size() + 1) / 2
                        && (step != Step.APPLY
                                || answering.stream()
                                        .anyMatch(voter -> voter.appliedIndex() > now.status.appliedIndex())));
    }

    private static long fastestSyncNanos(List<Voter> followers) {
        return 1_000
                * followers.stream()
                        .filter(Voter::answers)
                        .mapToLong(Voter::syncMicros)
                        .min()
                        .orElse(0);
    }

    /** Whether work was waiting for this member at the last poll. */
    boolean isWaiting() {
        return waiting;
    }

    /** Whether this member has stalled as a leader, and has made no progress since. */
    public boolean isStalled() {
        return stalled;
    }

    /** Says what has been waiting, and for how long. Empty while there is no problem. */
    public Optional<String> problem() {
        return Optional.ofNullable(problem);
    }
}
