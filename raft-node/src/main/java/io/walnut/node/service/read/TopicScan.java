package io.walnut.node.service.read;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.LogWatch;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the partitions of a topic in turn, including those that are added meanwhile. It also reads a single log. The records of each
 * partition keep their order, and the scan passes one of the topic's {@link Boundaries} only when it has reached it in all partitions. For
 * one thread.
 *
 * <pre>
 *  while (scan.await(timeout, cancelled)) {
 *      scan.read(maxRecords, maxBytes, sink);   // the sink calls advance
 *  }
 * </pre>
 */
public final class TopicScan implements AutoCloseable {

    private final LogReplica replica;
    private final ReadOperations reads;
    private final CallContext call;
    private final LogSeries series;
    private final List<LogOffset> offsets;
    private final @Nullable ReadFilter filter;
    private final boolean leavesStaleNode;
    private final NodeMetrics metrics;
    private @Nullable LogWatch watch;
    private boolean counted;

    /** The partition that {@link #chooseNext} has chosen. */
    private int current;

    /** Up to where the current partition may be read. */
    private long currentLimit = Long.MAX_VALUE;

    TopicScan(
            LogReplica replica,
            ReadOperations reads,
            NodeMetrics metrics,
            CallContext call,
            LogSeries series,
            List<LogOffset> from,
            @Nullable ReadFilter filter,
            Consistency consistency)
            throws ServiceException {
        this.replica = replica;
        this.reads = reads;
        this.metrics = metrics;
        this.call = call;
        this.series = series;
        this.offsets = new ArrayList<>(from);
        this.filter = filter;
        this.leavesStaleNode = consistency == Consistency.LINEARIZABLE;
        // Vary the first partition from request to request, so that a reader of small pages does not starve the last
        // partitions.
        this.current = Math.floorMod((position().hashCode() * 0x9e3779b97f4a7c15L) >>> 32, from.size());
        checkSize();
    }

    private void checkSize() throws ServiceException {
        if (offsets.size() > TopicPosition.MAX_PARTITIONS) {
            throw ServiceException.refused("topic '" + series.name() + "' has more than " + TopicPosition.MAX_PARTITIONS
                    + " partitions, too many for one reader; name a partition, such as '" + series.logName(0) + "'");
        }
    }

    public TopicPosition position() {
        return TopicPosition.of(offsets);
    }

    /** Returns the log that {@link #chooseNext} has chosen, and the offset of its next record. */
    public LogOffset current() {
        return offsets.get(current);
    }

    /** Notes that the reader has everything before this offset of the current log. */
    public void advance(long nextOffset) {
        offsets.set(
                current,
                new LogOffset(current().log(), Math.max(nextOffset, current().offset())));
    }

    /** Returns whether all logs were sealed and read to their ends when the scan last looked at them. */
    public boolean hasEnded() {
        return offsets.stream()
                .allMatch(each ->
                        each.log().sealed() && each.offset() >= each.log().endOffset());
    }

    public boolean isTopic() {
        return series.count() > 0;
    }

    /** Returns the offset at which readers of the current log stop. */
    public long readableEnd() {
        return readableEnd(current());
    }

    private long readableEnd(LogOffset at) {
        return Math.max(
                at.offset(), replica.stableOffset(replica.find(at.log().id()).orElse(at.log())));
    }

    /** Returns whether no record can be read now. An open transaction before a boundary holds back all that follows the boundary. */
    public boolean isAtEnd() {
        long first = firstBoundary();
        return offsets.stream()
                .allMatch(each ->
                        each.offset() == readableEnd(each) || nextBoundary(each).number() > first);
    }

    private Boundaries.Boundary nextBoundary(LogOffset at) {
        return replica.logs().boundaries(at.log().id()).after(at.offset());
    }

    /** Returns the number of the first boundary that the scan has not reached in all partitions. */
    private long firstBoundary() {
        return offsets.stream()
                .mapToLong(each -> nextBoundary(each).number())
                .min()
                .orElseThrow();
    }

    /** Counts this scan among the node's open tails until it is closed. */
    public void countAsTail() throws ServiceException {
        call.reserveForWaiting(offsets.size());
        counted = true;
        metrics.tails.increment();
    }

    /**
     * Like {@link #chooseNext}, but waits until the timeout, unless the scan {@link #hasEnded}.
     *
     * @param cancelled checked whenever the thread is unparked
     */
    public boolean await(Duration timeout, BooleanSupplier cancelled) throws ServiceException {
        long deadlineNanos = replica.environment().nanoTime() + timeout.toNanos();
        while (!chooseNext()) {
            long leftNanos = deadlineNanos - replica.environment().nanoTime();
            call.authorize(ServiceOperation.READ, series.logName(0)); // so that a revocation also ends an idle tail
            if (leftNanos <= 0 || hasEnded()) {
                return false;
            }
            Optional<String> stale = leavesStaleNode ? replica.stale() : Optional.empty();
            if (stale.isPresent()) {
                throw ServiceException.unavailable(
                        "this node " + stale.get() + ", and may miss new records; continue at another node");
            }
            if (watch == null) {
                call.reserveForWaiting(offsets.size());
                watch = reads.watch(offsets.stream().map(LogOffset::log).toList());
            } else if (cancelled.getAsBoolean()) { // checked last, because a wait for a lock consumes an unpark
                return false;
            } else {
                boolean _ = watch.awaitChange(Duration.ofNanos(leftNanos));
            }
        }
        return true;
    }

    /** Makes the next log with unread records the current one. Returns false if there is none. */
    public boolean chooseNext() throws ServiceException {
        boolean _ = addNewPartitions();
        long first = Boundaries.Boundary.FUTURE.number();
        for (int step = 1; step <= offsets.size(); step++) {
            int number = (current + step) % offsets.size();
            LogOffset known = offsets.get(number);
            LogInfo log = replica.find(known.log().id())
                    .filter(now -> now.name().equals(known.log().name())) // it may be back under another name
                    .orElseThrow(() -> ServiceException.deleted(known.log().name()));
            offsets.set(number, new LogOffset(log, known.offset()));
            if (known.offset() >= replica.stableOffset(log)) {
                continue;
            }
            // Looked up after the log's end, so that every boundary and partition that is older than its records is
            // seen.
            Boundaries own = replica.logs().boundaries(log.id());
            Boundaries.Boundary next = own.after(known.offset());
            if (isTopic() && own.last() > 0 && next.number() <= first) {
                if (addNewPartitions()) {
                    return chooseNext();
                }
                first = firstBoundary();
            }
            if (next.number() <= first) {
                current = number;
                currentLimit = isTopic() ? Math.min(next.endOffset(), log.endOffset()) : Long.MAX_VALUE;
                return true;
            }
        }
        return false;
    }

    /** Returns whether there was one. */
    private boolean addNewPartitions() throws ServiceException {
        int before = offsets.size();
        while (isTopic()) {
            Optional<LogInfo> added = replica.find(series.logName(offsets.size()));
            if (added.isEmpty()) {
                break;
            }
            offsets.add(new LogOffset(added.get(), 0));
            checkSize();
            stopWatching();
        }
        return offsets.size() > before;
    }

    /** Sends records of the current log to a sink, which calls {@link #advance}. */
    public void read(long maxRecords, long maxBytes, ReadSink sink) throws ServiceException {
        LogInfo log = current().log();
        ReadFilter wanted = isTopic() && reads.lastBoundary(log.id()) > 0 ? ReadFilter.forWholeTopic(filter) : filter;
        reads.read(
                call,
                log,
                new ReadSpec(
                        log.name(),
                        log.id(),
                        current().offset(),
                        Consistency.LOCAL,
                        null,
                        wanted,
                        true,
                        isTopic() ? ReadSpec.Scope.TOPIC : ReadSpec.Scope.LOG),
                currentLimit,
                maxRecords,
                maxBytes,
                sink);
    }

    @Override
    public void close() {
        stopWatching();
        if (counted) {
            counted = false;
            metrics.tails.decrement();
        }
    }

    private void stopWatching() {
        if (watch != null) {
            watch.close();
            watch = null;
        }
    }
}
