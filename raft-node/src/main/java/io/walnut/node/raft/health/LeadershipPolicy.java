package io.walnut.node.raft.health;

import io.walnut.node.raft.transport.MemberReading;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when a leader gives up leadership because of its own disk or a stall, and to whom. {@link #REASONS} is the whole policy. The only other
 * transfers are requested from outside: by an operator, by a membership change, or by a node that is stopping.
 *
 * <p>One thread calls {@link #poll}, which never blocks.
 */
public final class LeadershipPolicy {
    private static final Logger LOG = LoggerFactory.getLogger(LeadershipPolicy.class);

    /** The two ways to move leadership. Both return at once. */
    public interface Handover {
        /** Asks a follower to stand for election. This works even while the leader's disk hangs. */
        void askToStand(String follower);

        /**
         * Starts an orderly transfer to the most advanced of these followers, which spares the appends in flight an unknown outcome.
         *
         * @return false if an earlier transfer is still running
         */
        boolean startTransfer(List<String> followers);
    }

    /**
     * What a leader knows about its own disk and those of the others.
     *
     * @param behind see {@link SlowDiskDetector#isBehind} and {@link StallDetector#isStalled}
     * @param own the leader's own health
     * @param members the health of all members, including the leader
     */
    record Situation(
            RaftStatus status, boolean behind, VoterDisks disks, MemberReading own, List<MemberReading> members) {}

    private enum Method {
        /**
         * Asks a follower to stand for election, which needs no lock. A candidate loses if the others still receive entries, so a transfer
         * is used instead while the log grows.
         */
        ELECTION,
        TRANSFER
    }

    /**
     * A reason to give up leadership.
     *
     * @param successors returns the followers that should take over, or none if the reason does not apply
     * @param backOff the time that must have passed since the last attempt, whatever its reason was
     */
    private record Reason(
            String description, Function<Situation, List<String>> successors, Method method, Duration backOff) {}

    /** The most urgent reason comes first, and only the first one that applies counts. An election takes less than a second. */
    private static final List<Reason> REASONS = List.of(
            new Reason(
                    "its disk is slow or hangs, or it makes no progress",
                    LeadershipPolicy::aheadOfLeader,
                    Method.ELECTION,
                    Duration.ofSeconds(1)),
            new Reason("its disk is full", LeadershipPolicy::withFreeSpace, Method.TRANSFER, Duration.ofSeconds(1)),
            new Reason(
                    "its syncs are much slower",
                    LeadershipPolicy::withFasterSyncs,
                    Method.TRANSFER,
                    Duration.ofSeconds(10)));

    private final Handover handover;

    private boolean hasAttempted;
    private long lastAttemptNanos;

    /** The number of followers that were asked to stand since a reason began to apply. */
    private int asked;

    private long lastIndex = -1;
    private boolean logGrows;

    public LeadershipPolicy(Handover handover) {
        this.handover = handover;
    }

    /** Returns the followers that have all entries that a majority without the leader has, the most advanced first. */
    private static List<String> aheadOfLeader(Situation now) {
        if (!now.behind) {
            return List.of();
        }
        long needed = MemberWatch.storedByOthers(now.status);
        return now.status.matchIndexes().entrySet().stream()
                .filter(follower -> follower.getValue() >= needed)
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
                .map(Map.Entry::getKey)
                .toList();
    }

    /** If no majority has free space, another leader could not commit anything either. */
    private static List<String> withFreeSpace(Situation now) {
        return now.disks.full().contains(now.status.nodeId()) && now.disks.majorityHasSpace()
                ? now.disks.followersWithSpace()
                : List.of();
    }

    private static List<String> withFasterSyncs(Situation now) {
        return AlarmRules.muchFaster(now.own, now.members);
    }

    void poll(long nowNanos, Situation now) {
        logGrows = lastIndex >= 0 && now.status.lastIndex() > lastIndex;
        lastIndex = now.status.lastIndex();
        if (now.status.role() == RaftStatus.Role.LEADER) {
            for (Reason reason : REASONS) {
                List<String> successors = reason.successors.apply(now);
                if (!successors.isEmpty()) {
                    if (!hasAttempted || nowNanos - lastAttemptNanos >= reason.backOff.toNanos()) {
                        attempt(nowNanos, now.status, reason, successors);
                    }
                    return;
                }
            }
        }
        asked = 0;
    }

    private void attempt(long nowNanos, RaftStatus status, Reason reason, List<String> successors) {
        boolean started = switch (logGrows ? Method.TRANSFER : reason.method) {
            case ELECTION -> {
                // A follower that does not take over has a problem too, so the next attempt asks another one.
                String next = successors.get(asked++ % successors.size());
                handover.askToStand(next);
                yield true;
            }
            case TRANSFER -> handover.startTransfer(successors);
        };
        if (started) {
            hasAttempted = true;
            lastAttemptNanos = nowNanos;
            HandoverLog.WRITER.execute(() -> LOG.warn(
                    "node={} hands leadership to one of {}, because {}",
                    status.nodeId(),
                    successors,
                    reason.description));
        }
    }
}
