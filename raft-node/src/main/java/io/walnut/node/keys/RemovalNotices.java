package io.walnut.node.keys;

import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.util.Optional;

/**
 * Keeps a log from joining a topic while the leader prepares to remove the newest record of a key from either. Nothing would mark the
 * older values in the other, so they would count again.
 *
 * <p>A topic refuses that log once either has lost a record, so the leader first commits a notice that has the same effect. If the
 * topic's {@link #generation} is then still that of the preparation, no log has joined, and none can.
 */
public record RemovalNotices(LogStateMachine state) {
    /**
     * Returns a number that changes when a partition joins or leaves the topic of a log. It changes again when that command has been applied
     * completely, because the caller may still see the old partitions until then.
     */
    public long generation(long logId) {
        long appliedLsn = state.nextLsn() - 1;
        return topicOf(logId)
                .map(topic ->
                        Math.min(appliedLsn, state.keys().metadata(topic.id()).generation()))
                .orElse(0L);
    }

    /** Returns the notice that must be committed before a log loses records, if one is needed. */
    public Optional<Command> notice(long logId, long endOffset) {
        return scopeAwaitingNotice(logId).map(_ -> new Command.Supersede(logId, OffsetRanges.NONE, logId, endOffset));
    }

    /**
     * Returns an id if a log needs a notice. The logs with the same id can share one: it is that of the topic for a partition, and otherwise
     * that of the log.
     */
    Optional<Long> scopeAwaitingNotice(long logId) {
        return topicOf(logId)
                .filter(topic -> {
                    KeyMetadata ofTopic = state.keys().metadata(topic.id());
                    // Any removal keeps out a log from outside. For a deleted partition, it must follow the deletion.
                    return state.keys().metadata(logId).forgottenLsn()
                            <= (ofTopic.deletedEnd() > 0 ? ofTopic.generation() : 0);
                })
                .map(_ -> HiddenValues.topicOf(state, logId).map(KnownTopic::id).orElse(logId));
    }

    /** Returns the declared topic that a log is a partition of, or would join if a gap were closed. */
    private Optional<KnownTopic> topicOf(long logId) {
        if (!state.supports(StateVersion.KEY_VERSIONS)
                || !state.logs().policy(logId).findsKeys()) {
            return Optional.empty();
        }
        return state.logs()
                .describe(logId)
                .map(LogInfo::name)
                .filter(name -> LogName.partitionNumber(name) >= 0)
                .flatMap(name -> state.topics().find(LogName.parent(name)))
                .filter(topic -> topic.state().declared());
    }
}
