package io.walnut.wal.logs.state;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.index.BatchIndex;
import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state of a log, guarded by its monitor. One thread applies commands while any number of others read. They see a batch
 * completely or not at all. Its timestamps are stored ones, which {@link Rewinds} converts.
 */
public final class LogState extends BatchIndex {
    /** Logs with more producers are few, and unpacking them would delay an append. */
    private static final int MOST_PACKED = 16;

    private static final byte[] NO_BYTES = {};

    public final long id;
    volatile byte[] nameBytes; // not a String, which would be one more object for each of perhaps a million logs
    private long createdMs;

    /** Whether this is one of the {@code DeletedLogs}. */
    public volatile boolean deleted;

    private boolean sealed;
    private boolean endWasHidden;
    private @Nullable Extras extras; // null for most logs
    private @Nullable Producers producers; // Invariant: at most one of these two is set
    private byte @Nullable [] packedProducers;

    /** Lowest LSN that the log needs. Used only by {@link NeededLsns}. */
    long neededLsn = NEEDS_NONE;

    /** Place of the log in the heap of {@link NeededLsns}. */
    int heapPlace;

    /** The state that most idle logs do not have, in an object of its own to save memory. */
    private static final class Extras {
        final Cursors cursors = new Cursors();
        LogSettings settings = LogSettings.KEEP_ALL;
        LogPolicy policy = LogPolicy.NONE;
        Compaction compaction = Compaction.NONE;
        Extents archived = Extents.NONE;
        OffsetRanges superseded = OffsetRanges.NONE;
        PendingMarks pendingMarks = PendingMarks.NONE;
        KeyMetadata keys = KeyMetadata.NONE;
        HistoryGaps historyGaps = HistoryGaps.NONE;
        Boundaries boundaries = Boundaries.NONE;
        long writerEpoch;
        long deletedMs;
        LastReturn lastReturn = LastReturn.NONE;
        String originalName = "";
        String attributes = "";
        TopicState topic = TopicState.SINGLE;
        List<Long> keyScopes = List.of();
        LogOrigin origin = LogOrigin.NONE;
        byte[] importedState = NO_BYTES;

        @Nullable
        Deletion deletion;

        @Nullable
        LogTransactions transactions; // null while none is open

        /** Returns a copy without the transactions. */
        Extras copy() {
            Extras own = new Extras();
            cursors.all().forEach(own.cursors::put);
            cursors.rereads().forEach((name, all) -> all.forEach(reread -> own.cursors.addReread(name, reread)));
            cursors.unusedCopies().forEach(own.cursors::addUnusedCopy);
            cursors.queues().forEach((name, queue) -> own.cursors.addQueue(name, queue.copy()));
            own.settings = settings;
            own.policy = policy;
            own.attributes = attributes;
            own.topic = topic;
            own.compaction = compaction;
            own.archived = archived;
            own.superseded = superseded;
            own.pendingMarks = pendingMarks;
            own.keys = keys;
            own.historyGaps = historyGaps;
            own.boundaries = boundaries;
            own.writerEpoch = writerEpoch;
            own.deletedMs = deletedMs;
            own.lastReturn = lastReturn;
            own.originalName = originalName;
            own.keyScopes = keyScopes;
            own.origin = origin;
            own.importedState = importedState;
            own.deletion = deletion;
            return own;
        }
    }

    public LogState(long id, byte[] nameBytes, long createdMs) {
        this.id = id;
        this.nameBytes = nameBytes;
        this.createdMs = createdMs;
    }

    private LogState(LogState other) {
        super(other);
        id = other.id;
        nameBytes = other.nameBytes;
        createdMs = other.createdMs;
        sealed = other.sealed;
        deleted = other.deleted;
        endWasHidden = other.endWasHidden;
        packedProducers = other.producers == null ? other.packedProducers : packed(other.producers);
        Extras source = other.extras;
        if (source != null) {
            extras = source.copy();
            other.openTransactions().forEach(this::join);
        }
    }

    /** Returns a copy for an image. Its cost depends on the number of cursors, producers and unfinished jobs, but not on that of batches. */
    public synchronized LogState copy() {
        return new LogState(this);
    }

    public String name() {
        return new String(nameBytes, StandardCharsets.US_ASCII);
    }

    /** The log must not be in {@link LogsByName}. */
    void rename(String name) {
        nameBytes = LogsByName.bytes(name);
    }

    public synchronized long createdMs() {
        return createdMs;
    }

    public synchronized long startOffset() {
        return archived().isEmpty() ? localOffset() : archived().startOffset();
    }

    public synchronized LogInfo info() {
        return new LogInfo(id, name(), startOffset(), endOffset(), sealed, createdMs, lastTimestampMs());
    }

    public synchronized LogDetails details(long bytes) {
        Extras known = extras;
        return known == null
                ? new LogDetails(info(), LogSettings.KEEP_ALL, bytes, 0, Map.of())
                : new LogDetails(info(), known.settings, bytes, known.writerEpoch, known.cursors.offsets());
    }

    /** Returns a copy of the cursors, sorted by name. */
    public synchronized Map<String, CursorState> cursors() {
        return extras == null ? Map.of() : new TreeMap<>(extras.cursors.all());
    }

    /** Returns a copy of the rereads, sorted by the name of their cursor. */
    public synchronized Map<String, List<Reread>> rereads() {
        return extras == null || extras.cursors.rereads().isEmpty()
                ? Map.of()
                : new TreeMap<>(extras.cursors.rereads());
    }

    /** Returns the cursors and queues that a restore has copied, and that nothing has used since, sorted by name. */
    public synchronized List<String> unusedCopies() {
        return extras == null ? List.of() : List.copyOf(extras.cursors.unusedCopies());
    }

    /** Returns the summary of a cursor or queue, with stored times, or empty if there is none of that name. */
    public synchronized Optional<CursorSummary> summarize(String cursor) {
        Cursors own = extras == null ? null : extras.cursors;
        CursorState state = own == null ? null : own.all().get(cursor);
        if (own == null || state == null) {
            return Optional.empty();
        }
        JobQueue queue = own.queues().get(cursor);
        return Optional.of(new CursorSummary(
                ancestry(),
                KeyHash.ofName(name()),
                createdMs,
                LogName.partitionNumber(name()),
                endOffset(),
                returnedEnd(),
                returnedMs(),
                queue == null ? state.offset() : queue.nextOffset(),
                !own.unusedCopies().contains(cursor),
                own.rereads().getOrDefault(cursor, List.of())));
    }

    public synchronized LogAncestry ancestry() {
        Map<Long, Long> ends = new HashMap<>();
        origin().sources().forEach(source -> ends.put(source.logId(), source.sharedEnd()));
        return new LogAncestry(id, createdMs, ends);
    }

    /** Returns the stored time at which this log was last undeleted or restored, or 0 if that is not known. */
    public synchronized long returnedMs() {
        return extras == null ? 0 : extras.lastReturn.timeMs();
    }

    public synchronized void setReturnedMs(long timeMs) {
        extras().lastReturn = new LastReturn(returnOffset(), timeMs);
    }

    /** Returns the end that this log had when it was last undeleted or restored, or 0. */
    public synchronized long returnedEnd() {
        return Math.max(returnOffset(), origin().endOffset());
    }

    /** Returns the queues, sorted by name. The caller must hold the monitor of this log while it uses them. */
    public synchronized Map<String, JobQueue> queues() {
        return extras == null ? Map.of() : extras.cursors.queues();
    }

    /** Returns when the next job of a queue is to become a dead letter. */
    public synchronized long deadLetterDueMs() {
        return queues().values().stream().mapToLong(JobQueue::deadDueMs).min().orElse(DueLogs.NEVER);
    }

    /** Checks or changes the producers. */
    public synchronized Result withProducers(Function<Producers, Result> action) {
        unpack();
        Result result = action.apply(producers());
        pack();
        return result;
    }

    /** See {@link Producers#restart}. */
    public synchronized void restartProducers(Predicate<ProducerState> which, Predicate<ProducerState> endsEpoch) {
        unpack();
        producers().restart(which, endsEpoch);
        pack();
    }

    /** Reads the producers without changing or unpacking them. For any thread. */
    public synchronized <T> T readProducers(Function<Producers, T> reader) {
        return reader.apply(producers());
    }

    /** See {@link Producers#keepLastBatch}. Packed producers stay packed, and unpacked ones unpacked. */
    public synchronized void keepLastBatch(long producerId) {
        boolean wasPacked = unpack();
        producers().keepLastBatch(producerId);
        if (wasPacked) {
            pack();
        }
    }

    synchronized int producerCount() {
        return producers != null
                ? producers.all().size()
                : packedProducers != null ? packedProducers[0] / 2 : 0; // see ProducerCodec
    }

    public synchronized long producerBytes() {
        return producers != null
                ? producers.heapBytes()
                : packedProducers != null ? HeapMeter.arrayBytes(packedProducers.length) : 0;
    }

    public synchronized boolean hasExtras() {
        return extras != null;
    }

    public synchronized void upgrade() {
        unpack();
        producers().upgrade(endOffset());
        pack();
    }

    /** Prepares the producers for appends. Returns false if they were prepared already. */
    public synchronized boolean unpack() {
        if (producers != null) {
            return false;
        }
        producers = producers();
        packedProducers = null;
        return true;
    }

    /** Makes the producers take little memory, because the log may be idle from now on. */
    public synchronized void pack() {
        if (producers != null && producers.all().size() <= Threshold.PACKED_PRODUCERS.or(MOST_PACKED)) {
            packedProducers = packed(producers);
            producers = null;
        }
    }

    private static byte @Nullable [] packed(Producers producers) {
        return producers.isBlank() ? null : ProducerCodec.pack(producers);
    }

    /** Checks or changes the cursors. */
    public synchronized <T extends @Nullable Object> T withCursors(Function<Cursors, T> action) {
        return action.apply(extras().cursors);
    }

    public synchronized AppendOutcome append(long lsn, int slot, AppendItem item, long timestampMs, int version) {
        AppendOutcome known = check(item, version);
        if (known != null) {
            return known;
        }
        long offset = endOffset();
        int bytes = item.bytes().remaining();
        add(new BatchLocation(lsn, slot, offset, item.count(), timestampMs, bytes, item.recordTimes()));
        endWasHidden = false;
        if (item.producerId() != 0) {
            Objects.requireNonNull(producers, "not unpacked").remember(item, offset, timestampMs);
        }
        if (item.transactional()) {
            Objects.requireNonNull(transactions()).appended(item.producerId(), offset, endOffset());
        }
        if (item.writerEpoch() > writerEpoch()) {
            extras().writerEpoch = item.writerEpoch();
        }
        return new Appended(offset, endOffset(), timestampMs, false);
    }

    /** Returns the outcome of an append that is refused or a duplicate, or null if the append may proceed. */
    public synchronized @Nullable AppendOutcome check(AppendItem item, int version) {
        if (item.producerId() != 0) {
            AppendOutcome known = checkProducer(item, version);
            if (known != null) {
                return known;
            }
        }
        if (sealed) {
            return refusedAsSealed();
        }
        if (item.writerEpoch() < writerEpoch()) {
            return notAppended(
                    Reason.FENCED,
                    "log '" + name() + "' has a writer in epoch " + writerEpoch() + "; "
                            + (item.writerEpoch() == Command.NO_EPOCH
                                    ? "an append without an epoch is refused"
                                    : "epoch " + item.writerEpoch() + " may no longer append"),
                    writerEpoch());
        }
        if (item.expectedOffset() >= 0 && version >= StateVersion.HIDDEN_RECORDS && stableOffset() < endOffset()) {
            return notAppended(
                    Reason.OFFSET_MISMATCH,
                    "an open Kafka transaction hides the records of log '" + name() + "' from offset " + stableOffset()
                            + " on; the append expected the log to end at " + item.expectedOffset(),
                    endOffset());
        }
        if (item.expectedOffset() >= 0 && item.expectedOffset() != endOffset()) {
            return notAppended(
                    Reason.OFFSET_MISMATCH,
                    "log '" + name() + "' ends at offset " + endOffset() + "; the append expected "
                            + item.expectedOffset(),
                    endOffset());
        }
        return null;
    }

    /** {@code TransactionTable} has checked the epoch of a transactional batch. */
    private @Nullable AppendOutcome checkProducer(AppendItem item, int version) {
        OpenTransaction open = openTransaction(item.producerId());
        if (item.transactional() != (open != null)) {
            return notAppended(
                    Reason.TRANSACTION_STATE,
                    "producer " + item.producerId()
                            + (open == null
                                    ? " has no open transaction that includes log '" + name()
                                            + "'; add the log to one first"
                                    : " has an open transaction in log '" + name()
                                            + "'; expected a transactional batch"),
                    0);
        }
        int ranges = open == null ? 0 : open.offsets().size();
        if (ranges > 0 && producers().get(item.producerId()) == null) {
            // A retry of the transaction's first batch would look like the batch of a new producer.
            return notAppended(
                    Reason.OUT_OF_SEQUENCE,
                    "log '" + name() + "' has too many producers, and has forgotten producer " + item.producerId()
                            + " during its transaction",
                    0);
        }
        AppendOutcome known = checkSequence(item, version);
        return known != null || ranges < LogTransactions.MAX_RANGES
                ? known
                : notAppended(
                        Reason.TRANSACTION_LIMIT,
                        "the transaction has " + ranges + " separate ranges of offsets in log '" + name()
                                + "', which is the maximum; commit more often",
                        0);
    }

    /** Returns the outcome of an append that is not the next one of its producer, or null if it is. */
    private @Nullable AppendOutcome checkSequence(AppendItem item, int version) {
        Producers known = producers();
        ProducerState producer = known.get(item.producerId());
        int epochs = producer == null ? 1 : Integer.compareUnsigned(item.producerEpoch(), producer.epoch);
        if (producer != null && epochs < 0) {
            return notAppended(
                    Reason.FENCED,
                    "producer %016x of log '%s' is in epoch %s; epoch %s may no longer append"
                            .formatted(
                                    item.producerId(),
                                    name(),
                                    Integer.toUnsignedString(producer.epoch),
                                    Integer.toUnsignedString(item.producerEpoch())),
                    Integer.toUnsignedLong(producer.epoch));
        }
        if (producer == null && item.expectedOffset() == Command.ANY_SEQUENCE && version >= StateVersion.ANY_SEQUENCE) {
            return null;
        }
        if (producer == null && !sealed && known.mayHaveForgotten(item.producerEpoch(), item.beganAt())) {
            return notAppended(
                    Reason.OUT_OF_SEQUENCE,
                    "log '%s' does not know producer %016x, and may have forgotten it"
                            .formatted(name(), item.producerId()),
                    0);
        }
        long expected = producer == null || epochs > 0 ? 0 : producer.nextSequence;
        if (item.sequence() == expected) {
            return null;
        }
        if (producer != null && item.sequence() < expected) {
            ProducerState.Accepted first = producer.find(item.sequence(), item.count());
            if (first != null && mayRepeat(item, first)) {
                return new Appended(first.offset(), first.offset() + first.count(), first.timestampMs(), true);
            }
        }
        if (sealed) {
            // Batches after one that was refused because of the seal are out of sequence, too. The producer needs to
            // know about the seal.
            return refusedAsSealed();
        }
        return notAppended(
                Reason.OUT_OF_SEQUENCE,
                "producer %016x of log '%s': found sequence %d, expected %d"
                        .formatted(item.producerId(), name(), item.sequence(), expected),
                expected);
    }

    /** The window also has the batches of earlier transactions, which may have been aborted. */
    private boolean mayRepeat(AppendItem item, ProducerState.Accepted first) {
        OpenTransaction open = openTransaction(item.producerId());
        return open == null || open.offsets().next(first.offset()) == first.offset();
    }

    private NotAppended refusedAsSealed() {
        return notAppended(Reason.LOG_SEALED, "log '" + name() + "' is sealed and accepts no more appends", 0);
    }

    /** Returns the outcome of a batch that was not appended only because another batch of its command was refused. */
    public synchronized NotAppended abandoned() {
        return notAppended(
                Reason.ABORTED,
                "nothing was appended to log '" + name() + "' because another log refused its batch",
                0);
    }

    public synchronized boolean hasRecord(long offset) {
        return offset >= startOffset() && compaction().removed().skip(offset) == offset;
    }

    public synchronized NotAppended notAppended(Reason reason, String message, long expected) {
        return new NotAppended(new Rejection(reason, message, startOffset(), endOffset(), expected));
    }

    private @Nullable LogTransactions transactions() {
        return extras == null ? null : extras.transactions;
    }

    public synchronized @Nullable OpenTransaction openTransaction(long producerId) {
        LogTransactions open = transactions();
        return open == null ? null : open.get(producerId);
    }

    public synchronized List<OpenTransaction> openTransactions() {
        LogTransactions open = transactions();
        return open == null ? List.of() : open.all();
    }

    synchronized long transactionBytes() {
        LogTransactions open = transactions();
        return open == null ? 0 : open.heapBytes();
    }

    /** See {@code Transactions.stableOffset}. */
    public synchronized long stableOffset() {
        LogTransactions open = transactions();
        return open == null ? endOffset() : Math.clamp(open.firstOffset(), startOffset(), endOffset());
    }

    public synchronized void join(OpenTransaction transaction) {
        Extras own = extras();
        if (own.transactions == null) {
            own.transactions = new LogTransactions();
        }
        own.transactions.put(transaction);
    }

    /** Ends the transaction of a producer in this log and keeps its records. Returns their offsets. */
    public synchronized OffsetRanges leave(long producerId) {
        LogTransactions open = transactions();
        if (open == null) {
            return OffsetRanges.NONE;
        }
        OffsetRanges offsets = open.remove(producerId);
        if (open.isEmpty()) {
            extras().transactions = null;
        }
        return offsets;
    }

    /** Ends the transaction of a producer in this log and removes its records. See {@link #trim} for {@code dropped} and the result. */
    public synchronized boolean abort(long producerId, Consumer<Chunk> dropped) {
        OffsetRanges offsets = leave(producerId);
        if (offsets.size() == 0) {
            return false;
        }
        LiveOffsets before = liveOffsets();
        OffsetRanges aborted = offsets.within(startOffset(), endOffset());
        OffsetRanges gaps = aborted;
        if (!sealed) { // the offset of Kafka's abort marker; the end of a sealed log must not move
            gaps = gaps.union(
                    new OffsetRanges.Builder().add(endOffset(), endOffset() + 1).build());
            skipOffsets(1);
            endWasHidden = false;
        }
        Compaction last = compaction();
        extras().compaction = last.withRemoved(last.removed().union(gaps));
        return remove(before, localOffset(), aborted, dropped);
    }

    /** Returns whether a commit has revealed records since the log reached its end offset. */
    public synchronized boolean endWasHidden() {
        return endWasHidden;
    }

    public synchronized void markEndAsHidden() {
        endWasHidden = true;
    }

    /**
     * Uses up one offset if {@link #endWasHidden}. A commit takes no offset, so a writer that expects the present end may have read the
     * log before the commit or after it. Only a writer that has looked after the commit can know the new end.
     */
    public synchronized void leaveHiddenEnd() {
        if (endWasHidden && !sealed && stableOffset() == endOffset()) {
            skipTo(endOffset() + 1);
        }
    }

    /** Returns why the command is refused, or null if it was applied. */
    public synchronized @Nullable NotAppended skip(Command.SkipOffsets skip) {
        if (skip.expectedEpoch() != writerEpoch()) {
            return notAppended(
                    Reason.FENCED,
                    "log '" + name() + "' has writer epoch " + writerEpoch() + "; the import expected "
                            + skip.expectedEpoch(),
                    writerEpoch());
        }
        if (skip.fromOffset() != endOffset()) {
            return notAppended(
                    Reason.OFFSET_MISMATCH,
                    "log '" + name() + "' ends at offset " + endOffset() + "; the import expected " + skip.fromOffset(),
                    endOffset());
        }
        if (skip.toOffset() > endOffset()) {
            if (sealed) {
                return refusedAsSealed();
            }
            skipTo(skip.toOffset());
        }
        extras().writerEpoch = skip.newEpoch();
        return null;
    }

    private void skipTo(long offset) {
        Compaction last = compaction();
        OffsetRanges gap = new OffsetRanges.Builder().add(endOffset(), offset).build();
        extras().compaction = last.withRemoved(last.removed().union(gap));
        skipOffsets(offset - endOffset());
        endWasHidden = false;
    }

    /** Marks the log as deleted, with the time of the first sweep that has found it so. */
    public synchronized void markDeleted(long sweptMs) {
        extras().deletedMs = sweptMs;
        deleted = true;
    }

    public synchronized long deletedMs() {
        return extras().deletedMs;
    }

    /** Returns the deletion of this log, if it can be undone. */
    public synchronized @Nullable Deletion deletion() {
        return extras == null ? null : extras.deletion;
    }

    /** Hides the log as deleted while keeping all its contents, or makes it visible again if {@code deletion} is null. */
    public synchronized void setDeletion(@Nullable Deletion deletion) {
        deleted = deletion != null;
        extras().deletion = deletion;
    }

    /** Returns where the log ended when an undelete or a restore last returned it, or 0. */
    public synchronized long returnOffset() {
        return extras == null ? 0 : extras.lastReturn.offset();
    }

    public synchronized void setReturnOffset(long offset) {
        extras().lastReturn = new LastReturn(offset, returnedMs());
    }

    /** Returns the name with which the log was created if it has another one now, and otherwise an empty string. */
    public synchronized String originalName() {
        return extras == null ? "" : extras.originalName;
    }

    public synchronized void setOriginalName(String name) {
        extras().originalName = name;
    }

    /** Appends a batch of a {@link Command.Import}, at or after the end. */
    public synchronized void importBatch(long lsn, int slot, AppendItem item, long timestampMs) {
        if (item.expectedOffset() > endOffset()) {
            skipTo(item.expectedOffset());
        }
        add(new BatchLocation(
                lsn,
                slot,
                endOffset(),
                item.count(),
                Math.max(lastTimestampMs(), timestampMs),
                item.bytes().remaining(),
                item.recordTimes()));
    }

    /** Returns the bytes of the {@link Command.ImportState} commands. The caller must not change them. */
    public synchronized byte[] importedState() {
        return extras == null ? NO_BYTES : extras.importedState;
    }

    public synchronized void setImportedState(byte[] state) {
        extras().importedState = state;
    }

    /**
     * Returns the ids under which the idempotency keys of a restored log are hashed: that of the original log, followed by that of the
     * first log of each restore. Empty for any other log.
     */
    public synchronized List<Long> keyScopes() {
        return extras == null ? List.of() : extras.keyScopes;
    }

    public synchronized void setKeyScopes(List<Long> scopes) {
        extras().keyScopes = List.copyOf(scopes);
    }

    /** Before version 6, the state does not store the origin of a restored log, so all of its records may be from the backup. */
    public synchronized LogOrigin origin() {
        if (extras == null || extras.keyScopes.isEmpty()) {
            return LogOrigin.NONE;
        }
        return hasStoredOrigin() ? extras.origin : LogOrigin.NONE.ofCopy(extras.keyScopes.getFirst(), endOffset());
    }

    public synchronized boolean hasStoredOrigin() {
        return extras != null && !extras.origin.equals(LogOrigin.NONE);
    }

    public synchronized void setOrigin(LogOrigin origin) {
        extras().origin = origin;
    }

    /**
     * Copies the whole state of another log, except its id and name, its records and gaps, its leases and its open transactions.
     *
     * @param time converts the stored times
     * @param lsn above {@link KeyMetadata#UNKNOWN_LSN}. It replaces the LSNs that the source has stored
     */
    public synchronized void adopt(LogState source, LongUnaryOperator time, long lsn) {
        LogState other = source.copy();
        Extras own = other.extras();
        own.compaction = own.compaction.withRemoved(compaction().removed());
        own.archived = archived();
        own.superseded = own.superseded.within(startOffset(), endOffset());
        own.pendingMarks = own.pendingMarks.afterTrim(startOffset());
        own.importedState = NO_BYTES;
        own.deletion = null;
        own.deletedMs = 0;
        own.lastReturn = LastReturn.NONE;
        own.originalName = "";
        own.keys = own.keys
                .withGeneration(0)
                .withForgotten(own.keys.forgottenLsn() > KeyMetadata.UNKNOWN_LSN ? lsn : 0, 0);
        own.historyGaps = own.historyGaps.copied(time, lsn);
        own.transactions = null;
        own.cursors.changeQueues(queue -> queue.forget(own.compaction.removed()));
        own.cursors.endLeases();
        extras = own;
        sealed = other.sealed;
        endWasHidden = other.endWasHidden;
        createdMs = time.applyAsLong(other.createdMs);
        producers = null;
        packedProducers = other.packedProducers;
        restore(
                localOffset(),
                endOffset(),
                lastTimestampMs() > 0 ? lastTimestampMs() : time.applyAsLong(other.lastTimestampMs()));
    }

    public synchronized void seal() {
        sealed = true;
    }

    /**
     * Removes the records below {@code offset}, which must not be beyond the end of the log.
     *
     * @param dropped is given the batches that leave the heap
     * @return whether the log has pending removals now, and had none before
     */
    public synchronized boolean trim(long offset, Consumer<Chunk> dropped) {
        if (offset <= startOffset()) {
            return false;
        }
        LiveOffsets before = liveOffsets();
        if (extras != null) {
            OffsetRanges gaps = extras.compaction.removed();
            extras.cursors.changeQueues(queue -> queue.trim(offset, gaps));
            extras.compaction = extras.compaction.within(offset, endOffset());
            extras.archived = extras.archived.trim(offset);
            extras.superseded = extras.superseded.within(offset, endOffset());
            extras.pendingMarks = extras.pendingMarks.afterTrim(offset);
        }
        return releaseBefore(offset, before, dropped);
    }

    private boolean releaseBefore(long offset, LiveOffsets before, Consumer<Chunk> dropped) {
        return offset > localOffset()
                && remove(
                        before,
                        offset,
                        new OffsetRanges.Builder().add(localOffset(), offset).build(),
                        dropped);
    }

    public synchronized Extents archived() {
        return extras == null ? Extents.NONE : extras.archived;
    }

    /** Returns whether an extent continues the archived part or replaces whole extents of it, and so leaves no hole. */
    public synchronized boolean accepts(Extent extent) {
        return extent.fromOffset() <= localOffset()
                && extent.toOffset() > startOffset()
                && extent.toOffset() <= (policy().archives() ? stableOffset() : localOffset())
                && !archived().isSplitBy(extent.fromOffset())
                && !archived().isSplitBy(extent.toOffset());
    }

    /** Adds an extent that the log {@link #accepts}, and releases its local batches as {@link #trim} does. */
    public synchronized boolean archive(Extent extent, Consumer<Chunk> dropped) {
        extras().archived = archived().with(List.of(extent), startOffset());
        return releaseBefore(extent.toOffset(), liveOffsets(), dropped);
    }

    /** Replaces whole ranges with others that have the same extents. */
    public synchronized void replaceArchived(List<ArchivedRange> ranges) {
        extras().archived = archived().with(ranges, startOffset());
    }

    /** Returns the time before which certainly no batch is due to be archived. Reads no file. */
    public synchronized long archiveDueMs(Rewinds rewinds) {
        LogPolicy policy = policy();
        if (policy.keepLocalBytes() > 0 && mostLocalBytes() > policy.keepLocalBytes()) {
            return Long.MIN_VALUE;
        }
        return policy.keepLocalMs() > 0 && firstTimestampMs() != Long.MAX_VALUE
                ? Compaction.after(rewinds.visible(firstTimestampMs()) + 1, policy.keepLocalMs())
                : DueLogs.NEVER;
    }

    /** Includes the batches of pending removals. */
    public synchronized long mostLocalBytes() {
        return bytesInHeap() + (filed == null ? 0 : filed.bytes());
    }

    private boolean remove(LiveOffsets before, long start, OffsetRanges offsets, Consumer<Chunk> dropped) {
        boolean had = hasPendingRemovals();
        remove(before, new LiveOffsets(start, compaction().removed()), offsets, dropped);
        return !had && hasPendingRemovals();
    }

    private LiveOffsets liveOffsets() {
        return new LiveOffsets(localOffset(), compaction().removed());
    }

    public synchronized boolean hasPendingRemovals() {
        return filed != null && !filed.pending().isEmpty();
    }

    /** Returns the offsets whose batches are live, or belong to a pending removal. The files must keep both. */
    public synchronized LiveOffsets uncountedOffsets() {
        return filed == null || filed.pending().isEmpty()
                ? liveOffsets()
                : filed.pending().getFirst().before();
    }

    /** Records a step on the first pending removal. Returns whether more is pending. */
    public synchronized boolean counted(FiledBatches.Counted step) {
        filed = Objects.requireNonNull(filed).after(step);
        return hasPendingRemovals();
    }

    /** Replaces the figures of the batches in files, unless a command has changed them meanwhile. Returns whether it has. */
    @SuppressWarnings("ReferenceEquality") // each change creates a new object
    public synchronized boolean replaceFiled(@Nullable FiledBatches expected, @Nullable FiledBatches counted) {
        if (filed != expected) {
            return false;
        }
        filed = counted;
        return true;
    }

    /** To be called before a file is replaced with one that may lack the batches of pending removals. */
    public synchronized void recountIfPending() {
        if (filed != null && !filed.pending().isEmpty()) {
            filed = filed.recounting(liveOffsets(), heapOffset());
        }
    }

    /** Counts the pending removals of a {@link #copy}. */
    public synchronized void finishRemovals(IndexFiles files) {
        if (hasPendingRemovals()) {
            LogBatches batches = batches(files);
            batches.finishRemovals();
            filed = batches.index().filed;
        }
    }

    public synchronized void alter(LogSettings settings) {
        if (extras != null || !settings.equals(LogSettings.KEEP_ALL)) {
            extras().settings = settings;
        }
    }

    public synchronized void configure(Map<Setting, Long> changes) {
        alter(LogPolicy.changed(settings(), changes));
        LogPolicy changed = policy().with(changes);
        if (changed.keepDeletesMs() != policy().keepDeletesMs()
                || changed.minCompactionLagMs() != policy().minCompactionLagMs()) {
            forgetExpiry();
        }
        if (!changed.equals(policy())) {
            extras().policy = changed;
        }
    }

    public synchronized String attributes() {
        return extras == null ? "" : extras.attributes;
    }

    public synchronized void setAttributes(String attributes) {
        if (!attributes.equals(attributes())) {
            extras().attributes = attributes;
        }
    }

    /** Returns the state of the topic. Meaningful only for partition 0 of a topic. */
    public synchronized TopicState topic() {
        return extras == null ? TopicState.SINGLE : extras.topic;
    }

    public synchronized void setTopic(TopicState topic) {
        if (!topic.equals(topic())) {
            extras().topic = topic;
        }
    }

    /** Adjusts the times that are not timestamps of the state. */
    public synchronized void rewind(Rewinds.Step step) {
        if (extras != null) {
            extras.cursors.rewind(step);
            forgetExpiry();
        }
    }

    /** Makes a compaction due, because records may now expire earlier than the last one has found. */
    private void forgetExpiry() {
        Compaction last = compaction();
        if (last.expiresMs() != Compaction.NEVER) {
            extras().compaction =
                    new Compaction(last.removed(), last.cleanOffset(), last.timestampMs(), 0, last.holds());
        }
    }

    public synchronized LogPolicy policy() {
        return extras == null ? LogPolicy.NONE : extras.policy;
    }

    public synchronized Compaction compaction() {
        return extras == null ? Compaction.NONE : extras.compaction;
    }

    /** Applies a compaction. The parameter and the result are those of {@link #trim}. */
    public synchronized boolean compact(Compaction next, Consumer<Chunk> dropped) {
        LiveOffsets before = liveOffsets();
        Compaction within = next.within(startOffset(), stableOffset());
        extras().compaction = compaction().then(within);
        extras().cursors.changeQueues(queue -> queue.forget(within.removed()));
        extras().superseded = superseded().notCoveredBy(compaction().removed());
        return remove(before, localOffset(), within.removed(), dropped);
    }

    /** Returns the offsets of the values that a command has marked as replaced by records in other partitions. */
    public synchronized OffsetRanges superseded() {
        return extras == null ? OffsetRanges.NONE : extras.superseded;
    }

    public synchronized void supersede(OffsetRanges offsets) {
        extras().superseded = superseded().union(offsets.within(startOffset(), endOffset()));
    }

    public synchronized KeyMetadata keyMetadata() {
        return extras == null ? KeyMetadata.NONE : extras.keys;
    }

    public synchronized void setKeyMetadata(KeyMetadata keys) {
        if (!keys.equals(keyMetadata())) {
            extras().keys = keys;
        }
    }

    public synchronized HistoryGaps historyGaps() {
        return extras == null ? HistoryGaps.NONE : extras.historyGaps;
    }

    public synchronized void setHistoryGaps(HistoryGaps gaps) {
        if (!gaps.equals(historyGaps())) {
            extras().historyGaps = gaps;
        }
    }

    /** Returns whether the log was compacted by key when it got the record at an offset. */
    public synchronized boolean wasCompactedAt(long offset) {
        return policy().compactByKey() != keyMetadata().isSwitchedSince(offset);
    }

    public synchronized Boundaries boundaries() {
        return extras == null ? Boundaries.NONE : extras.boundaries;
    }

    public synchronized void setBoundaries(Boundaries boundaries) {
        if (!boundaries.equals(boundaries())) {
            extras().boundaries = boundaries;
        }
    }

    /** Drops what a state of this version cannot store. For the copy of a log in a restore. */
    public synchronized void limitTo(int stateVersion) {
        if (stateVersion < StateVersion.KEY_VERSIONS) {
            setKeyMetadata(KeyMetadata.NONE);
        }
        if (stateVersion < StateVersion.HISTORY_GAPS) {
            setHistoryGaps(HistoryGaps.NONE);
        }
        if (stateVersion < StateVersion.BOUNDARIES) {
            setBoundaries(Boundaries.NONE);
        }
        if (stateVersion < StateVersion.REDELIVERIES && extras != null) {
            extras.cursors.dropRedeliveries();
            extras.origin = LogOrigin.NONE;
        }
    }

    public synchronized PendingMarks pendingMarks() {
        return extras == null ? PendingMarks.NONE : extras.pendingMarks;
    }

    /** Does nothing if the log has been trimmed that far already. */
    public synchronized void addPending(PendingMarks.Mark mark) {
        if (mark.trimOffset() > startOffset() && mark.offsets().size() > 0) {
            extras().pendingMarks = pendingMarks().with(mark);
        }
    }

    /** Forgets the marks of values for which another partition has removed a later record. */
    public synchronized void dropPending(PendingMarks gone) {
        if (extras != null) {
            extras.pendingMarks = extras.pendingMarks.without(gone);
        }
    }

    /** See {@link Compaction#dueMs}. */
    public synchronized long compactionDueMs(long nowMs) {
        return policy().compactByKey() ? compaction().dueMs(startOffset(), endOffset(), nowMs) : DueLogs.NEVER;
    }

    /** Returns the time before which the settings certainly require neither a trim nor a seal. Reads no file. */
    public synchronized long retentionDueMs(Rewinds rewinds) {
        LogSettings settings = settings();
        if ((settings.maxRecords() > 0 && endOffset() - startOffset() > settings.maxRecords())
                || (settings.maxBytes() > 0 && mostLocalBytes() + archived().storedBytes() > settings.maxBytes())) {
            return Long.MIN_VALUE;
        }
        long firstMs = archived().isEmpty()
                ? firstTimestampMs()
                : archived().list().getFirst().batches().firstMs();
        boolean ages = settings.maxAgeMs() > 0 && firstMs != Long.MAX_VALUE;
        return Math.min(
                ages ? Compaction.after(rewinds.visible(firstMs) + 1, settings.maxAgeMs()) : DueLogs.NEVER,
                sealDueMs(rewinds));
    }

    private long sealDueMs(Rewinds rewinds) {
        long idleMs = settings().idleSealMs();
        return sealed || idleMs == 0
                ? DueLogs.NEVER
                : Compaction.after(rewinds.visible(Math.max(createdMs, lastTimestampMs())), idleMs);
    }

    public synchronized LogBatches batches(IndexFiles files) {
        return new LogBatches(
                info(), stableOffset(), settings(), compaction(), archived(), new BatchIndex(this), files);
    }

    /** Returns a copy of the batches, or null if none is in the heap. */
    public synchronized @Nullable BatchIndex copyIfInHeap() {
        return hasBatchesInHeap() ? new BatchIndex(this) : null;
    }

    /** Returns false if the log certainly has no live batch from {@code fromLsn} up to, but not including, {@code toLsn}. */
    public synchronized boolean overlaps(long fromLsn, long toLsn) {
        return firstLsn() < toLsn && lastLsn() >= fromLsn;
    }

    /** Sets the writer epoch. Returns false if the log already has a higher one. */
    public synchronized boolean fence(long epoch) {
        if (epoch < writerEpoch()) {
            return false;
        }
        extras().writerEpoch = epoch;
        return true;
    }

    public synchronized long writerEpoch() {
        return extras == null ? Command.NO_EPOCH : extras.writerEpoch;
    }

    /** Sets a cursor, or removes it if {@code offset} is {@link Command#NO_CURSOR}. Returns false if there are too many. */
    public synchronized boolean commitCursor(String cursor, long offset) {
        if (offset == Command.NO_CURSOR) {
            if (extras != null) {
                extras.cursors.remove(cursor);
            }
            return true;
        }
        Cursors own = extras().cursors;
        if (!own.hasRoomFor(cursor, 0)) {
            return false;
        }
        own.put(cursor, CursorState.at(offset));
        own.markUsed(cursor);
        return true;
    }

    private Extras extras() {
        Extras own = extras;
        if (own == null) {
            own = new Extras();
            extras = own;
        }
        return own;
    }

    public synchronized LogSettings settings() {
        return extras == null ? LogSettings.KEEP_ALL : extras.settings;
    }

    /**
     * Returns the offset to which the log must be trimmed according to its settings; its start if nothing is due.
     *
     * @param withinLimits the result of {@link LogBatches#offsetWithinLimits}
     * @param skipsGaps see {@code Retention.skipsGaps}
     */
    public synchronized long dueOffset(long withinLimits, boolean skipsGaps) {
        long due = expiredOffset(withinLimits, skipsGaps);
        for (JobQueue queue : queues().values()) {
            if (queue.settings().keepsUnfinished()) {
                due = Math.min(due, queue.offset());
            }
        }
        // Stop before a gap left by compaction: its records may be younger than the limits, and readers can skip it.
        return compaction().removed().skipBack(due);
    }

    /** Like {@link #dueOffset}, but does not wait for queues. */
    public synchronized long expiredOffset(long withinLimits, boolean skipsGaps) {
        long due = Math.clamp(withinLimits, startOffset(), endOffset());
        if (settings().maxRecords() > 0) {
            // In a log that is compacted by key, the limit is defined in offsets.
            OffsetRanges gaps =
                    skipsGaps && !policy().compactByKey() ? compaction().removed() : OffsetRanges.NONE;
            due = Math.max(due, gaps.countBack(stableOffset(), settings().maxRecords()));
        }
        return Math.min(due, stableOffset()); // readers cannot have seen the records from the stable offset on
    }

    public synchronized boolean dueToBeSealed(long nowMs, Rewinds rewinds) {
        long idleMs = settings().idleSealMs();
        return !sealed && idleMs > 0 && nowMs - rewinds.visible(Math.max(createdMs, lastTimestampMs())) >= idleMs;
    }

    synchronized long firstNeeded() {
        return firstLsn();
    }

    /** Returns the producers, or a copy if they are packed. For the applying thread only. */
    public synchronized Producers producers() {
        return producers != null
                ? producers
                : packedProducers != null ? ProducerCodec.unpack(packedProducers) : new Producers();
    }

    /** Restores the state of the log from an image, after its batches were added. Name and id are already set. */
    public synchronized void restore(
            LogDetails details, Map<String, CursorState> cursors, @Nullable Producers producers) {
        LogInfo info = details.info();
        restore(info.startOffset(), info.endOffset(), info.lastAppendMs());
        sealed = info.sealed();
        alter(details.settings());
        if (details.writerEpoch() != Command.NO_EPOCH) {
            extras().writerEpoch = details.writerEpoch();
        }
        cursors.forEach((name, cursor) -> extras().cursors.put(name, cursor));
        this.producers = producers;
        pack();
    }

    public synchronized void restoreArchived(Extents archived) {
        extras().archived = archived;
        restore(Math.max(localOffset(), archived.endOffset()), endOffset(), lastTimestampMs());
    }

    public synchronized void restorePolicy(LogPolicy policy, Compaction compaction) {
        extras().policy = policy;
        extras().compaction = compaction;
    }

    /** Checks the invariants that need no look at single batches, cursors, producers or jobs. */
    public synchronized void checkBounds(Violations violations, long stateTimeMs) {
        long start = startOffset();
        violations.checkWithin(localOffset(), Math.max(0, start), endOffset(), "the offsets of a log are in order");
        violations.check(
                Math.max(createdMs, lastTimestampMs()) <= stateTimeMs, "no log is ahead of the time of the state");
        violations.check(producers == null || packedProducers == null, "producers are either packed or unpacked");
        if (extras == null) {
            return;
        }
        violations.check(isWithin(extras.compaction.removed(), start, endOffset()), "the gaps of a log lie within it");
        violations.check(
                isWithin(extras.superseded, start, endOffset()), "the superseded values of a log lie within it");
        if (!extras.archived.isEmpty()) {
            violations.checkEqual(
                    extras.archived.endOffset(), localOffset(), "the local part follows the archived part");
            violations.check(!extras.policy.compactByKey(), "a compacted log has no archived records");
        }
        for (JobQueue queue : extras.cursors.queues().values()) {
            queue.checkBounds(violations, start, stableOffset());
        }
    }

    private static boolean isWithin(OffsetRanges ranges, long from, long to) {
        return ranges.size() == 0 || (ranges.from(0) >= from && ranges.to(ranges.size() - 1) <= to);
    }

    /**
     * Checks the invariants that {@link #checkBounds} leaves out.
     *
     * @param unpacks whether to check a decoded copy of packed producers
     */
    public synchronized void checkInvariants(Violations violations, IndexFiles files, boolean unpacks) {
        OffsetRanges gaps = compaction().removed();
        checkBatches(violations, gaps, files);
        if (producers != null || (unpacks && packedProducers != null)) {
            producers().checkInvariants(violations, endOffset());
        }
        if (extras != null) {
            gaps.checkInvariants(violations);
            extras.cursors.checkInvariants(violations, gaps, endOffset());
            if (extras.transactions != null) {
                extras.transactions.checkInvariants(violations, gaps, endOffset());
            }
        }
    }

    @Override
    public String toString() {
        return "log '" + name() + "' with the id " + id;
    }
}
