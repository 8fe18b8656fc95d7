package io.walnut.node.raft.health;

/**
 * What a member reports of its health.
 *
 * @param troubles the {@linkplain Alarm.Kind#bit bits} of the alarms that it can tell by itself
 * @param syncMicros see {@link SyncTimes#micros}
 * @param slowSyncs see {@link SyncTimes#areSlow}
 * @param clockMs its time of day; in what a leader has heard, by how much that is at least ahead of the leader's, or behind it
 * @param alarmsHash see {@link AlarmBoard#hash}
 */
public record HealthReport(int troubles, long syncMicros, boolean slowSyncs, long clockMs, int alarmsHash) {
    /** Makes the clock relative to the caller's, which showed these times before and after the report. Delays thus cause no alarm. */
    public HealthReport heardBetween(long askedMs, long answeredMs) {
        long ahead = clockMs - Math.clamp(clockMs, Math.min(askedMs, answeredMs), Math.max(askedMs, answeredMs));
        return new HealthReport(troubles, syncMicros, slowSyncs, ahead, alarmsHash);
    }
}
