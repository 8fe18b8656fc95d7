package io.walnut.client;

import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.TailRequest;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the records of a {@link LogReader} from a node, and continues at another node when one fails or sends damaged bytes. If
 * the reader is pinned to a node, the fetcher only ever asks that one. Otherwise the {@link ReadBalancer} chooses the node if it can,
 * and the {@link Router} if not.
 *
 * <p>Used by the thread that iterates over the reader, except for {@link #endOffset}, {@link #close} and {@link #clientClosed}.
 */
final class RecordFetcher {
    private static final int MAX_DAMAGED_IN_A_ROW = 3;

    /** How long a read waits for the first answer of a member that was chosen only to spread the load. */
    private static final Duration FIRST_PAGE_TIMEOUT = Duration.ofMillis(200);

    private final String log;
    private final ClusterAccess cluster;
    private final ClientClock clock;
    private final boolean tail;
    private final @Nullable String pinned;
    private final ReadOptions options;
    private final ReceivedRecords received;

    /** False if the reader is pinned, or content with less. Becomes true if a node does not know {@link Freshness}. */
    private boolean linearizable;

    private final DamagedReplicas damage = new DamagedReplicas();

    /** True once there is nothing more to ask for: the log being tailed is sealed, or a node has completed the read. */
    private boolean ended;

    /** The id of the log that the first answer came from; 0 before that. */
    private long logId;

    /** The node of the current stream, or of the next one unless {@code retryUntil} is set. */
    private String endpoint = "";

    /** Null until {@link #fetch} opens a stream, and again after each failure. */
    private volatile @Nullable MessageStream<?, ReadResponse> stream;

    /** The heartbeats of the current stream, if that is a tail. */
    private volatile TailHeartbeats.@Nullable Tail heartbeat;

    /** Whether the balancer has chosen {@code endpoint}. */
    private boolean balanced;

    /** Whether the balancer has chosen another node than the router would have, so that a failure says nothing about the cluster. */
    private boolean diverted;

    /** True once the current stream has delivered a message. */
    private boolean heard;

    /** When the current stream was opened, or its last event was taken. */
    private long heardNanos;

    /** Whether the node of the current stream sends heartbeats. Older ones do not. */
    private boolean beats;

    /** For how long this reader has waited for the next heartbeat. The time between its calls does not count. */
    private long waitedNanos;

    /** When the reader fails unless it has received a good message by then; null while there is no failure. */
    private @Nullable Deadline retryUntil;

    private final NodeFailures failures;
    private final RetrySchedule retries;

    /** Batches with a wrong checksum in a row, on whatever nodes. */
    private int damaged;

    /** The highest number of a topic's last boundary that a message has had. */
    private long lastBoundary;

    private String lastSender = "";

    private volatile long endOffset = -1;
    private volatile boolean closed;
    private volatile boolean clientClosed;

    RecordFetcher(String log, ReadOptions options, boolean tail, ClusterAccess cluster) {
        this.log = log;
        this.cluster = cluster;
        this.clock = cluster.clock();
        this.tail = tail;
        this.pinned = options.endpoint().orElse(null);
        this.options = options;
        this.received = new ReceivedRecords(log, options, tail);
        this.linearizable = pinned == null && !wantsFreshness();
        this.failures = new NodeFailures(new WaitNotice(cluster));
        this.retries = new RetrySchedule(cluster);
    }

    /** Returns the next record that has been fetched, or null if there is none at hand. */
    @Nullable
    StoredRecord poll() {
        return received.poll();
    }

    /** Returns the offset to fetch next. */
    long nextOffset() {
        return received.next();
    }

    /** Returns whether no record is at hand and none will follow. */
    boolean isAtEnd() {
        return closed || (received.isEmpty() && (ended || received.isComplete()));
    }

    /** Returns the end of the log according to the last message, or -1 before the first one. */
    long endOffset() {
        return endOffset;
    }

    /** Returns the id of the log, or 0 before the first message. */
    long logId() {
        return logId;
    }

    long lastBoundary() {
        return lastBoundary;
    }

    /** Returns the node that has sent the last message. */
    String lastSender() {
        return lastSender;
    }

    /** Makes {@link #fetch} return, and makes this the end of the reader. */
    void close() {
        closed = true;
        closeStream();
    }

    /** Makes {@link #fetch} fail: the reader must not look as if it had reached its end. */
    void clientClosed() {
        clientClosed = true;
        closeStream();
    }

    private void closeStream() {
        MessageStream<?, ReadResponse> open = stream;
        if (open != null) {
            open.close();
        }
        TailHeartbeats.Tail watched = heartbeat;
        if (watched != null) {
            watched.close();
        }
    }

    private void cancelStream() {
        closeStream();
        stream = null;
    }

    /** Waits for one event of the stream and handles it. Returns false if none came in time. */
    boolean fetch(long nanos) {
        MessageStream<?, ReadResponse> open = stream;
        if (open == null) {
            open = open();
        }
        // A tail that has begun may be silent for long. In any other case a silent node is given up after the time of
        // an attempt, even if the caller only ever waits for shorter times.
        boolean maySayNothing = heard && tail && !beats;
        Duration longest = longestSilence();
        long left = longest.toNanos() - (beats ? waitedNanos : silenceNanos());
        long patience = maySayNothing ? nanos : Math.min(nanos, Math.max(0, left));
        long from = clock.nanoTime();
        MessageStream.Event<ReadResponse> event;
        try {
            event = clock.await(patience, open::poll);
        } catch (InterruptedException e) {
            throw interrupted(e);
        }
        if (closed) {
            return false;
        }
        if (clientClosed) {
            throw new IllegalStateException(
                    "this client is closed; log '" + log + "' was read only up to offset " + received.next());
        }
        if (event == null) {
            waitedNanos += clock.nanoTime() - from;
            if (!maySayNothing && (beats ? waitedNanos : silenceNanos()) >= longest.toNanos()) {
                failed(ClientErrors.noAnswer(endpoint, false, longest), "");
            }
            return false;
        }
        waitedNanos = 0;
        heardNanos = clock.nanoTime();
        ReadResponse message = event.message();
        if (message == null) {
            streamEnded(event.failure());
            return true;
        }
        try {
            accept(message);
        } catch (WalnutException.ChecksumMismatch e) {
            if (pinned != null || ++damaged >= MAX_DAMAGED_IN_A_ROW) {
                cancelStream();
                throw e;
            }
            askAnotherNode(e);
        } catch (WalnutException e) {
            cancelStream(); // the reader has failed for good, and the node would keep sending
            throw e;
        }
        return true;
    }

    private Duration longestSilence() {
        TailHeartbeats.Tail watched = heartbeat;
        if (beats && watched != null) {
            return watched.longestSilence();
        }
        Duration attempt = cluster.attemptTimeout();
        return diverted && !tail && !heard && FIRST_PAGE_TIMEOUT.compareTo(attempt) < 0 ? FIRST_PAGE_TIMEOUT : attempt;
    }

    private long silenceNanos() {
        return clock.nanoTime() - heardNanos;
    }

    private MessageStream<?, ReadResponse> open() {
        chooseEndpoint();
        heard = false;
        beats = false;
        waitedNanos = 0;
        heardNanos = clock.nanoTime();
        Channel channel = cluster.transport().channel(endpoint);
        MessageStream<?, ReadResponse> opened = tail ? openTail(channel) : openRead(channel);
        stream = opened;
        if (closed || clientClosed) {
            // Whoever has just closed the reader may not have seen this stream.
            closeStream();
        }
        return opened;
    }

    private void chooseEndpoint() {
        if (pinned != null) {
            endpoint = pinned;
        } else if (retryUntil != null && (damage.isAt(received.next()) || waitsForArchive())) {
            useUnbalanced(cluster.router().after(endpoint)); // appends keep leading the router back to the leader
        } else if (retryUntil != null || endpoint.isEmpty()) {
            // The tails of a member that has failed are spread over the others. Any other retry follows the router.
            boolean mayBalance = retryUntil == null || (tail && diverted);
            if (!mayBalance || !useBalanced(balancedMember())) {
                useUnbalanced(retries.target());
            }
        }
    }

    /**
     * Reads that are content with older data are not spread. Every member would meet their demand, but one read could then see less
     * than the one before it.
     */
    private @Nullable String balancedMember() {
        if (tail) {
            return cluster.balancer().nextMember();
        }
        return linearizable ? cluster.balancer().forRead() : null;
    }

    /** Returns false if there is no member. */
    private boolean useBalanced(@Nullable String member) {
        if (member == null) {
            return false;
        }
        endpoint = member;
        balanced = true;
        diverted = !member.equals(cluster.router().target());
        return true;
    }

    private void useUnbalanced(String node) {
        endpoint = node;
        balanced = false;
        diverted = false;
    }

    /** A tail lasts, so one that was opened before the balancer could choose a member moves there later. */
    private void rebalanceTail() {
        String current = endpoint;
        if (useBalanced(balancedMember()) && !endpoint.equals(current)) {
            cancelStream();
        }
    }

    private MessageStream<?, ReadResponse> openRead(Channel channel) {
        MessageStream<ReadRequest, ReadResponse> opened = new MessageStream<>();
        opened.start(channel, PageParser.in(LogServiceGrpc.getReadMethod()), readRequest(), () -> {});
        return opened;
    }

    private MessageStream<?, ReadResponse> openTail(Channel channel) {
        MessageStream<TailRequest, ReadResponse> opened = new MessageStream<>();
        TailHeartbeats.Tail watched = cluster.heartbeats().add(endpoint, opened::onError);
        heartbeat = watched;
        try {
            opened.start(
                    channel,
                    PageParser.in(LogServiceGrpc.getTailMethod()),
                    tailRequest(watched.interval()),
                    watched::heard);
        } catch (RuntimeException | Error e) { // from an interceptor
            watched.close();
            throw e;
        }
        return opened;
    }

    private TailRequest tailRequest(Duration heartbeatInterval) {
        TailRequest.Builder request = TailRequest.newBuilder()
                .setLog(log)
                .setLogId(logId)
                .setFromOffset(received.next())
                .setFilter(options.filter)
                .setAcceptsGaps(true)
                .setWantsSuperseded(options.isPartOfTopic())
                .setConsistency(consistency())
                .setHeartbeatMs((int) heartbeatInterval.toMillis());
        return (wantsFreshness() ? request.setFreshness(options.freshness) : request).build();
    }

    private ReadRequest readRequest() {
        return ReadRequest.newBuilder()
                .setLog(log)
                .setLogId(logId)
                .setFromOffset(received.next())
                .setFilter(options.filter)
                .setAcceptsGaps(true)
                .setWantsSuperseded(options.isPartOfTopic())
                .setMaxRecords(received.wanted())
                .setFreshness(options.freshness)
                .setConsistency(consistency())
                .build();
    }

    private boolean wantsFreshness() {
        return !options.freshness.equals(Freshness.getDefaultInstance());
    }

    private ReadConsistency consistency() {
        return linearizable
                ? ReadConsistency.READ_CONSISTENCY_LINEARIZABLE
                : ReadConsistency.READ_CONSISTENCY_COMMITTED;
    }

    private void accept(ReadResponse message) {
        if (!linearizable && wantsFreshness() && !message.hasNextOffset()) {
            linearizable = true;
            cancelStream();
            return;
        }
        heard = true;
        beats = message.getBeats();
        if (logId != 0 && message.getLogId() != logId) {
            throw ClientErrors.notFound("log '" + log + "' was deleted while it was being read; " + endpoint
                    + " now has another log of that name");
        }
        logId = message.getLogId();
        lastSender = endpoint;
        lastBoundary = Math.max(lastBoundary, message.getLastBoundary());
        long before = received.next();
        try {
            received.accept(message, endpoint);
        } finally {
            damaged = received.next() > before ? 0 : damaged;
        }
        endOffset = message.getEndOffset();
        if (received.isComplete()) {
            cancelStream(); // the log may have grown, and a node that took over would send the rest
        }
        // A node sends empty pages while it waits for its archive. They must not extend the deadline.
        if (received.next() > before || message.getAtEnd() || !waitsForArchive()) {
            retryUntil = null;
            failures.clear();
            retries.reset();
        }
        if (tail && message.getSealed() && received.next() >= message.getEndOffset()) {
            ended = true;
        } else if (tail && pinned == null && !balanced && message.getAtEnd() && !received.isComplete()) {
            rebalanceTail();
        }
    }

    private boolean waitsForArchive() {
        return failures.last() instanceof WalnutException.ArchiveUnavailable;
    }

    private void streamEnded(@Nullable Throwable failure) {
        if (failure == null) {
            if (ended || received.isComplete() || (!tail && !heard)) {
                ended = true;
                cancelStream();
                return;
            }
            String message = endpoint + " ended the answer at offset " + received.next();
            failed(ClientErrors.unavailable(message, null), "");
            return;
        }
        Metadata trailers = failure instanceof StatusRuntimeException e ? e.getTrailers() : null;
        ErrorDetail detail = trailers == null ? null : trailers.get(ClientErrors.TRAILER);
        if (detail != null && skips(detail)) {
            cancelStream();
            return;
        }
        boolean alone = pinned != null || cluster.router().knowsNoneBut(endpoint);
        failed(
                cluster.transport().failure(Status.fromThrowable(failure), trailers, false, endpoint, alone),
                detail == null ? "" : detail.getLeaderAddress());
    }

    /** Passes a range that is trimmed or lost, if the caller wants that. Throws if records are lost and it does not. */
    private boolean skips(ErrorDetail detail) {
        if (detail.getCode() == ErrorCode.ERROR_CODE_OFFSET_TRIMMED
                && options.skipped.contains(Gap.Kind.TRIMMED)
                && detail.getStartOffset() > received.next()) {
            received.skip(Gap.Kind.TRIMMED, detail.getStartOffset());
            return true;
        }
        if (!detail.hasDamage() || !damage.isLostWith(received.next(), detail.getDamage())) {
            return false;
        }
        retryUntil = null;
        if (!options.skipped.contains(Gap.Kind.LOST)) {
            cancelStream();
            throw ClientErrors.of(detail.toBuilder()
                    .setCode(ErrorCode.ERROR_CODE_CHECKSUM_MISMATCH)
                    .setMessage("offsets " + received.next() + " to " + (detail.getEndOffset() - 1) + " of log '" + log
                            + "' are damaged on every node; read on from offset " + detail.getEndOffset()
                            + ", or skip them with skipLost() or --skip-gaps. 'walnut cluster damage' lists them unless their loss was accepted. "
                            + endpoint + ": " + detail.getMessage())
                    .build());
        }
        received.skip(Gap.Kind.LOST, detail.getEndOffset());
        return true;
    }

    /** Keeps the good records that a node sent before a damaged batch, and asks another node for the rest. */
    private void askAnotherNode(WalnutException failure) {
        cancelStream();
        retryUntil = null;
        cluster.balancer().avoid(endpoint);
        useUnbalanced(cluster.router().otherThan(endpoint));
        if (!cluster.newDeadline().sleep(Backoff.millis(damaged, cluster.clock()))) {
            throw interrupted(failure);
        }
    }

    /** Throws the failure if it is final. Otherwise pauses, and leaves it to the next {@link #fetch} to open a new stream. */
    private void failed(WalnutException failure, String leaderAddress) {
        cancelStream();
        // The next node may be a little behind the one that reported the end of the log.
        boolean behind = failure.code() == ErrorCode.ERROR_CODE_OFFSET_BEYOND_END && received.next() <= endOffset;
        if (pinned != null && retryUntil != null && retryUntil.passed()) {
            retryUntil = null; // a later call has a deadline of its own
            cluster.transport().failed(endpoint);
            throw failure;
        }
        if (!failure.retryable() && !behind && (pinned != null || !ClientErrors.isRefusal(failure))) {
            throw failure;
        }
        WalnutException refusal = retries.finalRefusal(endpoint, failure, leaderAddress);
        if (refusal != null) {
            retryUntil = null;
            throw refusal;
        }
        Deadline until = retryUntil;
        if (until == null) {
            until = cluster.newDeadline();
            retryUntil = until;
        }
        failures.add(endpoint, failure, leaderAddress);
        // Before the deadline is checked, so that the router learns of the last failure, too.
        long pauseMillis = pauseMillisAfter(failure, leaderAddress);
        if (until.passed()) {
            // A later call begins at the next node, with a deadline of its own.
            endpoint = "";
            retryUntil = null;
            retries.forgetRefusals();
            throw ClientErrors.deadline(false, failures, cluster.deadline(), "reading log '" + log + "'");
        }
        if (pauseMillis > 0 && !until.sleep(pauseMillis)) {
            throw interrupted(failure);
        }
    }

    private long pauseMillisAfter(WalnutException failure, String leaderAddress) {
        if (pinned != null) {
            return retries.pauseMillisBeforeSameNode(endpoint);
        }
        if (failure instanceof WalnutException.Overloaded
                || failure instanceof WalnutException.PermissionDenied
                || failure instanceof WalnutException.ArchiveUnavailable) {
            diverted = false; // the member is in order, and other readers may use it
        } else {
            cluster.balancer().avoid(endpoint);
        }
        if (diverted) {
            cluster.transport().failed(endpoint);
            return 0;
        }
        return retries.pauseMillisAfter(endpoint, failure, leaderAddress);
    }

    private WalnutException interrupted(Throwable cause) {
        return ClientErrors.interrupted("reading log '" + log + "'", false, cause);
    }
}
