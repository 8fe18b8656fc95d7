package io.walnut.node.raft.health;

import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.Placement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** Decides on the leader which alarms to raise. A new instance is used for each term, and after a pause of the process. Not thread-safe. */
public final class AlarmRules {
    private static final long SILENT_NANOS = Duration.ofSeconds(5).toNanos();
    private static final long BEHIND_NANOS = Duration.ofSeconds(10).toNanos();
    private static final int TIMES_SLOWER = 4;

    private record Commit(long nanos, long index) {}

    private final AlarmBoard board;
    private final Map<String, Long> silentSince = new HashMap<>();
    /** Recent commit indexes, oldest first. All members should have reached the first one if it is older than the lag limit. */
    private final List<Commit> commits = new ArrayList<>();

    public AlarmRules(AlarmBoard board) {
        this.board = board;
    }

    /** Returns the {@linkplain Alarm.Kind#bit bits} of each member. */
    public Map<String, Integer> causes(long nowNanos, long commitIndex, List<MemberReading> members) {
        commits.add(new Commit(nowNanos, commitIndex));
        while (commits.size() > 1 && nowNanos - commits.get(1).nanos >= BEHIND_NANOS) {
            commits.removeFirst();
        }
        Map<String, Integer> causes = new HashMap<>();
        for (MemberReading member : members) {
            causes.put(
                    member.node(),
                    member.answers() ? ofAnswering(nowNanos, member, members) : ofSilent(nowNanos, member.node()));
        }
        List<MemberReading> voters =
                members.stream().filter(MemberReading::votes).toList();
        for (MemberReading voter : voters) {
            int bits = ofPlace(voter, voters, Alarm.Kind.SHARED_MACHINE, Placement::machine)
                    | ofPlace(voter, voters, Alarm.Kind.SHARED_ZONE, Placement::zone);
            causes.merge(voter.node(), bits, (known, shared) -> known | shared);
        }
        silentSince.keySet().retainAll(causes.keySet());
        return causes;
    }

    /**
     * Returns the alarm's bit if the voter shares its place with others, and together they are at least half of the voters. A silent voter
     * that has the alarm is assumed not to have moved, so that its restart does not clear the alarm of the others.
     */
    private int ofPlace(
            MemberReading voter, List<MemberReading> voters, Alarm.Kind kind, Function<Placement, String> name) {
        String place = voter.health() == null ? "" : name.apply(voter.health().placement());
        long together = voters.stream()
                .filter(other -> other.health() == null
                        ? board.has(other.node(), kind) && board.has(voter.node(), kind)
                        : name.apply(other.health().placement()).equals(place))
                .count();
        return !place.isEmpty() && together > 1 && 2 * together >= voters.size() ? kind.bit() : 0;
    }

    /** A member that stops answering keeps its alarms, except the one that only a leader can have. */
    private int ofSilent(long nowNanos, String node) {
        long since = silentSince.computeIfAbsent(node, _ -> nowNanos);
        return (board.causesOf(node) & ~Alarm.Kind.FUTURE_TIME.bit())
                | (nowNanos - since >= SILENT_NANOS ? Alarm.Kind.UNREACHABLE.bit() : 0);
    }

    private int ofAnswering(long nowNanos, MemberReading member, List<MemberReading> members) {
        silentSince.remove(member.node());
        Commit expected = commits.getFirst();
        boolean lags = member.matchIndex() < expected.index
                && (nowNanos - expected.nanos >= BEHIND_NANOS || board.has(member.node(), Alarm.Kind.LAGGING));
        int bits = lags ? Alarm.Kind.LAGGING.bit() : 0;
        HealthReport health = member.health();
        if (health == null) {
            return bits;
        }
        if (health.slowSyncs()
                && (board.has(member.node(), Alarm.Kind.SLOW_DISK)
                        || !muchFaster(member, members).isEmpty())) {
            bits |= Alarm.Kind.SLOW_DISK.bit();
        }
        int agreement = 0;
        for (MemberReading other : members) {
            if (other.health() != null) {
                agreement +=
                        Math.abs(other.health().clockMs() - health.clockMs()) <= ClusterClock.TOLERANCE_MS ? 1 : -1;
            }
        }
        return bits | health.troubles() | (agreement > 0 ? 0 : Alarm.Kind.CLOCK.bit());
    }

    /** If a member's syncs are slow, and healthy voters with much faster ones are a majority, returns those. Otherwise returns none. */
    public static List<String> muchFaster(MemberReading member, List<MemberReading> members) {
        HealthReport slow = member.health();
        if (slow == null || !slow.slowSyncs()) {
            return List.of();
        }
        List<String> faster = members.stream()
                .filter(other -> other.votes()
                        && other.health() != null
                        && (other.health().troubles()
                                        & ~(Alarm.Kind.SECURITY.bit()
                                                | Alarm.Kind.HEAP.bit()
                                                | Alarm.Kind.ARCHIVE.bit()
                                                | Alarm.Kind.ARCHIVE_DAMAGE.bit()
                                                | Alarm.Kind.ARCHIVE_SHARED.bit()
                                                | Alarm.Kind.ERASURE.bit()
                                                | Alarm.Kind.MAY_BOOTSTRAP.bit()))
                                == 0
                        && !other.health().slowSyncs()
                        && other.health().syncMicros() * TIMES_SLOWER <= slow.syncMicros())
                .map(MemberReading::node)
                .toList();
        return faster.size() > members.stream().filter(MemberReading::votes).count() / 2 ? faster : List.of();
    }
}
