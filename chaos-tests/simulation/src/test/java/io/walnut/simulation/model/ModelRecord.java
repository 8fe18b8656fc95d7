package io.walnut.simulation.model;

import com.google.common.base.Ascii;
import io.walnut.wal.logs.Result;
import io.walnut.wal.record.BatchWriter;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** The life of a record, in indexes of the Raft log. The model never forgets one. */
public final class ModelRecord {
    public static final long NEVER = Long.MAX_VALUE;

    public enum Removal {
        ABORTED,
        TRIMMED,
        COMPACTED,
        DELETED
    }

    public final ModelLog log;
    public final long offset;
    public final WrittenRecord payload;
    public final long appendedMs;
    public final long appendedIndex;
    public final long batchOffset;
    final int batchBytes;

    /** When it was appended, or when its transaction ended. */
    public long decidedIndex;

    /** When it fell below the stable offset. */
    public long visibleIndex = NEVER;

    public long removedIndex = NEVER;
    public Removal removal;
    public boolean open;

    /** Whether it is a copy of a delete that a reader of its whole topic skips. */
    public boolean redundant;

    /** Whether its log was compacted by key when it was appended. */
    public final boolean whileCompacted;

    /** Whether the leader has begun to remove it by a trim, or with its partition. */
    boolean removalBegun;

    /** Whether an operator has accepted its loss. */
    public boolean lost;

    /** The records of its entry that a history has shown after it, each with the index at that time. */
    public final Map<ModelRecord, Long> shownBefore = new HashMap<>();

    /** Those of {@link #shownBefore} that may change places with it when one of the two is archived. */
    public final Set<ModelRecord> mayChangePlaces = new HashSet<>();

    long compactedMs;

    /** Until when a reader that builds a table of keys may still hold this record. */
    long inTablesUntilMs;

    ModelRecord(ModelLog log, int ordinal, WrittenRecord payload, Result.Appended batch, int batchBytes, long index) {
        this.log = log;
        this.offset = batch.firstOffset() + ordinal;
        this.payload = payload;
        this.appendedMs = batch.timestampMs();
        this.appendedIndex = index;
        this.decidedIndex = index;
        this.whileCompacted = log.isCompacted();
        this.batchOffset = batch.firstOffset();
        this.batchBytes = batchBytes;
    }

    /**
     * keys.md: older records of a key "count as removed, too. The same holds while a partition is deleted." Bug: deleted-partition-hides-newer-values.
     */
    public boolean wentWithAPartition(Model model) {
        String prefix = log.name.replaceFirst("\\d+$", "");
        return prefix.endsWith("/")
                && model.allLogs().stream()
                        .filter(other -> other.name.startsWith(prefix) && !other.exists())
                        .anyMatch(other -> other.deletions()
                                .filter(log::existsAt)
                                .anyMatch(index -> other.records.values().stream()
                                        .anyMatch(newer -> newer.appendedIndex >= appendedIndex
                                                && newer.appendedIndex < index
                                                && Objects.equals(newer.payload.key(), payload.key()))));
    }

    /**
     * Returns whether a removal from a log that is no longer a partition has passed this record. partitions.md: after a trim of its newest
     * record, "the key is absent from the topic". Bug: deleted-partition-hides-newer-values.
     */
    public boolean wasPassedInAFormerPartition(Model model) {
        String topic = log.name.replaceFirst("/\\d+$", "");
        return wentWithAPartition(model)
                || model.allLogs().stream()
                        .filter(other -> other.name.startsWith(topic + "/")
                                && !model.logsOf(topic).contains(other))
                        .flatMap(other -> other.records.values().stream())
                        .anyMatch(newer -> newer.removal == Removal.TRIMMED
                                && newer.appendedIndex >= appendedIndex
                                && log.existsAt(newer.removedIndex)
                                && Objects.equals(newer.payload.key(), payload.key()));
    }

    public boolean isLive() {
        return removal == null;
    }

    public boolean isArchived() {
        return offset < log.archivedEnd;
    }

    public boolean isReadableAt(long index) {
        return visibleIndex <= index && index < removedIndex && log.existsAt(index);
    }

    public long timeMs() {
        return payload.eventMs() == BatchWriter.BATCH_TIME ? appendedMs : payload.eventMs();
    }

    public long expiresMs() {
        return payload.expires() ? timeMs() + payload.timeToLiveMs() : NEVER;
    }

    void remove(Removal why, long index) {
        if (isLive()) {
            removal = why;
            removedIndex = index;
        }
    }

    @Override
    public String toString() {
        return "offset " + offset + " of " + log.name + " (" + payload
                + (isLive() ? "" : ", " + Ascii.toLowerCase(removal.name())) + ")";
    }
}
