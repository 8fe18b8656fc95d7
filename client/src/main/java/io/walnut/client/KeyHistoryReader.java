package io.walnut.client;

import io.walnut.protocol.v1.HistoryRecord;
import io.walnut.protocol.v1.ReadHistoryRequest;
import io.walnut.protocol.v1.ReadHistoryResponse;
import io.walnut.protocol.v1.TopicServiceGrpc;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads the {@linkplain KeyHistory history of a key} page by page. Iterating ends at the newest record, and {@link #poll} then waits for
 * further ones. Holds no resources. For one thread.
 *
 * <p>The methods throw {@link WalnutException.OffsetTrimmed} if retention may have removed records that the reader has not reached.
 */
public final class KeyHistoryReader implements Iterable<TopicRecord> {
    /** A reader that goes backwards usually wants few records, so its pages begin small. */
    private static final int FIRST_BACKWARD_PAGE = 32;

    private static final int LARGEST_PAGE = 4096;

    private final ClusterAccess cluster;
    private final ReadHistoryRequest.Builder request;
    private final Deque<TopicRecord> received = new ArrayDeque<>();
    private boolean atEnd;
    private boolean finished;
    private String version = "";

    KeyHistoryReader(ClusterAccess cluster, ReadHistoryRequest.Builder request) {
        this.cluster = cluster;
        this.request = request.setMaxRecords(request.getNewestFirst() ? FIRST_BACKWARD_PAGE : LARGEST_PAGE);
    }

    /** Returns the next record, or null at the end that the history had when the last page was read. */
    public @Nullable TopicRecord next() {
        return hasNext() ? received.remove() : null;
    }

    /** Returns the next record, or null after the timeout or if the reader {@link #isFinished}. */
    public @Nullable TopicRecord poll(Duration timeout) {
        Deadline end = Deadline.in(timeout, cluster.clock());
        for (boolean first = true;
                received.isEmpty() && !finished && (first || !atEnd || !end.passed());
                first = false) {
            long leftMs = end.passed() ? 0 : 1 + TimeUnit.NANOSECONDS.toMillis(end.remainingNanos());
            fetch(request.getNewestFirst() ? 0 : Math.min(leftMs, JobQueue.LONGEST_POLL.toMillis()));
        }
        return received.poll();
    }

    /**
     * Returns the key's version for {@link AppendCondition#keyUnchanged(String...)}. Empty unless this reader has returned the newest record
     * that it knows of, or has found that there is none.
     */
    public String version() {
        return request.getNewestFirst() || received.isEmpty() ? version : "";
    }

    /** Returns whether no record can follow, because the log is sealed or the reader has gone back to the oldest one. */
    public boolean isFinished() {
        return finished && received.isEmpty();
    }

    /** Returns an iterator that takes the records from this reader. */
    @Override
    public Iterator<TopicRecord> iterator() {
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return KeyHistoryReader.this.hasNext();
            }

            @Override
            public TopicRecord next() {
                if (!hasNext()) {
                    throw new NoSuchElementException();
                }
                return received.remove();
            }
        };
    }

    private boolean hasNext() {
        while (received.isEmpty() && !atEnd) {
            fetch(0);
        }
        return !received.isEmpty();
    }

    private void fetch(long waitMs) {
        Duration wait = Duration.ofMillis(waitMs);
        ReadHistoryResponse page = new RetryingCaller(
                        cluster.withAttemptTimeout(cluster.attemptTimeout().plus(wait)))
                .call(
                        TopicServiceGrpc.getReadHistoryMethod(),
                        request.setWaitMs((int) waitMs).build(),
                        Deadline.in(cluster.deadline().plus(wait), cluster.clock()));
        int newest = request.getNewestFirst() ? 0 : page.getRecordsCount() - 1;
        for (int number = 0; number < page.getRecordsCount(); number++) {
            HistoryRecord found = page.getRecords(number);
            received.add(new TopicRecord(
                    found.getLog(),
                    BatchCodec.decode(found.getLog(), found.getRecord()).get(0),
                    number == newest ? page.getKeyVersion() : ""));
        }
        if (!request.getNewestFirst() || version.isEmpty()) {
            version = page.getKeyVersion();
        }
        request.setPosition(page.getPosition()).setMaxRecords(Math.min(LARGEST_PAGE, 4 * request.getMaxRecords()));
        atEnd = page.getAtEnd();
        finished = atEnd && (page.getSealed() || request.getNewestFirst());
    }
}
