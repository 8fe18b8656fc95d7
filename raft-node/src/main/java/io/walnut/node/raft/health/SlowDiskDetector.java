package io.walnut.node.raft.health;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Detects that writes to this member's disk hang, or take much longer than on the other members.
 *
 * <p>The measurement is relative: time counts only while the other members could commit an entry without this one, which has not
 * yet written it. Load that slows down all disks alike therefore does not count, nor does time in which the cluster needs this
 * member for a majority. The time adds up until a write is prompt again, so a single write that hangs has the same effect as
 * several slow ones in a row.
 *
 * <p>A write that takes longer than {@link #STUCK_AFTER} is reported in any case, also by the only member of a cluster. No other
 * member could do better then, so {@link #isBehind} and {@link #hangs} stay false.
 *
 * <p>The followers commit without the leader's disk, so a leader can make progress although its writes hang. {@link StallDetector} finds
 * a leader that makes none.
 *
 * <p>This class only compares indexes and never accesses the disk. One thread calls {@link #poll}; any thread may call the other
 * methods.
 */
public final class SlowDiskDetector {
    /** A write is prompt if it completes at most this long after those of the others. */
    static final Duration PROMPT = Duration.ofMillis(250);

    /** This disk counts as slow when its late writes add up to this time. */
    static final Duration LIMIT = Duration.ofMillis(1_500);

    /** A slow disk counts as healthy again after this time without a slow write. */
    static final Duration HEALTHY_AFTER = Duration.ofSeconds(10);

    /** A write that takes this long is reported, whatever the other members do. */
    static final Duration STUCK_AFTER = Duration.ofSeconds(10);

    /** The most time that counts between two calls of {@link #poll}, because this process may have been suspended. */
    static final long LONGEST_STEP_NANOS = PROMPT.toNanos() * 4 / 5;

    private static final long NONE = -1;

    private final String nodeId;

    // Owned by the thread that calls poll().
    private long polledNanos;
    private long awaited = NONE; // the entry whose write is being timed
    private long waitingNanos; // for that write
    private boolean othersHaveIt;
    private long lateNanos; // by how much that write is late so far
    private long totalNanos; // of the late writes since the last prompt one
    private long worstNanos;
    private long lastLateNanos;

    private volatile @Nullable String problem;
    private volatile boolean behind;
    private volatile boolean hangs;

    public SlowDiskDetector(String nodeId, long nowNanos) {
        this.nodeId = nodeId;
        this.polledNanos = nowNanos;
    }

    /**
     * Compares the state of this member's log with the others. Call this about every 50 ms, unless the member is idle.
     *
     * @param last the index of the last entry in this member's log
     * @param durable the index of the last entry that is on this member's disk
     * @param others the index up to which the others could commit without this member
     */
    public void poll(long nowNanos, long last, long durable, long others) {
        long step = Math.min(nowNanos - polledNanos, LONGEST_STEP_NANOS);
        polledNanos = nowNanos;
        if (awaited == NONE || durable >= awaited || last < awaited) {
            ended(durable >= awaited);
            awaited = last > durable ? last : NONE;
            othersHaveIt = false;
            waitingNanos = 0;
            lateNanos = 0;
        } else {
            waitingNanos += step;
            lateNanos += othersHaveIt ? step : 0;
        }
        othersHaveIt |= awaited != NONE && others >= awaited;
        evaluate(nowNanos);
    }

    private void ended(boolean written) {
        if (awaited == NONE) {
            return;
        }
        if (lateNanos > PROMPT.toNanos()) {
            totalNanos += lateNanos;
        } else if (written && !behind) {
            totalNanos = 0;
        }
    }

    private void evaluate(long nowNanos) {
        boolean late = lateNanos > PROMPT.toNanos();
        if (late) {
            lastLateNanos = nowNanos;
            worstNanos = Math.max(worstNanos, lateNanos);
        }
        boolean before = behind;
        behind = before
                ? nowNanos - lastLateNanos < HEALTHY_AFTER.toNanos()
                : totalNanos + (late ? lateNanos : 0) >= LIMIT.toNanos();
        if (before && !behind) {
            totalNanos = 0;
            worstNanos = 0;
        }
        hangs = lateNanos >= LIMIT.toNanos();
        problem = describe();
    }

    private @Nullable String describe() {
        if (hangs) {
            return waiting(lateNanos) + ", while the other nodes have stored the same records";
        }
        if (waitingNanos >= STUCK_AFTER.toNanos()) {
            return waiting(waitingNanos);
        }
        return behind
                ? "the disk of node " + nodeId + " is slow: writes took up to "
                        + Duration.ofNanos(worstNanos).toMillis() + " ms longer than on the other nodes"
                : null;
    }

    private String waiting(long nanos) {
        return "the disk of node " + nodeId + " does not answer: a write has been waiting for "
                + Duration.ofNanos(nanos).toSeconds() + " s";
    }

    /** Describes the problem with the disk. Empty while there is none. */
    public Optional<String> problem() {
        return Optional.ofNullable(problem);
    }

    /** Whether the disk is slow compared with those of the others, which would commit faster without this member. */
    public boolean isBehind() {
        return behind;
    }

    /** Whether a write hangs on this member although the others have completed it. */
    public boolean hangs() {
        return hangs;
    }
}
