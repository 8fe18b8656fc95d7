package io.walnut.node.service.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.read.ReadOperations.TimedOffset;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** One search for a record by its own time. It reads only where the index cannot rule out a match. For one thread. */
final class RecordTimeScan {
    private static final long PAGE_BYTES = 256 << 10;

    /** Also limits the read-ahead in the archive. */
    private static final long PAGE_RECORDS = 1024;

    private static final Duration TIMEOUT = Duration.ofSeconds(25);

    private final Environment environment;
    private final LogReplica replica;
    private final LogInfo log;
    private final long toOffset;
    private final long deadlineNanos;
    private final BatchView record = new BatchView();

    private @Nullable TimedOffset best;

    RecordTimeScan(LogReplica replica, CallContext call, LogInfo log, long toOffset, Environment environment) {
        this.environment = environment;

        this.replica = replica;
        this.log = log;
        this.toOffset = toOffset;
        this.deadlineNanos = environment.nanoTime() + Math.min(TIMEOUT.toNanos(), call.remainingNanos());
    }

    /** Returns the first record whose time is at least {@code timeMs}. */
    Optional<TimedOffset> first(long timeMs) throws ServiceException {
        scan(timeMs, timeMs);
        return Optional.ofNullable(best).filter(found -> found.timeMs() >= timeMs);
    }

    /** Returns the first record with the highest time. */
    Optional<TimedOffset> highest() throws ServiceException {
        long indexedMs = LogLookup.fromIndex(log.name(), () -> replica.highestRecordTime(log.id(), toOffset));
        scan(indexedMs, Long.MAX_VALUE);
        long foundMs = best == null ? Long.MIN_VALUE : best.timeMs();
        if (foundMs < indexedMs) { // that record was removed, so a skipped batch may have the answer
            best = null;
            scan(foundMs, Long.MAX_VALUE);
        }
        return Optional.ofNullable(best);
    }

    /** Looks for the highest time in the batches that may reach {@code leastMs}, and stops at a record that reaches {@code enoughMs}. */
    private void scan(long leastMs, long enoughMs) throws ServiceException {
        long next = log.startOffset();
        while (next < toOffset && (best == null || best.timeMs() < enoughMs)) {
            if (environment.nanoTime() - deadlineNanos > 0) {
                throw ServiceException.unavailable(
                        "the search by record time in log '" + log.name() + "' reached only offset " + next + " of "
                                + toOffset + " before its deadline; search by append time instead, with 'walnut find'");
            }
            next = skip(next, best == null ? leastMs : Math.max(leastMs, best.timeMs() + 1));
            if (next < toOffset) {
                next = readPage(next, enoughMs);
            }
        }
    }

    private long skip(long from, long timeMs) throws ServiceException {
        return LogLookup.fromIndex(log.name(), () -> replica.skipToRecordTime(log.id(), from, toOffset, timeMs));
    }

    /** Returns the offset at which to continue. */
    @SuppressWarnings("ThreadPriorityCheck")
    private long readPage(long from, long enoughMs) throws ServiceException {
        List<Runnable> borrowed = new ArrayList<>();
        try {
            RecordPage page = replica.read(
                    log, new PageReader.Query(from, toOffset, PAGE_RECORDS, PAGE_BYTES, null), borrowed::add);
            page.runs().forEach(run -> examine(run, from, enoughMs));
            return page.nextOffset();
        } catch (ServiceException.OutOfRange trimmed) {
            best = null; // it was before this page, so it is gone, too
            return trimmed.startOffset;
        } finally {
            borrowed.forEach(Runnable::run);
            Thread.yield(); // virtual threads are not preempted
        }
    }

    private void examine(RecordPage.Run run, long from, long enoughMs) {
        record.over(run.bytes());
        try {
            for (long offset = run.baseOffset(); offset < toOffset && record.next(); offset++) {
                long timeMs = record.timeMs(run.timestampMs());
                if (offset >= from && (best == null || (timeMs > best.timeMs() && best.timeMs() < enoughMs))) {
                    best = new TimedOffset(offset, timeMs);
                }
            }
        } catch (MalformedRecordException e) {
            // Valid Protobuf that the record codec does not know. The rest of the batch is left out.
        }
    }
}
