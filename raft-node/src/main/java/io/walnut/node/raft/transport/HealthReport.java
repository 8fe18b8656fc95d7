package io.walnut.node.raft.transport;

/**
 * What a member reports about its health.
 *
 * @param troubles one bit for each kind of alarm that the member can detect by itself
 * @param syncMicros a moving average of the duration of its recent syncs
 * @param slowSyncs whether all its syncs were slow for several seconds, a short time ago
 * @param clockMs its time of day. In a report that a leader has received, this is the smallest possible difference from the
 *     leader's clock
 * @param alarmsHash the hash of its copy of the cluster's alarms
 */
public record HealthReport(
        int troubles, long syncMicros, boolean slowSyncs, long clockMs, int alarmsHash, Placement placement) {
    /** Makes the clock relative to the caller's. Taking the times of both request and answer keeps a delay from raising an alarm. */
    public HealthReport heardBetween(long askedMs, long answeredMs) {
        long ahead = clockMs - Math.clamp(clockMs, Math.min(askedMs, answeredMs), Math.max(askedMs, answeredMs));
        return new HealthReport(troubles, syncMicros, slowSyncs, ahead, alarmsHash, placement);
    }
}
