package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.state.LogState;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The part of the state that decides about the {@link KeyChecks} of batches. Its size is bounded. Used by the applying thread. */
final class KeyState {
    final RecentKeyWrites writes = new RecentKeyWrites();
    final IdempotencyKeys idempotency;
    final KeyMetadataUpdates metadata;
    final HistoryGapUpdates historyGaps;
    final FormerNames formerNames;
    private final AppliedPosition applied;
    private final Catalog catalog;
    private final TopicTable topicTable;

    KeyState(AppliedPosition applied, StateClock clock, Catalog catalog, TopicTable topicTable) {
        this.applied = applied;
        this.catalog = catalog;
        this.topicTable = topicTable;
        idempotency = new IdempotencyKeys(clock, catalog, topicTable);
        metadata = new KeyMetadataUpdates(applied, catalog.byId, topicTable);
        historyGaps = new HistoryGapUpdates(applied, clock, catalog, topicTable);
        formerNames = new FormerNames(applied);
    }

    /**
     * Returns the outcome of a batch that is not appended because of its keys, and otherwise null. A retry of a producer is recognised
     * first, and then a repeated idempotency key, because the first append may itself have made a condition false.
     */
    @Nullable
    AppendOutcome check(LogState log, AppendItem item, long nowMs) {
        KeyChecks.Idempotency key = item.keys().idempotency();
        KeyChecks.Condition condition = item.keys().condition();
        KeyChecks.Versions versions = item.keys().versions();
        if (key == null && condition == null && versions == null) {
            return null;
        }
        AppendOutcome other = log.check(item, applied.version());
        if (other instanceof Result.Appended) {
            return null;
        }
        KeyChecks.OfTopic topic = item.keys().topic();
        AppendOutcome outcome = key == null ? null : idempotency.check(log, item.count(), key, nowMs);
        if (topic != null && topic.key() != null) {
            outcome = idempotency.checkTopic(log, topic.key(), outcome, nowMs);
        }
        if (outcome != null || other != null) {
            return outcome;
        }
        LogState first = topicTable.firstOf(log);
        outcome = versions == null ? null : writes.check(log, versions, first == null ? 0 : scopeOf(first));
        if (outcome != null || condition == null) {
            return outcome;
        }
        return topic == null || first == null
                ? writes.check(log, condition, log.id, log, false)
                : writes.check(
                        log, condition, scopeOf(first), catalog.byId.get(topic.foundLogId()), topic.foundElsewhere());
    }

    void appended(LogState log, AppendItem item, Result.Appended outcome) {
        metadata.appended(log, item.keys().homeSize(), outcome);
        if (writes.records(log)) {
            LogState first = topicTable.firstOf(log);
            writes.appended(item, first == null ? new long[] {log.id} : new long[] {log.id, scopeOf(first)});
        }
        idempotency.appended(log, item, outcome);
    }

    /** Returns the scope that identifies a topic. It is negative, so it differs from the id of every log. */
    private static long scopeOf(LogState firstPartition) {
        return -firstPartition.id;
    }

    /** Writes are recorded only while the keys of their log are indexed. */
    void configured(Map<LogPolicy.Setting, Long> changes) {
        if (changes.containsKey(LogPolicy.Setting.COMPACT_BY_KEY)
                || changes.containsKey(LogPolicy.Setting.INDEX_KEYS)) {
            writes.forget();
        }
    }

    /** Called when a log has joined or left the topic of this log, or when this log has got a name. */
    void regrouped(LogState first) {
        metadata.endVersions(first);
        writes.forget();
    }

    void checkInvariants(Violations violations) {
        writes.checkInvariants(violations);
        idempotency.checkInvariants(violations);
    }

    /** Returns this part of an image, which is empty if no batch has had checks. */
    byte[] encode() {
        if (writes.count() == 0 && idempotency.isUnused()) {
            return new byte[0];
        }
        byte[] image = new byte[writes.imageBytes() + idempotency.imageBytes()];
        ByteBuffer target = ByteBuffer.wrap(image).order(ByteOrder.LITTLE_ENDIAN);
        writes.writeTo(target);
        idempotency.writeTo(target);
        return image;
    }

    void restore(byte[] image) throws MalformedException {
        if (image.length > 0) {
            KeyState _ = Bytes.decode("image: keys", ByteBuffer.wrap(image), source -> {
                writes.restore(source);
                idempotency.restore(source);
                return this;
            });
        }
    }
}
