package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/** Keeps the {@link KeyMetadata} of each log in step with the commands. Used by the applying thread. */
record KeyMetadataUpdates(AppliedPosition applied, LogsById byId, TopicTable topicTable) {
    /** @param homeSize see {@code KeyChecks} */
    void appended(LogState log, int homeSize, Result.Appended batch) {
        if (!tracks(log)) {
            return;
        }
        LogState first = topicTable.firstOf(log);
        KeyMetadata keys = log.keyMetadata();
        int size = first == null ? 1 : first.topic().partitions();
        if (first != null && size > 1) {
            long end = homeSize == size ? keys.strayEnd(first.topic(), batch.firstOffset()) : batch.nextOffset();
            log.setKeyMetadata(keys.withStrays(size, end));
        } else if (keys.homeSize() != KeyMetadata.NEVER_JUDGED) {
            log.setKeyMetadata(keys.withStrays(KeyMetadata.ALL_STRAY, 0));
        }
    }

    /**
     * Called before a trim or a compaction removes records that may be the newest of their keys.
     *
     * @param end the offset after the last of them, or 0 for a trim
     */
    void forgetting(LogState log, long end) {
        update(log, keys -> keys.withForgotten(applied.begunLsn(), end));
    }

    /** Called when the state begins to store the metadata. */
    void switched() {
        byId.storedInOrder(0).forEachRemaining(this::assumeLostPartitions);
    }

    /** Earlier states and their backups do not tell whether a topic has lost a partition. */
    void assumeLostPartitions(LogState log) {
        if (log.topic().declared() && log.keyMetadata().forgottenLsn() == 0) {
            update(log, keys -> keys.withForgotten(KeyMetadata.UNKNOWN_LSN, 0));
        }
    }

    /** Changes the settings of an existing log. */
    void configure(LogState log, Map<LogPolicy.Setting, Long> changes) {
        LogPolicy before = log.policy();
        LogPolicy after = before.with(changes);
        if (before.findsKeys() && !after.findsKeys()) { // the metadata then shows that the log has had keys
            endVersions(log);
        }
        synchronized (log) {
            log.configure(changes);
            if (applied.version() >= StateVersion.KEY_VERSIONS
                    && before.compactByKey() != after.compactByKey()
                    && log.startOffset() < log.endOffset()) {
                log.setKeyMetadata(log.keyMetadata().withSwitchAt(log.endOffset()));
            }
        }
        if (!before.findsKeys() && after.findsKeys()) { // records may have come and gone unnoticed
            moved(log);
            endVersions(log);
            LogState first = topicTable.firstOf(log);
            if (first != null) {
                endVersions(first);
            }
        }
    }

    /** Called when a log may have got another number. Its keys may then belong anywhere. */
    void moved(LogState log) {
        if (log.endOffset() > 0) {
            update(log, keys -> keys.withStrays(KeyMetadata.ALL_STRAY, 0));
        }
    }

    void partitionDeleted(LogState first, LogState partition) {
        update(first, keys -> keys.withDeletedEnd(partition.endOffset()));
        endVersions(partition);
    }

    /**
     * Returns whether a topic may have lost the newest record of a key while a log was not a part of it. Nothing has then marked the
     * older records in that log, so they would count again. The same holds for the records that a log from outside has lost.
     *
     * @param wasPartition whether the log is deleted, and was a partition of any topic
     */
    boolean hasForgottenWithout(LogState outside, boolean wasPartition, List<LogState> topic) {
        LogState first = topic.getFirst();
        long deletedLsn = outside.keyMetadata().generation();
        String nameInTopic = LogName.parent(first.name()) + "/" + LogName.partitionNumber(outside.name());
        boolean isOwn = wasPartition && outside.name().equals(nameInTopic);
        boolean hasForgotten = isOwn
                ? topic.stream().anyMatch(log -> log.keyMetadata().forgottenLsn() > deletedLsn)
                : eitherHasLostRecords(topic, outside);
        return tracks(first)
                && outside.startOffset() < outside.endOffset()
                && ((wasPartition && first.keyMetadata().generation() > deletedLsn) || hasForgotten);
    }

    private static boolean eitherHasLostRecords(List<LogState> topic, LogState outside) {
        return topic.stream().anyMatch(KeyMetadataUpdates::hasEverRemovedRecords)
                || (hasEverRemovedRecords(outside) && topic.stream().anyMatch(log -> log.endOffset() > 0));
    }

    /** Also looks at the offsets, because the metadata knows no removal from before {@link StateVersion#KEY_VERSIONS}. */
    private static boolean hasEverRemovedRecords(LogState partition) {
        return partition.keyMetadata().forgottenLsn() > 0
                || partition.startOffset() > 0
                || partition.compaction().removed().size() > 0
                || partition.keyMetadata().deletedEnd() > 0;
    }

    void endVersions(LogState log) {
        update(log, keys -> keys.withGeneration(applied.begunLsn()));
    }

    private void update(LogState log, UnaryOperator<KeyMetadata> change) {
        if (tracks(log)) {
            byId.beforeChange(log);
            log.setKeyMetadata(change.apply(log.keyMetadata()));
        }
    }

    private boolean tracks(LogState log) {
        return applied.version() >= StateVersion.KEY_VERSIONS && log.policy().findsKeys();
    }
}
