package io.walnut.node.raft.members;

import java.time.Duration;
import java.util.OptionalLong;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.LogProtoUtils;

/**
 * When the cluster switches to a newer version of the state. This is stored in the configuration entry, because the older state has no
 * place for it, and older releases ignore what they do not know there.
 *
 * @param version the version that all members support; 0 until they do
 * @param sinceMs since when they do, in the time of the cluster
 * @param term of the last leader that has confirmed this
 * @param notBeforeMs until when an operator has postponed the switch; 0 if none has
 */
public record UpgradeSchedule(int version, long sinceMs, long term, long notBeforeMs) {
    public static final UpgradeSchedule NONE = new UpgradeSchedule(0, 0, 0, 0);

    private static final long CLOCK_TOLERANCE_MS = 60_000;

    /**
     * What a leader knows.
     *
     * @param supported the highest version that all members that answer support
     * @param previousTerm the term of the leader before this one, or -1 if it is unknown
     */
    public record Facts(int inUse, int supported, boolean allAnswer, long term, long previousTerm, long nowMs) {}

    /** Returns the schedule that a leader should store. The wait survives restarts, but begins again after a rollback. */
    public UpgradeSchedule next(Facts facts) {
        // A leader that has not confirmed the schedule may have run an older release.
        boolean confirmed = term == facts.term || term == facts.previousTerm;
        boolean sameVersion = facts.allAnswer ? version == facts.supported : version <= facts.supported;
        if (version > facts.inUse && sameVersion && confirmed && sinceMs <= facts.nowMs + CLOCK_TOLERANCE_MS) {
            return new UpgradeSchedule(version, sinceMs, facts.term, notBeforeMs);
        }
        if (version > 0 && version <= facts.inUse) {
            return NONE;
        }
        return facts.allAnswer && facts.supported > facts.inUse
                ? new UpgradeSchedule(facts.supported, facts.nowMs, facts.term, notBeforeMs)
                : NONE.postponedUntil(notBeforeMs);
    }

    public UpgradeSchedule postponedUntil(long timeMs) {
        return new UpgradeSchedule(version, sinceMs, term, timeMs);
    }

    /** Returns the time of the switch. Empty until all members support a newer version. */
    public OptionalLong dueMs(Duration delay) {
        return version == 0 ? OptionalLong.empty() : OptionalLong.of(Math.max(sinceMs + delay.toMillis(), notBeforeMs));
    }

    /** Returns the schedule in a configuration entry. */
    public static UpgradeSchedule in(LogEntryProto configuration) {
        return configuration.hasConfigurationEntry()
                ? MemberList.of(LogProtoUtils.toRaftConfiguration(configuration))
                        .upgrade()
                : NONE;
    }

    /** Returns this schedule as an attribute of a member in a configuration entry. */
    public String attribute() {
        return "upgrade=" + encode();
    }

    String encode() {
        return version + "," + sinceMs + "," + term + "," + notBeforeMs;
    }

    static UpgradeSchedule decode(String text) {
        String[] parts = text.split(",", -1);
        return parts.length < 4
                ? NONE
                : new UpgradeSchedule(
                        Integer.parseInt(parts[0]),
                        Long.parseLong(parts[1]),
                        Long.parseLong(parts[2]),
                        Long.parseLong(parts[3]));
    }
}
