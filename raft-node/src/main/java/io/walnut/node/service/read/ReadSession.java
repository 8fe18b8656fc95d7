package io.walnut.node.service.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.TailWaiters;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One read or tail. It runs in the caller's thread, which parks while the client does not read, so it holds no page besides those in
 * the transport.
 */
final class ReadSession implements AutoCloseable {
    /** Large enough for a usual entry of a busy log, and small enough to stay in the caches of a processor. */
    private static final long PAGE_BYTES = 600 << 10;

    private static final long SHORTEST_HEARTBEAT_MS = 500;

    /** Clients leave a node that is silent, some of them after 200 ms. */
    private static final Duration PATIENCE = Duration.ofMillis(75);

    private final Environment environment;
    private final LogReplica replica;
    private final MeteredReader reader;
    private final CallContext call;
    private final ReadSpec spec;
    private final ReadSink sink;
    private final @Nullable KeySkips skips;

    /** Release the segments of the current page. */
    private final List<Runnable> borrowed = new ArrayList<>();

    private long heartbeatNanos; // 0: the client does not want heartbeats
    private long sentNanos;

    ReadSession(
            LogReplica replica,
            MeteredReader reader,
            CallContext call,
            ReadSpec spec,
            ReadSink sink,
            Environment environment) {
        this.environment = environment;

        this.replica = replica;
        this.reader = reader;
        this.call = call;
        this.spec = spec;
        this.sink = sink;
        ByteBuffer key = spec.filter() == null ? null : spec.filter().key();
        this.skips = key == null ? null : new KeySkips(replica, key);
    }

    void read(LogInfo atStart, long toOffset, long maxRecords, long maxBytes) throws ServiceException {
        LogInfo log = upTo(stablePart(atStart), toOffset);
        boolean compactedAtStart = isOrWasCompacted(log);
        long recordsLeft = maxRecords;
        long bytesLeft = maxBytes;
        long next = spec.fromOffset();
        boolean last;
        do {
            RecordPage page = page(log, next, recordsLeft, bytesLeft);
            if (page.compacted().size() > 0 && (compactedAtStart || isOrWasCompacted(log))) {
                // The records that superseded these may be newer than the call. Without them the reader would miss
                // their keys.
                log = upTo(current(log), toOffset);
            }
            recordsLeft -= page.recordsFrom(next);
            bytesLeft -= page.bytes();
            next = page.nextOffset();
            last = next >= log.endOffset() || recordsLeft <= 0 || bytesLeft <= 0;
            if (!send(log, page, last)) {
                return;
            }
        } while (!last);
    }

    /** In other logs, all gaps come from aborts, and no newer record replaces theirs. */
    private boolean isOrWasCompacted(LogInfo log) {
        return replica.logs().policy(log.id()).compactByKey()
                || replica.compaction(log.id()).cleanOffset() > 0;
    }

    /**
     * The page is empty at the end of the log. It is also empty while a rate is exceeded, or the archive or a search is slow, which shows the
     * client that the node is alive.
     */
    private RecordPage page(LogInfo log, long from, long maxRecords, long maxBytes) throws ServiceException {
        // Waits first, so that a client that does not read holds no page and no segment.
        if (from >= log.endOffset() || !awaitReady()) {
            return RecordPage.empty(from);
        }
        OptionalLong skipped = skips == null ? OptionalLong.empty() : skips.next(log, from);
        long first = skipped.orElse(from);
        if (first >= log.endOffset()) {
            return RecordPage.empty(log.endOffset());
        }
        SupersededValues superseded = spec.scope() == ReadSpec.Scope.LOG ? null : SupersededValues.of(replica, log);
        RecordPage page = reader.read(
                log,
                new PageReader.Query(
                        first,
                        skipped.isPresent() ? first + 1 : log.endOffset(),
                        maxRecords,
                        Math.min(PAGE_BYTES, maxBytes),
                        spec.filter(),
                        false,
                        PATIENCE),
                borrowed::add);
        if (page == null) {
            close();
            return RecordPage.empty(from);
        }
        if (superseded != null) {
            RecordPage marked =
                    superseded.in(page, PATIENCE).map(page::withSuperseded).orElse(RecordPage.empty(from));
            return spec.scope() == ReadSpec.Scope.TOPIC ? marked.dropSuperseded() : marked;
        }
        if (spec.acceptsGaps() || spec.filter() != null || page.compacted().size() == 0) {
            return page;
        }
        long gap = page.compacted().from(0);
        if (gap == from) {
            throw ServiceException.trimmed(
                    log.name(), from, page.compacted().to(0), current(log).endOffset());
        }
        return new RecordPage(
                page.runs().stream().filter(run -> run.baseOffset() < gap).toList(), OffsetRanges.NONE, gap);
    }

    void tail(LogInfo log, long heartbeatMs, TailWaiters waiters) throws ServiceException {
        boolean mayBeStale = spec.consistency() != Consistency.LINEARIZABLE && spec.freshness() == null;
        if (heartbeatMs != 0) {
            // One tick early, so that no heartbeat is late.
            heartbeatNanos = TimeUnit.MILLISECONDS.toNanos(Math.max(SHORTEST_HEARTBEAT_MS, heartbeatMs))
                    - TailWaiters.TICK.toNanos();
        }
        try (TailWaiters.Waiter waiter = waiters.register(log.id(), !mayBeStale, heartbeatNanos)) {
            follow(log, mayBeStale, waiters, waiter);
        }
    }

    private void follow(LogInfo log, boolean mayBeStale, TailWaiters waiters, TailWaiters.Waiter waiter)
            throws ServiceException {
        long next = spec.fromOffset();
        boolean sentEnd = false;
        while (true) {
            waiter.reset();
            LogInfo now = current(log);
            RecordPage page = page(now, next, Long.MAX_VALUE, PAGE_BYTES);
            boolean advanced = page.nextOffset() > next;
            if (advanced) {
                next = page.nextOffset();
                now = current(log);
            }
            boolean atEnd = next >= now.endOffset();
            if ((advanced || !sentEnd || now.sealed() || isHeartbeatDue()) && !send(now, page, atEnd)) {
                return;
            }
            if (sink.isCancelled()) {
                return;
            }
            sentEnd = atEnd;
            if (atEnd && now.sealed()) {
                return;
            }
            if (atEnd) {
                Optional<String> stale = mayBeStale ? Optional.empty() : replica.stale();
                if (stale.isPresent() && !hasMore(log, next)) {
                    throw ServiceException.unavailable(
                            "this node " + stale.get() + ", and may miss new records; tail the log at another node");
                }
                waiter.sentAt(sentNanos);
                // Checked last: the calls above may wait for a lock, which consumes the unpark of a cancellation.
                if (!sink.isCancelled()) {
                    failIfInterrupted();
                    waiter.await();
                }
            }
            if (waiters.isClosed()) {
                throw ServiceException.unavailable("this node is stopping");
            }
        }
    }

    private boolean isHeartbeatDue() {
        return heartbeatNanos > 0 && environment.nanoTime() - sentNanos >= heartbeatNanos;
    }

    private boolean hasMore(LogInfo log, long offset) {
        return replica.find(log.name())
                .map(this::stablePart)
                .map(now -> now.id() != log.id() || now.endOffset() > offset || now.sealed())
                .orElse(true);
    }

    private LogInfo current(LogInfo log) throws ServiceException {
        return replica.find(log.name())
                .filter(now -> now.id() == log.id())
                .map(this::stablePart)
                .orElseThrow(() -> ServiceException.deleted(log.name()));
    }

    /** For a reader, a log ends at its stable offset, and is not sealed while a transaction may still add to that part. */
    private LogInfo stablePart(LogInfo log) {
        return upTo(log, Math.max(replica.stableOffset(log), spec.fromOffset()));
    }

    private static LogInfo upTo(LogInfo log, long end) {
        return end >= log.endOffset()
                ? log
                : new LogInfo(log.id(), log.name(), log.startOffset(), end, false, log.createdMs(), log.lastAppendMs());
    }

    /** Waits until the client is ready, and sends one page. Returns false if the client has cancelled the call. */
    @SuppressWarnings("ThreadPriorityCheck")
    private boolean send(LogInfo log, RecordPage page, boolean atEnd) throws ServiceException {
        if (borrowed.isEmpty() && !awaitReady()) {
            return false;
        }
        call.authorize(ServiceOperation.READ, spec.log()); // for each page, so that a revocation reaches open tails
        sink.send(log, page, atEnd);
        close();
        sentNanos = environment.nanoTime();
        reader.delivered(log, page);
        // Virtual threads are not preempted, and a fast reader would keep appends from its carrier.
        Thread.yield();
        return !sink.isCancelled();
    }

    /** Returns false if the client has cancelled the call. */
    private boolean awaitReady() throws ServiceException {
        while (!sink.isReady()) {
            if (sink.isCancelled()) {
                return false;
            }
            failIfInterrupted();
            LockSupport.park(this);
        }
        return true;
    }

    /** An interrupted thread does not park, so a wait would become a busy loop. */
    private static void failIfInterrupted() throws ServiceException {
        if (Thread.currentThread().isInterrupted()) {
            throw ServiceException.unavailable("this node is stopping");
        }
    }

    /** Releases the segments of the current page. */
    @Override
    public void close() {
        borrowed.forEach(Runnable::run);
        borrowed.clear();
    }
}
