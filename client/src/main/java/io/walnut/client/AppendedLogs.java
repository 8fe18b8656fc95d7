package io.walnut.client;

import io.walnut.protocol.v1.OpenProducerResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;

/** The methods of {@link Walnut} that append records. */
abstract class AppendedLogs extends ConsumedLogs {
    final OpenPipelines pipelines;
    private final AtomicAppends atomicAppends;
    final ScheduledExecutorService timer;

    AppendedLogs(ClusterAccess cluster) {
        super(cluster);
        this.timer = cluster.clock().newTimer();
        this.pipelines = new OpenPipelines(cluster, timer);
        this.atomicAppends = new AtomicAppends(cluster, admin);
    }

    /**
     * Appends records to a log as one atomic batch, and waits until they are synced to the disks of a majority of the nodes. The
     * records get adjacent offsets, in their order.
     *
     * <p>If this method fails with {@link WalnutException#mayHaveBeenApplied}, the records may be in the log or may still arrive
     * there. {@link #resolve} settles that. So does the next acknowledged {@code append} or {@code appendAsync} of this client to
     * the same log: after it, the records are either in the log before the acknowledged ones, or will never be.
     *
     * @param log name of the log, which must exist
     * @param records one or more records
     * @return the offsets of the records
     * @throws WalnutException.LogNotFound if the log does not exist
     * @throws WalnutException.LogSealed if the log is sealed
     * @throws WalnutException.RecordTooLarge if a record or the whole batch is larger than the cluster accepts
     * @throws WalnutException.Interrupted if the thread is interrupted. If it was interrupted before the call, nothing is
     *     appended
     */
    public Appended append(String log, Record... records) {
        return append(log, AppendCondition.NONE, records);
    }

    /**
     * Appends records like {@link #append(String, Record...)}, but only if a condition holds.
     *
     * @throws WalnutException.OffsetMismatch if the log does not end at the offset of the condition
     * @throws WalnutException.Fenced if a writer with a higher epoch has taken over the log
     */
    public Appended append(String log, AppendCondition condition, Record... records) {
        LogNames.check(log);
        if (Thread.currentThread().isInterrupted()) {
            throw Errors.interrupted("append to log '" + log + "'", false, null);
        }
        return pipelines.append(log, BatchEncoder.encode(records), condition).await(log);
    }

    /**
     * Appends records to a log as one atomic batch, like {@link #append(String, Record...)}, and returns a future that completes once they are
     * synced to the disks of a majority of the nodes. Batches for the same log are appended in the order of the calls.
     *
     * <p>Blocks only while this client has too much in flight for the log (32 batches or 16 MiB). Waiting callers are served in
     * their order.
     *
     * <p>Functions passed to {@code thenAccept} and the like run in a thread of this client, which also receives its answers and
     * enforces its deadlines. They must not block, least of all on this client. Use {@code thenAcceptAsync} with an executor of
     * your own for work that blocks.
     *
     * @param log name of the log, which must exist
     * @param records one or more records; they are encoded before this method returns
     * @throws WalnutException.Overloaded if there was no room for the records by the deadline
     * @throws WalnutException.Interrupted if the thread is interrupted and would have to wait; nothing is appended then
     */
    public CompletableFuture<Appended> appendAsync(String log, Record... records) {
        return appendAsync(log, AppendCondition.NONE, records);
    }

    /** Appends records like {@link #appendAsync(String, Record...)}, but only if a condition holds. */
    public CompletableFuture<Appended> appendAsync(String log, AppendCondition condition, Record... records) {
        LogNames.check(log);
        return pipelines.append(log, BatchEncoder.encode(records), condition).future;
    }

    /**
     * Appends records to several logs and moves cursors, either all of it or nothing. On return, a majority of the nodes has stored
     * it.
     *
     * <p>A service that reads from one log and writes to others can thus store its results and its position together. After a crash
     * it continues at the cursor, and no result is missing or there twice:
     *
     * <pre>{@code
     * walnut.appendAll(
     *         List.of(LogAppend.to("invoices", invoice)),
     *         CursorMove.of("orders", "billing", order.offset(), order.offset() + 1));
     * }</pre>
     *
     * <p>If this method fails with {@link WalnutException#mayHaveBeenApplied}, call {@link #resolve}.
     *
     * @param appends each log at most once; may be empty
     * @param moves each cursor at most once
     * @return the offsets of the records, in the order of {@code appends}
     * @throws WalnutException.CursorMoved if a cursor is not where a move expects it
     * @throws WalnutException.OffsetMismatch if a log does not end where its condition says
     * @throws WalnutException.Fenced if another worker has taken a lease, or another writer a log
     * @throws WalnutException.Interrupted if the thread is interrupted before or during the call
     */
    public List<Appended> appendAll(List<LogAppend> appends, CursorMove... moves) {
        return atomicAppends.append(AtomicAppends.request(appends, moves));
    }

    /** Appends to several logs without blocking; see {@link #appendAll}. The records are encoded before this method returns. */
    public CompletableFuture<List<Appended>> appendAllAsync(List<LogAppend> appends, CursorMove... moves) {
        var request = AtomicAppends.request(appends, moves);
        return async.supply(() -> atomicAppends.append(request));
    }

    /**
     * Resolves an unknown outcome: ends all attempts of a failed append, wherever they are, and says whether one was applied. The
     * answer is final. If this method fails, the outcome is still unknown; repeat it with the same argument.
     *
     * @param failure of {@code append} or {@code appendAll} of this client, or of their asynchronous variants
     * @return true if the records were appended, false if they were not and never will be
     * @throws WalnutException.OutOfSequence if the log no longer knows, because the producer has been idle for too long (a
     *     day by default), or 10,000 other producers have used the log since
     * @throws IllegalArgumentException if the outcome is unknown, but the failure is that of another call
     */
    public boolean resolve(WalnutException failure) {
        cluster.transport().checkOpen();
        if (!failure.mayHaveBeenApplied()) {
            return false;
        }
        if (failure.resolver == null) {
            throw new IllegalArgumentException(
                    "expected the failure of append, or of appendAll with records; use Appender.resolve for an appender, and repeat any other call. Found: "
                            + failure);
        }
        return failure.resolver.getAsBoolean();
    }

    /** Resolves an unknown outcome without blocking; see {@link #resolve}. */
    public CompletableFuture<Boolean> resolveAsync(WalnutException failure) {
        return async.supply(() -> resolve(failure));
    }

    /**
     * Opens an appender with {@linkplain AppenderOptions#defaults default limits}. For a stream of records from one source it is
     * faster than {@link #append(String, Record...)}, and it keeps their order.
     *
     * @param log name of the log, which must exist
     */
    public Appender appender(String log) {
        return appender(log, AppenderOptions.defaults());
    }

    /**
     * Opens an appender.
     *
     * @param log name of the log, which must exist
     */
    public Appender appender(String log, AppenderOptions options) {
        return appender(log, options, appended -> {});
    }

    /**
     * Opens an appender that reports each acknowledgement.
     *
     * @param log name of the log, which must exist
     * @param onAcknowledged called with each acknowledged batch, in order, by one thread at a time. It must not block
     */
    public Appender appender(String log, AppenderOptions options, Consumer<Appended> onAcknowledged) {
        return pipelines.openAppender(LogNames.check(log), options, onAcknowledged);
    }

    /**
     * Opens an appender that continues where earlier runs of a program stopped, so that each record is in the log once, whatever
     * happened to them:
     *
     * <pre>{@code
     * try (Appender appender = walnut.resume("orders", "importer")) {
     *     for (byte[] order : source.skip(appender.resumedAt())) {
     *         appender.add(order);
     *     }
     * }
     * }</pre>
     *
     * <p>What earlier appenders of this producer have sent is settled when this method returns: {@link Appender#resumedAt} counts what
     * was appended, and the rest can no longer arrive. If one of them is still in use, in whatever process, its next append fails with
     * {@link WalnutException.Fenced}.
     *
     * @param log name of the log, which must exist
     * @param producer any name. The log remembers up to 1,000 until they are removed ({@link #removeProducer})
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     * @throws WalnutException.Interrupted if the thread is interrupted before or during the call
     */
    public Appender resume(String log, String producer) {
        return resume(log, producer, appended -> {});
    }

    /**
     * Opens such an appender that reports each acknowledgement.
     *
     * @param onAcknowledged called with each acknowledged batch, in order, by one thread at a time. It must not block
     */
    public Appender resume(String log, String producer, Consumer<Appended> onAcknowledged) {
        return resume(log, producer, 0, AppenderOptions.defaults(), onAcknowledged);
    }

    /**
     * Opens such an appender with options, and in an epoch of your choice. An outdated instance then cannot take over again.
     *
     * @param epoch higher than that of every earlier run, such as the number of an election; 0 for the next one
     * @throws WalnutException.Fenced if the producer has a higher epoch, or has already appended in this one
     */
    public Appender resume(
            String log, String producer, int epoch, AppenderOptions options, Consumer<Appended> onAcknowledged) {
        if (epoch < 0) {
            throw Errors.invalid("the producer epoch is " + epoch + "; expected 1 or more, or 0 for the next one");
        }
        long id = Producer.idOf(producer);
        OpenProducerResponse opened = admin.openProducer(log, id, epoch, false);
        return pipelines.openAppender(
                log,
                options,
                onAcknowledged,
                PendingBatches.resume(new Producer(id, opened.getEpoch()), opened.getAppended()));
    }

    /** Opens such an appender without blocking; see {@link #resume(String, String, int, AppenderOptions, Consumer)}. */
    public CompletableFuture<Appender> resumeAsync(
            String log, String producer, int epoch, AppenderOptions options, Consumer<Appended> onAcknowledged) {
        return async.supply(() -> resume(log, producer, epoch, options, onAcknowledged));
    }
}
