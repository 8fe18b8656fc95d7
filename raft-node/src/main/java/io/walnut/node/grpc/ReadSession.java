package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.grpc.stub.ServerCallStreamObserver;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.read.CatchUpPace;
import io.walnut.node.read.PageReader;
import io.walnut.protocol.v1.CompactedRange;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.protocol.v1.TailRequest;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One read or tail call. It runs in its own virtual thread, which parks while the client does not read, so it holds no
 * message besides those in the transport. The gRPC callbacks for readiness and cancellation unpark the thread.
 */
final class ReadSession implements AutoCloseable {
    /** Room for a usual entry of a busy log, and small enough to stay in the caches of a processor. */
    private static final long MESSAGE_BYTES = 600 << 10;

    private static final long SHORTEST_BEAT_MS = 500;

    private final NodeLogs logs;
    private final ServerCallStreamObserver<ReadResponse> client;
    private final NodeMetrics metrics;
    private final Quotas quotas;
    /** Whether gRPC has copied a message when it has taken it. Inside one process, the client gets the same object. */
    private final boolean hasSocket;
    /** Release the segments of the current page. */
    private final List<Runnable> borrowed = new ArrayList<>();

    private @Nullable Filter filter;
    private boolean acceptsGaps;
    private final CatchUpPace pace = new CatchUpPace(Runtime.getRuntime().availableProcessors());
    // When the current page was begun.
    private long pageFrom;
    private long pageNanos;
    private long pageApplied;

    private long beatNanos; // 0: the client does not want heartbeats
    private long sentNanos;

    ReadSession(
            NodeLogs logs,
            ServerCallStreamObserver<ReadResponse> client,
            Quotas quotas,
            NodeMetrics metrics,
            boolean hasSocket) {
        this.hasSocket = hasSocket;
        this.quotas = quotas;
        this.logs = logs;
        this.client = client;
        this.metrics = metrics;
    }

    /** Sends the records from an offset up to one of the limits, or up to the end that the log had when the call began. */
    void read(LogInfo atStart, ReadRequest request) throws RequestException {
        filter = Filter.of(request.getFilter());
        acceptsGaps = request.getAcceptsGaps() || filter != null;
        LogInfo log = atStart;
        long recordsLeft = request.getMaxRecords() > 0 ? request.getMaxRecords() : Long.MAX_VALUE;
        long bytesLeft = request.getMaxBytes() > 0 ? request.getMaxBytes() : Long.MAX_VALUE;
        long next = request.getFromOffset();
        boolean last;
        do {
            RecordPage page = page(log, next, recordsLeft, bytesLeft);
            if (page.compacted().size() > 0) {
                // The records that superseded these may be newer than the call. Without them the reader would miss
                // their keys.
                log = current(log);
            }
            recordsLeft -= page.recordsFrom(next);
            bytesLeft -= page.bytes();
            next = page.nextOffset();
            last = next >= log.endOffset() || recordsLeft <= 0 || bytesLeft <= 0;
            if (!send(log, page, last)) {
                return;
            }
        } while (!last);
        client.onCompleted();
    }

    /** The page is empty at the end of the log, and while the client is over its quota: it then learns that the node is there. */
    private RecordPage page(LogInfo log, long from, long maxRecords, long maxBytes) throws RequestException {
        pageFrom = from;
        pageApplied = logs.appliedIndex();
        // Waits first, so that a client that does not read holds no page and no segment.
        if (from >= log.endOffset() || !awaitReady() || !quotas.mayRead()) {
            return RecordPage.empty(from);
        }
        pageNanos = System.nanoTime();
        RecordPage page = logs.read(
                log,
                new PageReader.Query(from, log.endOffset(), maxRecords, Math.min(MESSAGE_BYTES, maxBytes), filter),
                borrowed::add);
        quotas.read(page.bytes());
        if (acceptsGaps || page.compacted().size() == 0) {
            return page;
        }
        long gap = page.compacted().from(0);
        if (gap == from) {
            throw RequestException.trimmed(
                    log.name(), from, page.compacted().to(0), current(log).endOffset());
        }
        return new RecordPage(
                page.runs().stream().filter(run -> run.baseOffset() < gap).toList(), OffsetRanges.NONE, gap);
    }

    /**
     * Sends everything from the offset on, and then each new batch, until the client cancels the call or the log is sealed or
     * deleted. A linearizable tail also ends when it has sent everything and this node's view may be stale. The client then
     * continues at another node.
     */
    void tail(LogInfo log, TailRequest request, TailWaiters waiters) throws RequestException {
        filter = Filter.of(request.getFilter());
        acceptsGaps = request.getAcceptsGaps() || filter != null;
        boolean mayBeStale =
                request.getConsistency() == ReadConsistency.READ_CONSISTENCY_COMMITTED && !request.hasFreshness();
        if (request.getHeartbeatMs() != 0) {
            long wantedMs = Math.max(SHORTEST_BEAT_MS, Integer.toUnsignedLong(request.getHeartbeatMs()));
            beatNanos = TimeUnit.MILLISECONDS.toNanos(wantedMs) - TailWaiters.TICK.toNanos(); // so that none is late
        }
        try (TailWaiters.Waiter waiter = waiters.register(log.id(), !mayBeStale, beatNanos)) {
            follow(log, request.getFromOffset(), mayBeStale, waiters, waiter);
        }
    }

    private void follow(LogInfo log, long from, boolean mayBeStale, TailWaiters waiters, TailWaiters.Waiter waiter)
            throws RequestException {
        long next = from;
        boolean sentEnd = false;
        while (true) {
            waiter.reset();
            LogInfo now = current(log);
            RecordPage page = page(now, next, Long.MAX_VALUE, MESSAGE_BYTES);
            boolean advanced = page.nextOffset() > next;
            if (advanced) {
                next = page.nextOffset();
                now = current(log);
            }
            boolean atEnd = next >= now.endOffset();
            if ((advanced || !sentEnd || now.sealed() || isBeatDue()) && !send(now, page, atEnd)) {
                return;
            }
            if (client.isCancelled()) {
                return;
            }
            sentEnd = atEnd;
            if (atEnd && now.sealed()) {
                client.onCompleted();
                return;
            }
            if (atEnd) {
                Optional<String> stale = mayBeStale ? Optional.empty() : logs.stale();
                if (stale.isPresent() && !hasMore(log, next)) {
                    throw RequestException.of(
                            ErrorCode.ERROR_CODE_UNAVAILABLE,
                            "this node " + stale.get() + ", and may miss new records; tail the log at another node");
                }
                waiter.sentAt(sentNanos);
                // Checked last: the calls above may wait for a lock, which consumes the unpark of a cancellation.
                if (!client.isCancelled()) {
                    waiter.await();
                }
            }
            if (waiters.isClosed()) {
                throw RequestException.of(ErrorCode.ERROR_CODE_UNAVAILABLE, "this node is stopping");
            }
        }
    }

    private boolean isBeatDue() {
        return beatNanos > 0 && System.nanoTime() - sentNanos >= beatNanos;
    }

    private boolean hasMore(LogInfo log, long offset) {
        return logs.find(log.name())
                .map(now -> now.id() != log.id() || now.endOffset() > offset || now.sealed())
                .orElse(true);
    }

    private LogInfo current(LogInfo log) throws RequestException {
        return logs.find(log.name())
                .filter(now -> now.id() == log.id())
                .orElseThrow(() -> RequestException.deleted(log.name()));
    }

    /** Waits until the client is ready, and sends one message. Returns false if the client has cancelled the call. */
    @SuppressWarnings("ThreadPriorityCheck")
    private boolean send(LogInfo log, RecordPage page, boolean atEnd) {
        if (borrowed.isEmpty() && !awaitReady()) {
            return false;
        }
        ReadResponse.Builder message = ReadResponse.newBuilder();
        for (RecordPage.Run run : page.runs()) {
            message.addBatches(StoredBatch.newBuilder()
                    .setBaseOffset(run.baseOffset())
                    .setTimestampMs(run.timestampMs())
                    .setBatch(EncodedBatch.newBuilder()
                            .setRecords(
                                    hasSocket || !run.bytes().isDirect()
                                            ? UnsafeByteOperations.unsafeWrap(run.bytes())
                                            : ByteString.copyFrom(run.bytes().duplicate()))
                            .setCount(run.count())
                            .setCrc32C(run.crc32c())));
        }
        OffsetRanges gaps = page.compacted();
        for (int i = 0; i < gaps.size(); i++) {
            message.addCompacted(
                    CompactedRange.newBuilder().setFromOffset(gaps.from(i)).setToOffset(gaps.to(i)));
        }
        client.onNext(message.setNextOffset(page.nextOffset())
                .setEndOffset(log.endOffset())
                .setAtEnd(atEnd)
                .setSealed(log.sealed())
                .setLogId(log.id())
                .setBeats(beatNanos > 0)
                .build());
        close();
        sentNanos = System.nanoTime();
        metrics.readBytes.inc(page.bytes());
        metrics.readRecords.inc(page.recordsFrom(0));
        // Virtual threads are not preempted, and a fast reader would keep appends from its carrier.
        Thread.yield();
        if (!atEnd) {
            giveWay(log, page);
        }
        return !client.isCancelled();
    }

    private void giveWay(LogInfo log, RecordPage page) {
        long end = logs.find(log.name()).orElse(log).endOffset();
        long nanos = pace.pauseNanos(
                pageFrom, page.nextOffset(), end, sentNanos - pageNanos, logs.appliedIndex() > pageApplied);
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false if the client has cancelled the call. */
    private boolean awaitReady() {
        while (!client.isReady()) {
            if (client.isCancelled()) {
                return false;
            }
            LockSupport.park(this);
        }
        return true;
    }

    @Override
    public void close() {
        borrowed.forEach(Runnable::run);
        borrowed.clear();
    }
}
