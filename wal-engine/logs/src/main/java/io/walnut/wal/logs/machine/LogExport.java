package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsByName;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;

/**
 * Reads what a restore needs beside the records. For a state that was loaded from a backup, and that no command changes meanwhile.
 *
 * @param sameCluster whether the backup is of the cluster that gets the copy. A restored cluster has the ids of the old one, but may have
 *     other records under them
 */
public record LogExport(LogStateMachine state, boolean sameCluster) {
    public LogExport(LogStateMachine state) {
        this(state, true);
    }

    /** For a copy that gets the name of its source, in a state of the same version. */
    public byte[] stateOf(long logId, Map<Setting, Long> changes, UnaryOperator<String> deadLetterLog) {
        return stateOf(logId, state.version(), false, changes, deadLetterLog);
    }

    /**
     * Returns the state of a log for {@link Command.ImportState}.
     *
     * @param targetVersion the version of the state that gets the copy
     * @param renames whether the copy gets another name
     * @param changes replace its settings
     * @param deadLetterLog maps the names of the logs to which its queues send dead letters
     */
    public byte[] stateOf(
            long logId,
            int targetVersion,
            boolean renames,
            Map<Setting, Long> changes,
            UnaryOperator<String> deadLetterLog) {
        LogState source = Objects.requireNonNull(state.byId.get(logId));
        var copy = new LogState(source.id, LogsByName.bytes(source.name()), 0);
        copy.restore(source.startOffset(), source.endOffset(), 0);
        copy.adopt(source, state.clock.rewinds()::visible, KeyMetadata.UNKNOWN_LSN + 1);
        if (!state.supports(StateVersion.HISTORY_GAPS)) {
            copy.setHistoryGaps(HistoryGapUpdates.assumed(source, state.clock.lastTimestampMs())
                    .copied(state.clock.rewinds()::visible, 0));
        }
        copy.setKeyScopes(source.keyScopes().isEmpty() ? List.of(source.id) : source.keyScopes());
        // The copy may get a former name, now or later, and does not know that it had one. See ReturnedLogs.
        boolean wasRenamed = !source.originalName().isEmpty();
        copy.restartProducers(
                producer -> (renames || producer.nextSequence == 0)
                        && (wasRenamed || state.returned.precedesSwitch(producer)),
                producer -> !state.transactionTable.knows(producer.id));
        copy.configure(changes);
        copy.queues().values().forEach(queue -> queue.configure(mapped(queue.settings(), deadLetterLog)));
        TopicState topic = source.topic().withSettings(changes);
        for (var queue : source.topic().queues().entrySet()) {
            topic = topic.withQueue(queue.getKey(), mapped(queue.getValue(), deadLetterLog));
        }
        copy.setTopic(topic);
        if (targetVersion < StateVersion.REDELIVERIES
                && copy.cursors().values().stream()
                        .anyMatch(cursor -> cursor.redeliveries().size() > 0)) {
            throw new IllegalArgumentException("log '" + copy.name()
                    + "' has records that wait to be delivered again, which the state of this cluster cannot store;"
                    + " run 'walnut upgrade finalize' first");
        }
        for (var settings : List.of(copy.policy().values(copy.settings()), topic.settings())) {
            settings.forEach((setting, value) -> {
                if (value != 0 && setting.stateVersion() > targetVersion) {
                    throw new IllegalArgumentException("log '" + copy.name() + "' has the setting " + setting.key()
                            + ", which the state of this cluster cannot store; run 'walnut upgrade finalize' first");
                }
            });
        }
        if (!sameCluster) {
            copy.setOrigin(source.origin().ofCopy(source.id, 0));
        } else if (source.hasStoredOrigin()) { // a source with the log's own id is a log of another cluster
            copy.setOrigin(source.origin().without(source.id));
        }
        copy.limitTo(targetVersion);
        return Image.encode(copy);
    }

    private static QueueSettings mapped(QueueSettings queue, UnaryOperator<String> deadLetterLog) {
        return queue.deadLetterLog().isEmpty()
                ? queue
                : new QueueSettings(
                        queue.lockMs(),
                        queue.maxAttempts(),
                        queue.backoffMs(),
                        queue.delayMs(),
                        deadLetterLog.apply(queue.deadLetterLog()),
                        queue.paused(),
                        queue.keepsUnfinished());
    }

    /** Returns the first appends that are in the heap, oldest first. The others are in {@link Keys#idempotencyLog}. */
    public List<FirstAppend> recentKeys() {
        return state.keyState.idempotency.recent();
    }

    /** Returns the offset that the oldest of {@link #recentKeys} has or will have in {@link Keys#idempotencyLog}. */
    public long firstRecentKey() {
        return state.keyState.idempotency.firstNumber();
    }

    /**
     * Returns a time after which a log has got no idempotency key. A restored log knows only the time of its last batch, and its source may have
     * removed later ones.
     */
    public long lastKeyMs(LogInfo log) {
        if (!state.keys().hasRestoredKeys(log.id())) {
            return log.lastAppendMs();
        }
        LogState restored = state.byId.get(log.id());
        return restored == null || restored.returnedMs() == 0
                ? Long.MAX_VALUE
                : Math.max(log.lastAppendMs(), state.clock.rewinds().visible(restored.returnedMs()));
    }

    /** Converts the times of a first append for {@link Command.ImportKeys}. */
    public FirstAppend visible(FirstAppend stored) {
        long timeMs = state.clock.rewinds().visible(stored.timestampMs());
        return new FirstAppend(
                stored.id(),
                stored.contentHash(),
                stored.firstOffset(),
                timeMs,
                Compaction.after(timeMs, stored.expiresMs() - stored.timestampMs()));
    }
}
