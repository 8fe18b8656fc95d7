package io.walnut.node.service.raft;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.keys.HiddenValues;
import io.walnut.node.keys.KeyIndex;
import io.walnut.node.keys.OldCopies;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.keys.WriteOrder;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.DeletedLogs;
import io.walnut.wal.logs.machine.Keys;
import io.walnut.wal.logs.machine.KnownProducers;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.machine.Logs;
import io.walnut.wal.logs.machine.Queues;
import io.walnut.wal.logs.machine.TopicTable;
import io.walnut.wal.logs.machine.Transactions;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/** Reads the named logs from this node's member of the Raft group. */
public final class RaftReplica implements LogReplica, AutoCloseable {
    private final RaftMember raft;
    private final LogView view;
    private final PageReader pages;
    private final String nodeId;
    private final KeyIndex keys;
    private final TopicTrims trims;
    private final OldCopies oldCopies;

    /** Starts to index keys in a directory. */
    public RaftReplica(RaftMember raft, String nodeId, Path keyDirectory) {
        this.raft = raft;
        this.view = raft.logs();
        this.pages = view.pages();
        this.nodeId = nodeId;
        this.keys = new KeyIndex(
                pages, keyDirectory, this::readBarrier, () -> raft.storageFull().isPresent(), raft.environment());
        this.trims = new TopicTrims(pages, hiddenValues(), raft.environment());
        this.oldCopies = new OldCopies(pages, raft.environment());
        view.addListener(keys.listener());
    }

    @Override
    public Environment environment() {
        return raft.environment();
    }

    @Override
    public Optional<LogInfo> find(String name) {
        return view.describe(name);
    }

    @Override
    public Optional<LogInfo> find(long logId) {
        return pages.state().logs().describe(logId);
    }

    @Override
    public Optional<LogDetails> details(String name) {
        return view.details(name);
    }

    @Override
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return view.offsetAt(logId, timestampMs);
    }

    @Override
    public Optional<Long> skipToRecordTime(long logId, long fromOffset, long toOffset, long timeMs) {
        return pages.skipToRecordTime(logId, fromOffset, toOffset, timeMs);
    }

    @Override
    public Optional<Long> highestRecordTime(long logId, long toOffset) {
        return pages.state().batches().highestRecordTime(logId, toOffset);
    }

    @Override
    public List<LogInfo> list(String prefix, String after, int limit) {
        return view.list(prefix, after, limit);
    }

    @Override
    public RecordPage read(LogInfo log, PageReader.Query query, Consumer<Runnable> release) throws ServiceException {
        try {
            return view.pages(release).read(log.id(), query).orElseThrow(() -> gone(log, query.fromOffset()));
        } catch (PageReader.UnreadableException e) {
            throw unreadable(log, query.fromOffset(), e);
        }
    }

    @Override
    public Optional<RecordPage.Run> readDeleted(long logId, long offset) {
        return pages.readDeleted(logId, offset);
    }

    /** A concurrent trim or deletion may have removed the batch. Any other reason is a failure of this node. */
    private ServiceException unreadable(LogInfo log, long offset, PageReader.UnreadableException failure) {
        if (current(log).filter(now -> now.startOffset() <= offset).isEmpty()) {
            return gone(log, offset);
        }
        if (failure.getCause() instanceof ArchiveUnavailableException cause) {
            return ServiceException.archiveUnavailable("offset " + offset + " of log '" + log.name() + "'", cause);
        }
        boolean accepted = failure.getCause() instanceof AcceptedLossException;
        String message = "this node cannot read offset " + offset + (accepted ? ": " : " from its disk: ")
                + failure.getMessage();
        return failure.getCause() instanceof WalCorruptException || accepted
                ? new ServiceException.Damaged(
                        message,
                        offset,
                        failure.endOffset,
                        nodeId,
                        raft.members().size(),
                        accepted)
                : ServiceException.of(Code.NODE_FAILED, message);
    }

    /** Returns the reason why an offset that the log had when the call began is missing now. */
    private ServiceException gone(LogInfo log, long offset) {
        Optional<LogInfo> now = current(log);
        if (now.isEmpty()) {
            return ServiceException.deleted(log.name());
        }
        if (offset < now.get().startOffset()) {
            return ServiceException.trimmed(
                    log.name(), offset, now.get().startOffset(), now.get().endOffset());
        }
        return ServiceException.unavailable(
                "this node installed a snapshot while log '" + log.name() + "' was being read; try again");
    }

    /** Returns the current state of the same log. */
    private Optional<LogInfo> current(LogInfo log) {
        return find(log.name()).filter(found -> found.id() == log.id());
    }

    @Override
    public Optional<KeyWrite> newestWrite(LogInfo log, ByteBuffer key, long deadlineNanos) throws ServiceException {
        try {
            do {
                RecordPage.Run newest =
                        keys.newest(log.id(), key, true, deadlineNanos).orElse(null);
                if (newest == null) {
                    return Optional.empty();
                }
                BatchView record = new BatchView().over(newest.bytes().duplicate());
                boolean isValue = record.next() && !record.deletes();
                Optional<WriteOrder> order = WriteOrder.of(pages, log.id(), newest.baseOffset(), isValue);
                if (order.isPresent()) { // empty if the record has just been removed
                    return Optional.of(new KeyWrite(newest, isValue && !isExpired(newest, record), order.get()));
                }
            } while (environment().nanoTime() - deadlineNanos < 0);
            throw new TimeoutException("its records keep being removed");
        } catch (IOException | MalformedRecordException e) {
            throw keysUnreadable(log, e);
        } catch (TimeoutException e) {
            throw stillIndexing(log, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.askAnotherNode(nodeId, "is stopping");
        }
    }

    @Override
    public long[] newestOffsets(LogInfo log, List<KeyHash> hashes, long deadlineNanos) throws ServiceException {
        return fromKeys(log, () -> keys.newestOffsets(log.id(), hashes, deadlineNanos));
    }

    @Override
    public List<Long> keyOffsets(LogInfo log, KeyIndex.Search search, long deadlineNanos) throws ServiceException {
        return fromKeys(log, () -> keys.offsets(log.id(), search, deadlineNanos));
    }

    @Override
    public Optional<OffsetRanges> oldCopies(LogInfo log, long generation, long cleanOffset, long deadlineNanos)
            throws ServiceException {
        return fromKeys(log, () -> oldCopies.find(log.id(), generation, cleanOffset, deadlineNanos));
    }

    private interface KeyLookup<T> {
        T run() throws IOException, TimeoutException, InterruptedException;
    }

    private <T> T fromKeys(LogInfo log, KeyLookup<T> lookup) throws ServiceException {
        try {
            return lookup.run();
        } catch (IOException e) {
            throw keysUnreadable(log, e);
        } catch (TimeoutException e) {
            throw stillIndexing(log, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.askAnotherNode(nodeId, "is stopping");
        }
    }

    @Override
    public Optional<BatchLocation> firstStored(LogInfo log, long offset) throws ServiceException {
        try {
            return pages.firstStored(log.id(), offset);
        } catch (IOException e) {
            throw keysUnreadable(log, e);
        }
    }

    private ServiceException stillIndexing(LogInfo log, TimeoutException progress) {
        if (progress.getCause() instanceof PageReader.UnreadableException failure
                && failure.getCause() instanceof ArchiveUnavailableException cause) {
            return ServiceException.archiveUnavailable(
                    "a record that the index of the keys of log '" + log.name() + "' needs", cause);
        }
        return ServiceException.unavailable("node " + nodeId + " is still indexing the keys of log '" + log.name()
                + "': " + progress.getMessage() + "; try again later");
    }

    private boolean isExpired(RecordPage.Run run, BatchView record) throws ServiceException {
        return record.timeToLiveMs() != BatchWriter.FOR_EVER
                && record.isExpired(
                        run.timestampMs(),
                        raft.expiryTimeMs()
                                .orElseThrow(() -> ServiceException.askAnotherNode(
                                        nodeId, "has not heard the clocks of a majority")));
    }

    @Override
    public boolean hasRecordFrom(LogInfo log, long offset, ByteBuffer key, long deadlineNanos) throws ServiceException {
        try {
            return keys.hasRecordFrom(log, offset, key, deadlineNanos);
        } catch (LogDeletedException e) {
            throw ServiceException.unavailable("log '" + log.name() + "' was deleted during the search; try again");
        } catch (IOException e) {
            throw keysUnreadable(log, e);
        } catch (TimeoutException e) {
            throw ServiceException.of(
                    Code.OVERLOADED,
                    "log '" + log.name() + "' has an open Kafka transaction, and " + e.getMessage()
                            + "; try again when it has ended");
        }
    }

    private ServiceException keysUnreadable(LogInfo log, Exception failure) {
        if ((failure instanceof PageReader.UnreadableException ? failure.getCause() : failure)
                instanceof ArchiveUnavailableException cause) {
            return ServiceException.archiveUnavailable("a record of the key in log '" + log.name() + "'", cause);
        }
        return ServiceException.of(
                Code.NODE_FAILED,
                "node " + nodeId + " cannot read the keys of log '" + log.name() + "': " + failure.getMessage());
    }

    @Override
    public Map<String, CursorState> cursors(String name) {
        return view.cursors(name);
    }

    @Override
    public Extents archived(long logId) {
        return pages.state().archive().extents(logId);
    }

    @Override
    public Logs logs() {
        return pages.state().logs();
    }

    @Override
    public Keys keys() {
        return pages.state().keys();
    }

    @Override
    public KnownProducers producers() {
        return pages.state().producers();
    }

    @Override
    public Transactions transactions() {
        return pages.state().transactions();
    }

    @Override
    public Backlogs backlogs() {
        return pages.state().backlogs();
    }

    @Override
    public Queues queues() {
        return pages.state().queues();
    }

    @Override
    public TopicTable topics() {
        return pages.state().topics();
    }

    @Override
    public TopicTrims trims() {
        return trims;
    }

    @Override
    public DeletedLogs deletedLogs() {
        return pages.state().deletedLogs();
    }

    public HiddenValues hiddenValues() {
        return new HiddenValues(pages, keys, raft.environment());
    }

    @Override
    public long compactedRecords(long logId) {
        return compaction(logId).removed().offsets();
    }

    @Override
    public Compaction compaction(long logId) {
        return pages.state()
                .batches()
                .span(logId, 0, 0)
                .map(Batches.Span::compaction)
                .orElse(Compaction.NONE);
    }

    @Override
    public long recordsFrom(LogInfo log, long offset) {
        return pages.state()
                .batches()
                .span(log.id(), 0, 0)
                .map(now -> {
                    long from =
                            Math.min(log.endOffset(), Math.max(offset, now.log().startOffset()));
                    OffsetRanges removed = now.compaction().removed().within(from, log.endOffset());
                    return log.endOffset() - from - removed.offsets();
                })
                .orElse(0L);
    }

    @Override
    public long stableOffset(LogInfo log) {
        return Math.min(
                log.endOffset(),
                pages.state().transactions().stableOffset(log.id()).orElse(Long.MAX_VALUE));
    }

    @Override
    public AccessTable access() {
        return pages.state().access();
    }

    @Override
    public String historyId() {
        return raft.history();
    }

    @Override
    public boolean supports(int feature) {
        return view.supports(feature);
    }

    @Override
    public int stateVersion() {
        return view.version();
    }

    @Override
    public long appliedIndex() {
        return raft.appliedIndex();
    }

    @Override
    public Optional<String> stale() {
        return raft.stale();
    }

    @Override
    public CompletableFuture<?> readBarrier() {
        // A node that has lost its group fails at once, because the barrier would not complete before the client's
        // timeout.
        return raft.stale()
                .<CompletableFuture<?>>map(
                        why -> CompletableFuture.failedFuture(ServiceException.askAnotherNode(nodeId, why)))
                .orElseGet(raft::readBarrier);
    }

    @Override
    public void addListener(LogStateMachine.Listener listener) {
        view.addListener(listener);
    }

    @Override
    public void removeListener(LogStateMachine.Listener listener) {
        view.removeListener(listener);
    }

    @Override
    public void close() {
        view.removeListener(keys.listener());
        keys.close();
    }
}
