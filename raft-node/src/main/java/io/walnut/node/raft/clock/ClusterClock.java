package io.walnut.node.raft.clock;

import io.walnut.node.task.Environment;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The time that a leader puts into commands: that of its own clock if the median of the voters' clocks is close to it, and
 * otherwise that median. Followers report their clocks with each heartbeat. After an election, and after the leader's clock has
 * jumped, there is no time until a majority has reported again. See ADR 36. Thread-safe.
 */
public final class ClusterClock {
    /** Clocks that differ by no more than this agree. */
    public static final long TOLERANCE_MS = 5_000;

    private static final long JUMP_MS = 1_000;
    private static final long REUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** How long a majority that disagrees waits for the other voters. A caller waits at most twice as long. */
    private static final long DISAGREEMENT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * The time of the cluster.
     *
     * @param millis the time for new records and leases
     * @param earliestMs the time by which records expire. Lower than {@code millis} if the voters are split and that is the later
     *     of their two times
     * @param agreed whether the clocks of a majority of the voters agree with {@code millis}
     */
    public record Time(long millis, long earliestMs, boolean agreed) {
        Time plus(long elapsedMs) {
            return new Time(millis + elapsedMs, earliestMs + elapsedMs, agreed);
        }
    }

    /** Another member's clock showed {@code clockMs} at some moment between two readings of this one's monotonic clock. */
    public record Report(long clockMs, long askedNanos, long answeredNanos) {
        /** Returns what that clock may show now that is closest to {@code ownMs}, so that a slow answer is no disagreement. */
        public long closestTo(long ownMs, long nowNanos) {
            return Math.clamp(
                    ownMs,
                    clockMs + TimeUnit.NANOSECONDS.toMillis(nowNanos - answeredNanos),
                    clockMs + TimeUnit.NANOSECONDS.toMillis(nowNanos - askedNanos));
        }
    }

    /**
     * Another voter, as the leader sees it.
     *
     * @param report its last one in this term, or null
     * @param failing whether its last heartbeat got no answer
     * @param ask sends it a heartbeat
     */
    public record Voter(@Nullable Report report, boolean failing, Runnable ask) {}

    /** The other voters of a leader in a term. */
    public record Survey(long term, List<Voter> others) {}

    /** What the clock needs to know of the member. Does not block. */
    public interface Source {
        /** Returns null unless this member leads. */
        @Nullable
        Survey survey();

        /** Returns the time of the latest command in the state. */
        long stateTimeMs();
    }

    /** Both clocks of this machine at one moment. */
    private record Moment(long millis, long nanos) {
        long elapsedMs(Moment since) {
            return TimeUnit.NANOSECONDS.toMillis(nanos - since.nanos);
        }

        /** Also true after the machine was suspended, which stops the monotonic clock and so outdates all reports. */
        boolean hasJumped(Moment since) {
            return Math.abs(millis - since.millis - elapsedMs(since)) > JUMP_MS;
        }
    }

    private record Decision(Moment at, Time time) {}

    private final Source source;
    private final InstantSource wallClock;
    private final LongSupplier nanoClock;
    private final LongConsumer park;
    private volatile @Nullable Decision last;

    // Guarded by this.
    private Moment previous;
    private long jumpedNanos; // reports that were asked for earlier do not count
    private long term = -1;
    private long askingSinceNanos;

    public ClusterClock(Source source, Environment environment) {
        this(source, environment, environment::nanoTime, environment::park);
    }

    ClusterClock(Source source, InstantSource wallClock, LongSupplier nanoClock, LongConsumer park) {
        this.park = park;
        this.source = source;
        this.wallClock = wallClock;
        this.nanoClock = nanoClock;
        this.previous = moment();
        this.jumpedNanos = previous.nanos - TimeUnit.DAYS.toNanos(1);
    }

    /** Like {@link #now}, but waits up to two seconds for the reports of the followers. */
    public Optional<Time> await() {
        Optional<Time> time = now();
        for (long begin = nanoClock.getAsLong(); time.isEmpty(); time = now()) {
            if (source.survey() == null
                    || nanoClock.getAsLong() - begin >= 2 * DISAGREEMENT_WAIT_NANOS
                    || Thread.currentThread().isInterrupted()) {
                break;
            }
            park.accept(POLL_NANOS);
        }
        return time;
    }

    /** Returns the time of the cluster. Empty if this member does not lead, or has not heard enough clocks. Does not block. */
    public Optional<Time> now() {
        Decision known = last;
        Moment now = moment();
        if (known != null && now.nanos - known.at.nanos < REUSE_NANOS && !now.hasJumped(known.at)) {
            return Optional.of(known.time.plus(now.millis - known.at.millis));
        }
        return decide();
    }

    private synchronized Optional<Time> decide() {
        Survey survey = source.survey();
        if (survey == null) {
            return Optional.empty();
        }
        Moment now = moment();
        boolean jumped = now.hasJumped(previous);
        previous = now;
        if (jumped) {
            jumpedNanos = now.nanos;
        }
        if (jumped || survey.term != term) {
            term = survey.term;
            askingSinceNanos = now.nanos;
            survey.others.forEach(voter -> voter.ask.run());
        }
        List<Long> clocks = new ArrayList<>(List.of(now.millis));
        boolean moreToCome = false;
        for (Voter voter : survey.others) {
            if (voter.report != null && voter.report.askedNanos - jumpedNanos >= 0) {
                clocks.add(voter.report.closestTo(now.millis, now.nanos));
            } else {
                moreToCome |= !voter.failing;
            }
        }
        int majority = (survey.others.size() + 1) / 2 + 1;
        if (clocks.size() < majority) {
            return Optional.empty();
        }
        Time time = median(clocks, majority, now);
        if (!time.agreed && moreToCome && now.nanos - askingSinceNanos < DISAGREEMENT_WAIT_NANOS) {
            return Optional.empty();
        }
        last = new Decision(now, time);
        return Optional.of(time);
    }

    /** Of two clocks in the middle, chooses the one that continues the time of the cluster so far. */
    private Time median(List<Long> clocks, int majority, Moment now) {
        Collections.sort(clocks);
        long early = ownIfClose(clocks.get((clocks.size() - 1) / 2), now);
        long late = ownIfClose(clocks.get(clocks.size() / 2), now);
        long chosen = early;
        if (late != early) {
            Decision known = last;
            long soFar = known != null ? known.time.millis + now.elapsedMs(known.at) : source.stateTimeMs();
            chosen = Math.abs(late - soFar) < Math.abs(early - soFar) ? late : early;
        }
        int agreeing = 0;
        for (long clock : clocks) {
            agreeing += Math.abs(clock - chosen) <= TOLERANCE_MS ? 1 : 0;
        }
        return new Time(chosen, early, agreeing >= majority);
    }

    private static long ownIfClose(long clockMs, Moment now) {
        return Math.abs(clockMs - now.millis) <= TOLERANCE_MS ? now.millis : clockMs;
    }

    private Moment moment() {
        return new Moment(wallClock.millis(), nanoClock.getAsLong());
    }
}
