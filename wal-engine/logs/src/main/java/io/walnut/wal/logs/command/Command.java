package io.walnut.wal.logs.command;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A change of the named logs, stored in a WAL record. {@link CommandCodec} describes the encoding. */
public sealed interface Command {
    /**
     * Used in place of a log id: applies to whichever log has the name. With an id, the command does not affect a later log
     * of the same name.
     */
    long ANY_LOG = 0;

    /** Used in place of an expected offset: appends wherever the log ends. */
    long ANY_OFFSET = -1;

    /**
     * Like {@link #ANY_OFFSET}. From {@link StateVersion#ANY_SEQUENCE} on, it also lets a producer that the log does not know begin at any
     * sequence. The creator of the command must make sure that no earlier batch of that producer is still to be appended.
     */
    long ANY_SEQUENCE = Long.MIN_VALUE;

    /** The writer epoch of an append without one, and of a log whose writers never used one. */
    long NO_EPOCH = 0;

    /** Used in place of the offset of a cursor: removes the cursor. */
    long NO_CURSOR = -1;

    /** Creates a log. The timestamp is from the clock of the leader, in milliseconds since the epoch. */
    record Create(long timestampMs, String name, LogSettings settings) implements Command {
        /** Creates a log that keeps its records until they are trimmed. */
        public Create(long timestampMs, String name) {
            this(timestampMs, name, LogSettings.KEEP_ALL);
        }
    }

    /** Seals a log: it accepts no more appends. Sealing it again is not an error. */
    record Seal(String name, long logId) implements Command {}

    /**
     * Removes the records below {@code beforeOffset}. It is not an error if they were already removed.
     *
     * @param searchedLsn the next LSN of the leader's state before it marked the older records of their keys in the other partitions, or 0.
     *     See {@link Supersede}
     * @param newestMs none of the records has a later stored time; 0 if that is unknown
     */
    record Trim(String name, long logId, long beforeOffset, long searchedLsn, long newestMs) implements Command {
        public Trim(String name, long logId, long beforeOffset) {
            this(name, logId, beforeOffset, 0, 0);
        }

        boolean isPlain() {
            return searchedLsn == 0 && newestMs == 0;
        }
    }

    /** Deletes a log with all its records. */
    record Delete(String name, long logId) implements Command {}

    /** Replaces the settings of a log. */
    record Alter(String name, long logId, LogSettings settings) implements Command {}

    /**
     * Fences a log: from now on it refuses appends that have a lower writer epoch or none. Fencing again with the same epoch
     * is not an error, but with a lower one it is.
     *
     * @param epoch at least 1
     */
    record Fence(String name, long logId, long epoch) implements Command {}

    /** Sets a cursor of a log, or removes it if the offset is {@link #NO_CURSOR}. Cursors do not prevent trimming. */
    record CommitCursor(String name, long logId, String cursor, long offset) implements Command {}

    /**
     * Appends batches to one or more logs.
     *
     * @param allOrNone if true, one refused batch causes all of them to be refused, and a log may occur only once. Either all
     *     items must have a producer or none, because a retry would append the items without one again. The creator of the
     *     command ensures this; {@code LogStateMachine} accepts mixtures, as it always has. If false, each batch succeeds or fails
     *     on its own
     */
    record Append(long timestampMs, List<AppendItem> items, boolean allOrNone) implements Command {
        public Append {
            items = List.copyOf(items);
        }

        /** Appends batches that succeed or fail independently. */
        public Append(long timestampMs, List<AppendItem> items) {
            this(timestampMs, items, false);
        }

        /** Returns the bytes of {@link #encode} in parts. Each batch of more than 256 bytes is a part of its own, and is not copied. */
        public List<ByteBuffer> encodeInParts() {
            return CommandCodec.append(this, 256);
        }
    }

    /**
     * A batch to append to one log.
     *
     * @param producerId 0 if duplicates are not detected
     * @param producerEpoch unsigned
     * @param sequence number of records that this producer has already appended to this log in this epoch
     * @param count number of records in the batch, at least 1
     * @param crc32c checksum of {@code bytes}, computed by the client that encoded them
     * @param bytes the opaque batch; a view, not a copy
     * @param expectedOffset offset that the first record must get, or {@link #ANY_OFFSET}
     * @param writerEpoch epoch of the writer, or {@link #NO_EPOCH}. A higher epoch than that of the log fences all earlier
     *     writers
     * @param transactional whether the batch belongs to the open transaction of its producer
     */
    record AppendItem(
            long logId,
            long producerId,
            int producerEpoch,
            long sequence,
            int count,
            int crc32c,
            ByteBuffer bytes,
            long expectedOffset,
            long writerEpoch,
            boolean transactional,
            RecordTimes recordTimes,
            KeyChecks keys) {
        /** Creates an item that is not transactional, and whose record times are unknown. */
        public AppendItem(
                long logId,
                long producerId,
                int producerEpoch,
                long sequence,
                int count,
                int crc32c,
                ByteBuffer bytes,
                long expectedOffset,
                long writerEpoch) {
            this(
                    logId,
                    producerId,
                    producerEpoch,
                    sequence,
                    count,
                    crc32c,
                    bytes,
                    expectedOffset,
                    writerEpoch,
                    false,
                    RecordTimes.UNKNOWN,
                    KeyChecks.NONE);
        }

        /** Creates an item without conditions. */
        public AppendItem(
                long logId,
                long producerId,
                int producerEpoch,
                long sequence,
                int count,
                int crc32c,
                ByteBuffer bytes) {
            this(logId, producerId, producerEpoch, sequence, count, crc32c, bytes, ANY_OFFSET, NO_EPOCH);
        }

        /**
         * Returns the value of {@code expectedOffset} that accepts any offset, but refuses an unknown producer if the log has
         * forgotten one that appended at {@code offset} or later, and may be this one. Needs version 2 of the state.
         */
        public static long producerBeganAt(long offset) {
            return ANY_OFFSET - 1 - Math.min(offset, Long.MAX_VALUE - 1);
        }

        /** Returns the offset that was passed to {@link #producerBeganAt}, or {@link Long#MAX_VALUE}. */
        public long beganAt() {
            return expectedOffset < ANY_OFFSET ? ANY_OFFSET - 1 - expectedOffset : Long.MAX_VALUE;
        }

        /** Returns this item as a part of the open transaction of its producer. */
        public AppendItem inTransaction() {
            return with(bytes, true, recordTimes, keys);
        }

        public AppendItem withRecordTimes(RecordTimes times) {
            return with(bytes, transactional, times, keys);
        }

        public AppendItem withKeys(KeyChecks checks) {
            return with(bytes, transactional, recordTimes, checks);
        }

        AppendItem with(ByteBuffer batch, boolean inTransaction, RecordTimes times, KeyChecks checks) {
            return new AppendItem(
                    logId,
                    producerId,
                    producerEpoch,
                    sequence,
                    count,
                    crc32c,
                    batch,
                    expectedOffset,
                    writerEpoch,
                    inTransaction,
                    times,
                    checks);
        }

        /** Returns whether one of the items needs the encoding with flags, and therefore version 3 of the state. */
        static boolean needFlags(List<AppendItem> items) {
            for (AppendItem item : items) {
                if (item.transactional || item.recordTimes.flags() != 0 || !item.keys.isEmpty()) {
                    return true;
                }
            }
            return false;
        }

        static boolean needVersions(List<AppendItem> items) {
            for (AppendItem item : items) {
                if (item.keys.needsVersion6()) {
                    return true;
                }
            }
            return false;
        }

        static int stateVersion(List<AppendItem> items) {
            if (needVersions(items)) {
                return StateVersion.KEY_VERSIONS;
            }
            return needTopics(items) ? StateVersion.STORED_TOPICS : needFlags(items) ? 3 : 1;
        }

        static boolean needTopics(List<AppendItem> items) {
            for (AppendItem item : items) {
                if (item.keys.topic() != null) {
                    return true;
                }
            }
            return false;
        }

        boolean hasConditions() {
            return expectedOffset != ANY_OFFSET || writerEpoch != NO_EPOCH;
        }
    }

    /**
     * Switches to a later {@linkplain StateVersion version of the state}. A replica that does not support the version cannot continue,
     * so the creator first makes sure that every replica does.
     */
    record Upgrade(long version) implements Command {
        private static final int BYTES = 2 + Long.BYTES;

        /** Returns the version to which an encoded command switches, or 0 for any other command. Takes constant time. */
        public static long versionIn(ByteBuffer command) {
            try {
                return command.remaining() == BYTES && Command.decode(command) instanceof Upgrade(long version)
                        ? version
                        : 0;
            } catch (MalformedException e) {
                return 0; // the error is reported when the command is applied
            }
        }
    }

    /**
     * Moves a cursor as a part of an {@link AtomicAppend}.
     *
     * @param expectedOffset where the cursor must be, or {@link #ANY_OFFSET}. One that does not exist is at 0
     * @param offset where it will be, or {@link #NO_CURSOR} to remove it
     * @param leaseEpoch epoch of the mover's lease, or {@link #NO_EPOCH} if it has none
     */
    record CursorMove(long logId, String cursor, long expectedOffset, long offset, long leaseEpoch) {}

    /**
     * Appends batches, and moves cursors or settles jobs: all of it or nothing. A log may occur only once among the batches, and a
     * cursor or a job only once. If all batches were appended before, the rest was done, too, and is not looked at.
     */
    record AtomicAppend(long timestampMs, List<AppendItem> items, List<CursorMove> moves, List<Settlement> settlements)
            implements Command {
        public AtomicAppend {
            items = List.copyOf(items);
            moves = List.copyOf(moves);
            settlements = List.copyOf(settlements);
            if (!moves.isEmpty() && !settlements.isEmpty()) {
                throw new IllegalArgumentException("a transaction cannot both move cursors and settle jobs");
            }
        }

        public AtomicAppend(long timestampMs, List<AppendItem> items, List<CursorMove> moves) {
            this(timestampMs, items, moves, List.of());
        }
    }

    /** Applies the requests of several clients, in order. The result is {@code Result.Queues}. */
    record UseQueues(long timestampMs, List<QueueRequest> requests) implements Command {
        public UseQueues {
            requests = List.copyOf(requests);
        }
    }

    /**
     * Leases a cursor, so that only the owner can move it.
     *
     * @param owner anything that the owner recognises itself by
     * @param durationMs for how long; 0 ends the lease
     * @param epoch {@link #NO_EPOCH} to take the lease, and its epoch to extend or end it
     * @param wholeTopic whether the other partitions of the log's topic get the cursor too, at 0, including those that are added later.
     *     Ignored if one of them has no room for it, or has a queue of that name
     */
    record Lease(
            long timestampMs, long logId, String cursor, String owner, long durationMs, long epoch, boolean wholeTopic)
            implements Command {
        public Lease(long timestampMs, long logId, String cursor, String owner, long durationMs, long epoch) {
            this(timestampMs, logId, cursor, owner, durationMs, epoch, false);
        }
    }

    /**
     * Has records delivered again to the cursors or queues of one name, and moves another cursor past their dead letters: all of it or
     * nothing. A record that the group has yet to get is left alone.
     *
     * @param offsets by the id of their log
     */
    record Redeliver(long timestampMs, String group, SortedMap<Long, OffsetRanges> offsets, CursorMove move)
            implements Command {
        public Redeliver {
            offsets = Collections.unmodifiableSortedMap(new TreeMap<>(offsets));
            if (move.offset() < 0 || move.expectedOffset() < 0 || move.leaseEpoch() < NO_EPOCH) {
                throw new IllegalArgumentException("expected the move of a cursor from one offset to another: " + move);
            }
        }
    }

    /**
     * Begins the next epoch of a producer, so that nothing of an earlier one can arrive any more. The log never forgets a producer
     * that was opened, until it is removed.
     *
     * @param epoch the epoch to begin, or 0 for the next one
     * @param remove whether the log may forget it from now on, like any other producer
     */
    record OpenProducer(long logId, long producerId, int epoch, boolean remove) implements Command {}

    /**
     * Ends an epoch of a producer. The result is {@code Result.Opened} with this epoch and the number of its records.
     *
     * @param beganAt an end offset that the log had before the first batch of the epoch was sent
     */
    record ResolveProducer(long logId, long producerId, int epoch, long beganAt) implements Command {}

    /**
     * Changes some settings of a log, and keeps the others.
     *
     * @param create whether to create the log with them; {@code logId} is then the id of the request
     */
    record Configure(long timestampMs, String name, long logId, boolean create, Map<Setting, Long> changes)
            implements Command {
        public Configure {
            changes = Map.copyOf(changes);
        }
    }

    /**
     * Trims and seals logs as their settings require at a time. What is due is decided when the command is applied, so appends and
     * changes of settings that came first are respected. From version 3 of the state on, the limits on age and bytes need {@link
     * Retain}, because applying a command must not read index files.
     */
    record Expire(long timestampMs, List<Long> logIds) implements Command {
        public Expire {
            logIds = List.copyOf(logIds);
        }
    }

    /**
     * Does what {@link Expire} does, with the offsets that the creator of the command has looked up for age and bytes.
     *
     * @param searchedLsn as in {@link Trim}, for the logs that have an exact offset
     */
    record Retain(long timestampMs, List<Due> logs, long searchedLsn) implements Command {
        /** Length of a log in the command. */
        public static final int DUE_BYTES = 5 * Long.BYTES;

        /**
         * The retention work that is due in one log. The offset is ignored unless the settings of the log still lead to the same limits.
         *
         * @param cutoffMs the stored time below which batches are too old, or 0 if their age has no limit
         * @param maxBytes the limit on bytes. From {@link StateVersion#HISTORY_GAPS} on, it is 0 if the age alone has decided the offset
         * @param exactOffset {@link #ANY_OFFSET}, or the only offset to which the log may be trimmed. The logs that have one are trimmed
         *     together, or not at all if the settings of one of them do not require that much
         */
        public record Due(long logId, long beforeOffset, long cutoffMs, long maxBytes, long exactOffset) {
            public Due(long logId, long beforeOffset, long cutoffMs, long maxBytes) {
                this(logId, beforeOffset, cutoffMs, maxBytes, ANY_OFFSET);
            }

            public Due exactly(long offset) {
                return new Due(logId, beforeOffset, cutoffMs, maxBytes, offset);
            }
        }

        public Retain(long timestampMs, List<Due> logs) {
            this(timestampMs, logs, 0);
        }

        boolean hasExactOffsets() {
            return logs.stream().anyMatch(due -> due.exactOffset != ANY_OFFSET);
        }

        public Retain {
            logs = List.copyOf(logs);
        }
    }

    /**
     * Removes records from a log that is compacted by key. The creator of the command has read and chosen them.
     *
     * @param keepDeletesMs the setting by which it has chosen; the command is rejected if that has changed since
     * @param lagMs the compaction lag by which it has chosen; the command is rejected if that has been raised since
     * @param forgottenEnd the offset after the last removed record that was the newest of its key, or 0 if there is none
     */
    record Compact(long logId, long keepDeletesMs, long lagMs, Compaction compaction, long forgottenEnd)
            implements Command {
        /** The value of {@code lagMs} for a state whose version cannot check the lag. */
        public static final long ANY_LAG = Long.MAX_VALUE;

        public Compact(long logId, long keepDeletesMs, Compaction compaction) {
            this(logId, keepDeletesMs, ANY_LAG, compaction);
        }

        public Compact(long logId, long keepDeletesMs, long lagMs, Compaction compaction) {
            this(logId, keepDeletesMs, lagMs, compaction, 0);
        }
    }

    /**
     * Sets the time of the logs back after a clock was ahead. Records with a later time count as appended at this one. Has no
     * effect unless the time of the logs is later.
     */
    record Rewind(long timestampMs) implements Command {}

    /**
     * Forgets the producers of these logs that have not been used for {@code idleMs}, except those that were opened by name. Which
     * they are is decided when the command is applied, so appends that came first are respected.
     */
    record ForgetProducers(long timestampMs, long idleMs, List<Long> logIds) implements Command {
        public ForgetProducers {
            logIds = List.copyOf(logIds);
        }
    }

    /**
     * Creates the logs {@code name/0} to {@code name/(count - 1)}. Rejected if one of them, {@code name/count} or {@code name} exists.
     * The result of each command for a series describes its first log.
     *
     * @param attributes the attributes of the first log
     */
    record CreateSeries(long timestampMs, String name, int count, Map<Setting, Long> settings, String attributes)
            implements Command {
        public CreateSeries {
            settings = Map.copyOf(settings);
        }
    }

    /**
     * Adds logs to a series. The new logs inherit from its {@code TopicState} or, in an older state, get the settings of its first log. From
     * {@link StateVersion#BOUNDARIES} on, it also adds a boundary.
     */
    record GrowSeries(long timestampMs, LogSeries series, int newCount) implements Command {}

    /**
     * Changes some settings of all logs of a series.
     *
     * @param attributes the new attributes of the first log, or null to keep them
     * @param timestampMs only for a restore to a point in time; 0 if unknown
     */
    record ConfigureSeries(
            LogSeries series,
            Map<Setting, Long> changes,
            @Nullable String attributes,
            long timestampMs) implements Command {
        public ConfigureSeries {
            changes = Map.copyOf(changes);
        }

        public ConfigureSeries(LogSeries series, Map<Setting, Long> changes, @Nullable String attributes) {
            this(series, changes, attributes, 0);
        }
    }

    /** Deletes all logs of a series. */
    record DeleteSeries(LogSeries series) implements Command {}

    /** Says whether the logs of a series are a topic, or merely have numbers. */
    record DeclareTopic(LogSeries series, boolean declared) implements Command {}

    /** Fences all partitions of a topic, and those that are added later. A partition with a higher epoch keeps it. */
    record FenceTopic(LogSeries series, long epoch) implements Command {}

    /**
     * Creates a queue in all partitions of a topic, and in those that are added later, or replaces its settings.
     *
     * @param startOffsets where it begins in each partition that has no cursor of its name; empty for the start
     */
    record ConfigureTopicQueue(
            long timestampMs, LogSeries series, String queue, QueueSettings settings, List<Long> startOffsets)
            implements Command {
        public ConfigureTopicQueue {
            startOffsets = oneForEach(series, startOffsets);
        }
    }

    /**
     * Sets a cursor in all partitions of a topic, or removes it. In a partition that is added later, it is at offset 0.
     *
     * @param offsets one for each partition; empty to remove the cursor or queue
     * @param resetsQueue whether a queue of this name forgets its deliveries and moves. Otherwise the command is rejected
     */
    record MoveTopicCursor(long timestampMs, LogSeries series, String cursor, List<Long> offsets, boolean resetsQueue)
            implements Command {
        public MoveTopicCursor {
            offsets = oneForEach(series, offsets);
        }
    }

    /**
     * Trims each partition of a topic to its offset. Rejected if one of the offsets is beyond the end.
     *
     * @param searchedLsn as in {@link Trim}
     */
    record TrimSeries(LogSeries series, List<Long> offsets, long searchedLsn) implements Command {
        public TrimSeries(LogSeries series, List<Long> offsets) {
            this(series, offsets, 0);
        }

        public TrimSeries {
            offsets = oneForEach(series, offsets);
        }
    }

    /**
     * Notes that the values at these offsets of a partition have been replaced by records in another partition, which is about to be trimmed.
     * The values stay in the log. Without offsets, it only announces a removal, after which a deleted partition of the topic needs force to return.
     *
     * @param trimOffset the start offset at which the partition {@code trimmedId} no longer has those records
     */
    record Supersede(long logId, OffsetRanges offsets, long trimmedId, long trimOffset) implements Command {}

    /**
     * Deletes a log, or all logs of a series, so that {@link Undelete} can bring them back until a {@link Purge}.
     *
     * @param expectedEnd where a single log must end, or {@link #ANY_OFFSET}
     * @param searchedLsn as in {@link Trim}
     */
    record SoftDelete(long timestampMs, LogSeries series, long expectedEnd, long searchedLsn) implements Command {
        public SoftDelete(long timestampMs, LogSeries series, long expectedEnd) {
            this(timestampMs, series, expectedEnd, 0);
        }
    }

    /**
     * Brings back the log or the topic with an id, under a name that is free.
     *
     * @param keepsExpired whether to remove its limit on the age of records
     * @param staysOpen whether to remove the idle time after which it is sealed
     * @param timestampMs the time from which the locks of its jobs are renewed; 0 leaves them as they are
     * @param checksKeys whether to refuse a partition whose keys may have had newer records that are gone. Needs a time
     */
    record Undelete(long id, String name, boolean keepsExpired, boolean staysOpen, long timestampMs, boolean checksKeys)
            implements Command {
        public Undelete(long id, String name, boolean keepsExpired, boolean staysOpen) {
            this(id, name, keepsExpired, staysOpen, 0, false);
        }

        /** Returns the same command with a time. */
        public Undelete renewingLocks(long nowMs) {
            return new Undelete(id, name, keepsExpired, staysOpen, nowMs, checksKeys);
        }

        public Undelete checkingKeys(boolean checks) {
            return new Undelete(id, name, keepsExpired, staysOpen, timestampMs, checks);
        }

        /** Returns the settings that change. */
        public Map<Setting, Long> changes() {
            Map<Setting, Long> changes = new EnumMap<>(Setting.class);
            if (keepsExpired) {
                changes.put(Setting.MAX_AGE_MS, 0L);
            }
            if (staysOpen) {
                changes.put(Setting.IDLE_SEAL_MS, 0L);
            }
            return changes;
        }
    }

    /**
     * Makes the deletions of the logs and topics with these ids final.
     *
     * @param deletedUpToMs logs and topics that were deleted again after this time are not purged
     */
    record Purge(long deletedUpToMs, List<Long> ids) implements Command {
        public Purge {
            ids = List.copyOf(ids);
        }
    }

    /**
     * Stores a mark, replacing the older marks of its location. The mark of a backup that has only begun does not replace the mark of the
     * last stored backup.
     */
    record MarkBackup(BackupMark mark) implements Command {}

    /**
     * Appends batches with their original times, all or none. Each batch is appended at its expected offset, which may leave a gap. The
     * log's end offset must equal the item's sequence, and the log's writer epoch must equal the item's.
     *
     * @param appendedMs one for each item
     */
    record Import(long timestampMs, List<AppendItem> items, List<Long> appendedMs) implements Command {
        public Import {
            items = List.copyOf(items);
            appendedMs = List.copyOf(appendedMs);
            if (items.size() != appendedMs.size()
                    || items.stream()
                            .anyMatch(item -> item.producerId() != 0
                                    || item.transactional()
                                    || item.expectedOffset() < item.sequence()
                                    || item.expectedOffset() > SkipOffsets.MAX_OFFSET)) {
                throw new IllegalArgumentException(
                        "an import needs a time and an offset for each batch, and no producer");
            }
        }
    }

    /**
     * Writes a part of the encoded state that {@link FinishRestore} will give to a log. Discards any bytes that were written earlier from
     * {@code position} on.
     */
    record ImportState(long logId, int position, ByteBuffer bytes) implements Command {}

    /**
     * Adds idempotency keys that are in use. Their times are visible times, not stored ones (see {@code Rewinds}). Rejected while many
     * other keys are waiting to be stored.
     */
    record ImportKeys(List<FirstAppend> keys) implements Command {
        public ImportKeys {
            keys = List.copyOf(keys);
        }
    }

    /**
     * Gives each log of a series the state that its {@link ImportState} commands wrote, and renames the logs. They replace logs of that
     * name that have never had a record.
     *
     * @param single whether the series has one log, which becomes the log {@code name}
     */
    record FinishRestore(LogSeries series, String name, boolean single) implements Command {}

    private static List<Long> oneForEach(LogSeries series, List<Long> offsets) {
        if ((!offsets.isEmpty() && offsets.size() != series.count())
                || offsets.stream().anyMatch(offset -> offset < 0)) {
            throw new IllegalArgumentException(offsets.size() + " offsets for " + series.count()
                    + " partitions; expected one of 0 or more for each");
        }
        return List.copyOf(offsets);
    }

    /**
     * Begins the next epoch of a transactional id, and aborts its open transaction. The result is {@code Result.Initialized}.
     *
     * @param timeoutMs how long each transaction may stay open; at least 1
     * @param newProducerId a random positive number, for an id that is new or has used up its epochs
     * @param expected the producer that must be the current one, or null to fence whichever it is
     */
    record InitTransactions(
            long timestampMs,
            String id,
            int timeoutMs,
            long newProducerId,
            @Nullable ProducerEpoch expected) implements Command {}

    /** Lets a transaction append to these logs, and opens it if necessary. */
    record JoinTransaction(long timestampMs, String id, ProducerEpoch producer, List<Long> logIds) implements Command {
        public JoinTransaction {
            logIds = List.copyOf(logIds);
        }
    }

    /**
     * Notes that the open transaction of a producer may have records that the producer has given up. Only the leader that writes this
     * command knows the connection of those records, and no leader accepts the transaction's records from another connection. Does nothing
     * without such a transaction.
     */
    record PinTransaction(String id, ProducerEpoch producer) implements Command {}

    /**
     * Commits or aborts a transaction in all its logs. Repeating the last outcome is not an error.
     *
     * @param newProducerId 0 to keep the producer's epoch. Otherwise the next epoch begins, as with {@link InitTransactions}, and the result
     *     is {@code Result.Initialized}. An abort then needs no open transaction
     */
    record EndTransaction(long timestampMs, String id, ProducerEpoch producer, boolean commit, long newProducerId)
            implements Command {

        /** Creates a command that keeps the producer's epoch. */
        public EndTransaction(long timestampMs, String id, ProducerEpoch producer, boolean commit) {
            this(timestampMs, id, producer, commit, 0);
        }

        public boolean endsEpoch() {
            return newProducerId != 0;
        }
    }

    /**
     * Aborts the transactions of these producers that have timed out, and forgets their ids that have been idle for {@code idleMs}. Which
     * they are is decided when the command is applied.
     */
    record ExpireTransactions(long timestampMs, long idleMs, List<Long> producerIds) implements Command {
        public ExpireTransactions {
            producerIds = List.copyOf(producerIds);
        }
    }

    /**
     * Adds a pack that is in the object store and has been verified, and releases the local batches and the older extents that it covers.
     * An extent that no longer fits its log is skipped. Rejected if the id of the pack is barred; bars all ids up to that one.
     */
    record Archive(Pack pack, List<Extent> extents) implements Command {
        public Archive {
            extents = List.copyOf(extents);
            for (Extent extent : extents) {
                if (!extent.pack().equals(pack.id()) || extent.position() + extent.length() > pack.bytes()) {
                    throw new IllegalArgumentException(extent + " is not in " + pack);
                }
            }
        }
    }

    /**
     * Bars all pack ids up to {@code barred}, notes the time in the packs that have become partly dead or unused, and forgets those that have been
     * unused for {@code delayMs}. Only then may they be deleted.
     */
    record SweepPacks(long timestampMs, long delayMs, PackId barred) implements Command {}

    /** Forgets the {@code DeletedLogs} without waiting for a sweep. */
    record ForgetDeletedLogs() implements Command {}

    /** Moves extents into pages, and out of them. Each new page is stored as a batch whose slot is the index of its change in the list. */
    record ChangePages(List<PageChange> changes) implements Command {
        public ChangePages {
            changes = List.copyOf(changes);
        }
    }

    /** Says that all needed packs have been {@linkplain Pack#ownedBy copied} for the cluster with this history id. A restore writes this command. */
    record AdoptPacks(String history) implements Command {
        public AdoptPacks {
            history = Pack.checkHistory(history);
        }
    }

    /**
     * Moves the end of a log forward, which leaves a gap, and replaces its writer epoch, even with a lower one. Rejected unless the log ends at
     * {@code fromOffset} and has {@code expectedEpoch}. An import uses this to reproduce the offsets of another log.
     */
    record SkipOffsets(long logId, long fromOffset, long toOffset, long expectedEpoch, long newEpoch)
            implements Command {
        /** Leaves so many offsets that appends can never overflow them. */
        public static final long MAX_OFFSET = 1L << 60;
    }

    /** See {@code AccessTable.change}. */
    record ChangeAccess(SortedMap<String, String> changes) implements Command {
        public ChangeAccess {
            changes = Collections.unmodifiableSortedMap(new TreeMap<>(changes));
        }

        /** Leaves out the values, which may be derived from passwords. */
        @Override
        public String toString() {
            return "ChangeAccess" + changes.keySet();
        }
    }

    /** The only version of the encoding so far. */
    int VERSION = 1;

    /** Length of an item without conditions, not counting its batch. */
    int ITEM_OVERHEAD_BYTES = 8 + 8 + 4 + 8 + 4 + 4 + 4;

    /** What each item of a command takes in addition if one of them has conditions. */
    int CONDITION_BYTES = 8 + 8;

    /** The most that an item takes in addition for its flags and record times. */
    int FLAGS_BYTES = 1 + 8;

    /** Returns the name by which messages and the configuration call commands like this one. */
    default String kind() {
        return getClass().getSimpleName();
    }

    /** Returns whether a text is the {@link #kind} of some command. */
    static boolean isKind(String text) {
        return Stream.of(Command.class.getPermittedSubclasses())
                .anyMatch(type -> type.getSimpleName().equals(text));
    }

    /** Returns the version that the state must have for this command. */
    default int stateVersion() {
        return switch (this) {
            case Append append -> AppendItem.stateVersion(append.items());
            case UseQueues use ->
                use.requests().stream()
                        .mapToInt(QueueRequest::stateVersion)
                        .max()
                        .orElse(StateVersion.QUEUES);
            case Configure configure -> Setting.stateVersion(configure.changes().keySet(), StateVersion.SETTINGS);
            case CreateSeries create -> Setting.stateVersion(create.settings().keySet(), StateVersion.SERIES);
            case ConfigureSeries configure ->
                Setting.stateVersion(
                        configure.changes().keySet(),
                        configure.timestampMs() == 0 ? StateVersion.SERIES : StateVersion.TIMED_SETTINGS);
            case DeclareTopic _, FenceTopic _, ConfigureTopicQueue _, MoveTopicCursor _ -> StateVersion.STORED_TOPICS;
            case Undelete undelete when undelete.timestampMs() != 0 -> StateVersion.RETURNED_LOCKS;
            case Trim trim when !trim.isPlain() -> StateVersion.HISTORY_GAPS;
            case TrimSeries trim when trim.searchedLsn() != 0 -> StateVersion.HISTORY_GAPS;
            case Retain retain when retain.searchedLsn() != 0 -> StateVersion.HISTORY_GAPS;
            case SoftDelete delete when delete.searchedLsn() != 0 -> StateVersion.HISTORY_GAPS;
            case SoftDelete _, Undelete _, Purge _ -> StateVersion.SOFT_DELETES;
            case Import _, ImportState _, ImportKeys _, FinishRestore _ -> StateVersion.WHOLE_RESTORES;
            case MarkBackup _ -> StateVersion.BACKUP_MARKS;
            case TrimSeries _, Supersede _ -> StateVersion.SUPERSEDED_VALUES;
            case Retain retain when retain.hasExactOffsets() -> StateVersion.SUPERSEDED_VALUES;
            case Compact compact when compact.forgottenEnd() > 0 -> StateVersion.KEY_VERSIONS;
            case Redeliver _ -> StateVersion.REDELIVERIES;
            case AtomicAppend atomic
            when atomic.settlements().stream().anyMatch(Settlement::endsRedelivery) -> StateVersion.REDELIVERIES;
            case Lease lease when lease.wholeTopic() -> StateVersion.TOPIC_LEASES;
            case AtomicAppend atomic when AppendItem.needVersions(atomic.items()) -> StateVersion.KEY_VERSIONS;
            case AtomicAppend atomic when AppendItem.needTopics(atomic.items()) -> StateVersion.STORED_TOPICS;
            case AtomicAppend atomic when !atomic.settlements().isEmpty() -> StateVersion.QUEUES;
            case AtomicAppend atomic when AppendItem.needFlags(atomic.items()) -> 3;
            case Compact compact when !compact.compaction().holds().isEmpty() -> StateVersion.DELETE_HOLDS;
            case Compact compact when compact.lagMs() != Compact.ANY_LAG -> StateVersion.LAG_CHECKS;
            case EndTransaction end when end.endsEpoch() -> StateVersion.EPOCH_PER_TRANSACTION;
            case PinTransaction _ -> StateVersion.PINNED_TRANSACTIONS;
            case ChangeAccess _ -> StateVersion.ACCESS_TABLE;
            case Create _, Seal _, Trim _, Delete _, Alter _, Fence _, CommitCursor _, Upgrade _ -> 1;
            case AtomicAppend _, Lease _, OpenProducer _, ResolveProducer _, Expire _, Compact _ -> 2;
            case Rewind _, Retain _, ForgetProducers _ -> 3;
            case ChangePages _ -> StateVersion.ARCHIVE_PAGES;
            case ForgetDeletedLogs _ -> StateVersion.DELETED_LOGS;
            case Archive _, SweepPacks _, AdoptPacks _, SkipOffsets _ -> 3;
            case GrowSeries _, DeleteSeries _ -> 3;
            case InitTransactions _, JoinTransaction _, EndTransaction _, ExpireTransactions _ -> 3;
        };
    }

    /**
     * Encodes the command into a new buffer, ready to be read.
     *
     * @throws IllegalArgumentException if a name is longer than 65,535 bytes; {@code LogName.problem} allows far fewer
     */
    default ByteBuffer encode() {
        return CommandCodec.encode(this);
    }

    /** Decodes a command. The batches of an append are views of {@code source}. */
    static Command decode(ByteBuffer source) throws MalformedException {
        return CommandDecoder.decode(source);
    }
}
