package io.walnut.client;

import io.grpc.ClientInterceptor;
import io.grpc.ManagedChannel;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.WebHookRules;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A client of one Walnut cluster.
 *
 * <pre>{@code
 * try (Walnut walnut = Walnut.connect("host1:7420,host2:7420,host3:7420")) {
 *     walnut.createLogIfAbsent("orders");
 *     Appended appended = walnut.append("orders", Record.of("hello".getBytes(UTF_8)));
 *     try (LogReader reader = walnut.read("orders", 0)) {
 *         for (StoredRecord record : reader) {
 *             System.out.println(record.offset() + " " + new String(record.value(), UTF_8));
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p>A client is thread-safe, and one is enough for a program. It connects in the background, learns the addresses of the other
 * nodes from those it was given, and finds the leader by itself. Blocking methods may be called from virtual threads.
 *
 * <p><b>Failures.</b> A call retries what is safe to retry, with growing pauses, until its deadline ({@link Builder#deadline}).
 * If it fails for good, it throws a {@link WalnutException}. {@link WalnutException#mayHaveBeenApplied} says whether the call may
 * still have taken effect, and {@link WalnutException#retryable} whether the same call may succeed later.
 *
 * <p><b>Interruption.</b> A method that waits throws {@link WalnutException.Interrupted} if its thread is interrupted before or
 * during the wait, and leaves the interrupt flag set. This exception is not retryable, so that a loop which continues after
 * retryable failures ends.
 *
 * <p><b>Asynchronous variants.</b> A method whose name ends in {@code Async} does the same as the one without the suffix. Its
 * future fails with the exception that the other method throws, but never with {@code Interrupted}. Apart from {@code appendAsync},
 * which needs no thread, 64 such calls run at a time, in any order. Others wait for their turn for up to one more deadline.
 * If 100,000 are already waiting, a call fails with {@link WalnutException.Overloaded}.
 *
 * <p><b>Closing.</b> After {@link #close}, every other method throws {@link IllegalStateException}.
 */
public final class Walnut extends AppendedLogs implements AutoCloseable {
    private static final Duration DEFAULT_DEADLINE = Duration.ofSeconds(30);
    private static final Duration LONGEST_DEADLINE = Duration.ofDays(36_500);

    final ClusterAccess cluster;
    final AsyncCalls async;
    final AdminCalls admin;
    private final ScheduledExecutorService timer;
    final StateVersionCheck versions;
    final OpenPipelines pipelines;
    final AtomicAppends atomicAppends;
    final Set<QueueConsumer> consumers = ConcurrentHashMap.newKeySet();
    private final Set<LogReader> readers = ConcurrentHashMap.newKeySet();
    private final Set<RecordSubscription> subscriptions = ConcurrentHashMap.newKeySet();
    final TopicAppends topics = new TopicAppends(this);

    private final Runnable onClose;

    private Walnut(ClusterAccess cluster, Runnable onClose) {
        this.cluster = cluster;
        this.async = new AsyncCalls(cluster);
        this.admin = new AdminCalls(cluster);
        this.timer = cluster.clock().newTimer();
        this.versions = new StateVersionCheck(cluster);
        this.pipelines = new OpenPipelines(cluster, versions, timer);
        this.atomicAppends = new AtomicAppends(cluster, admin);
        this.onClose = onClose;
        pipelines.startTicks();
        timer.execute(new MemberDiscovery(cluster.transport(), cluster.router())::start);
    }

    /**
     * Creates a client with default settings. Returns at once; the client connects in the background.
     *
     * @param endpoints addresses of one or more nodes of the cluster, as in {@link Builder#endpoints}
     * @throws IllegalArgumentException if an address is malformed
     */
    public static Walnut connect(String endpoints) {
        return builder().endpoints(endpoints).build();
    }

    /** Returns a builder of a client with settings of its own. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns the log of that name, without checking that it exists. */
    public Log log(String name) {
        return new NamedLog(this, LogNames.check(name));
    }

    /** Returns the topic of that name, without checking that it exists. The result also works for a single log. */
    public PartitionedLog partitioned(String name) {
        return new PartitionedLog(this, name);
    }

    // ---- Appending

    /**
     * Appends records to a log as one atomic batch, and waits until they are synced to the disks of a majority of the nodes. The
     * records get adjacent offsets, in their order.
     *
     * <p>If this method fails with {@link WalnutException#mayHaveBeenApplied}, the records may be in the log or may still arrive
     * there. {@link #resolve} settles that. So does the next acknowledged {@code append} or {@code appendAsync} of this client to
     * the same log: after it, the records are either in the log before the acknowledged ones, or will never be.
     *
     * @param log name of the log, which must exist. With the name of a topic, this is {@link PartitionedLog#append}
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
     * @throws WalnutException.KeyMismatch if the key of the condition is not at its offset
     * @throws WalnutException.IdempotencyConflict if the idempotency key has been used for other records
     */
    public Appended append(String log, AppendCondition condition, Record... records) {
        return topics.learning(List.of(LogNames.check(log)), () -> {
            PartitionedLog topic = topics.topic(log);
            return topic == null ? appendToLog(log, condition, null, records) : topic.append(condition, records);
        });
    }

    Appended appendToLog(String log, AppendCondition condition, @Nullable AppendRequest route, Record... records) {
        versions.checkDueTimes(records);
        if (condition.hasKeys()) { // with a producer of its own, so that a refusal does not disturb other appends
            return atomicAppends
                    .append(AtomicAppends.request(
                            List.of(LogAppend.to(log, records).onlyIf(condition))))
                    .get(0);
        }
        if (Thread.currentThread().isInterrupted()) {
            throw ClientErrors.interrupted("append to log '" + log + "'", false, null);
        }
        return pipelines
                .append(log, BatchEncoder.encode(records), condition, route)
                .await(log);
    }

    /**
     * Appends records to a log as one atomic batch, like {@link #append(String, Record...)}, and returns a future that completes once they are
     * synced to the disks of a majority of the nodes. Batches for the same log are appended in the order of the calls.
     *
     * <p>Blocks only while this client has too much in flight for the log (32 batches or 16 MiB). Waiting callers are served in
     * their order. A record with a due time also blocks until this client has once checked the version of the cluster's state.
     *
     * <p>Functions passed to {@code thenAccept} and the like run in a thread of this client, which also receives its answers and
     * enforces its deadlines. They must not block, least of all on this client. Use {@code thenAcceptAsync} with an executor of
     * your own for work that blocks.
     *
     * @param log name of the log, which must exist
     * @param records one or more records; they are encoded before this method returns
     * @throws WalnutException.Overloaded if too much was still in flight at the deadline
     * @throws WalnutException.Interrupted if the thread is interrupted and would have to wait; nothing is appended then
     */
    public CompletableFuture<Appended> appendAsync(String log, Record... records) {
        return appendAsync(log, AppendCondition.NONE, records);
    }

    /**
     * Appends records like {@link #appendAsync(String, Record...)}, but only if a condition holds. Appends with an idempotency key or a
     * condition on a key run like {@link #appendAllAsync}: in any order, and a later append does not settle their outcome.
     */
    public CompletableFuture<Appended> appendAsync(String log, AppendCondition condition, Record... records) {
        if (condition.hasKeys()) {
            List<LogAppend> appends = List.of(LogAppend.to(log, records).onlyIf(condition));
            var request = AtomicAppends.request(appends);
            return async.supply(() ->
                    topics.appendAll(appends, request, atomicAppends::append).get(0));
        }
        LogNames.check(log);
        versions.checkDueTimes(records);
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
     *         CursorMove.of(orders, "billing", order.offset(), order.offset() + 1));
     * }</pre>
     *
     * <p>If this method fails with {@link WalnutException#mayHaveBeenApplied}, call {@link #resolve}.
     *
     * @param appends each log or topic at most once; may be empty
     * @param moves each cursor at most once
     * @return the offsets of the records, in the order of {@code appends}. For a topic, they are those in the partition of its first record
     * @throws WalnutException.CursorMoved if a cursor is not where a move expects it
     * @throws WalnutException.OffsetMismatch if a log does not end where its condition says
     * @throws WalnutException.Fenced if another worker has taken a lease, or another writer a log
     * @throws WalnutException.Interrupted if the thread is interrupted before or during the call
     */
    public List<Appended> appendAll(List<LogAppend> appends, CursorMove... moves) {
        return topics.appendAll(appends, AtomicAppends.request(appends, moves), atomicAppends::append);
    }

    /** Appends to several logs without blocking; see {@link #appendAll}. The records are encoded before this method returns. */
    public CompletableFuture<List<Appended>> appendAllAsync(List<LogAppend> appends, CursorMove... moves) {
        var request = AtomicAppends.request(appends, moves);
        List<LogAppend> copy = List.copyOf(appends);
        return async.supply(() -> topics.appendAll(copy, request, atomicAppends::append));
    }

    /**
     * Resolves an unknown outcome: ends all attempts of a failed append, wherever they are, and says whether one was applied. The
     * answer is final. If this method fails, the outcome is still unknown; repeat it with the same argument.
     *
     * @param failure of {@code append} or {@code appendAll} of this client, or of their asynchronous variants
     * @return true if the records were appended, false if they were not and never will be
     * @throws WalnutException.LogNotFound if the log has been deleted, so that only an undelete can bring an answer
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
                    "expected the failure of append, or of appendAll with records (and not with both cursor moves and an idempotency key on every batch); use Appender.resolve for an appender, and repeat any other call. Found: "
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
            throw ClientErrors.invalid(
                    "the producer epoch is " + epoch + "; expected 1 or more, or 0 for the next one");
        }
        AdminCalls.OpenedProducer opened = admin.openProducer(log, Producer.idOf(producer), epoch, false);
        return pipelines.openAppender(log, options, onAcknowledged, PendingBatches.resume(opened, cluster.clock()));
    }

    /** Opens such an appender without blocking; see {@link #resume(String, String, int, AppenderOptions, Consumer)}. */
    public CompletableFuture<Appender> resumeAsync(
            String log, String producer, int epoch, AppenderOptions options, Consumer<Appended> onAcknowledged) {
        return async.supply(() -> resume(log, producer, epoch, options, onAcknowledged));
    }

    // ---- Reading

    /**
     * Returns the newest record of a key in a log or topic that is compacted or indexes its keys. Sees everything that was acknowledged before the call.
     *
     * @return empty if the key has no record, or if its newest record deletes it or has outlived its time to live
     * @throws WalnutException.InvalidRequest if the log has neither setting
     */
    public Optional<StoredRecord> get(String log, byte[] key) {
        return get(log, key, ReadOptions.from(0));
    }

    /** Returns the records of a key in a log or topic that {@linkplain LogSettings#withIndexKeys indexes its keys}, without asking the cluster. */
    public KeyHistory history(String log, byte[] key) {
        cluster.transport().checkOpen();
        return new KeyHistory(cluster, LogNames.check(log), key);
    }

    /**
     * Returns the newest record of a key at a certain node, or with a weaker freshness.
     *
     * @param options only {@link ReadOptions#at}, {@link ReadOptions#after} and {@link ReadOptions#notOlderThan} apply
     */
    public Optional<StoredRecord> get(String log, byte[] key, ReadOptions options) {
        return getVersioned(log, key, options).newest().map(TopicRecord::record);
    }

    /** Like {@link #get(String, byte[])}, and also returns the key's version for {@link AppendCondition#keyUnchanged(String...)}. */
    public VersionedValue getVersioned(String log, byte[] key) {
        return getVersioned(log, key, ReadOptions.from(0));
    }

    /** Like {@link #get(String, byte[], ReadOptions)}, and also returns the key's version. */
    public VersionedValue getVersioned(String log, byte[] key, ReadOptions options) {
        return admin.get(log, false, key, options);
    }

    /** Returns a key and its version without blocking; see {@link #getVersioned(String, byte[])}. */
    public CompletableFuture<VersionedValue> getVersionedAsync(String log, byte[] key) {
        byte[] copy = key.clone();
        return async.supply(() -> getVersioned(log, copy));
    }

    /** Returns the newest record of a key without blocking; see {@link #get(String, byte[])}. */
    public CompletableFuture<Optional<StoredRecord>> getAsync(String log, byte[] key) {
        return getAsync(log, key, ReadOptions.from(0));
    }

    /** Returns the newest record of a key without blocking; see {@link #get(String, byte[], ReadOptions)}. */
    public CompletableFuture<Optional<StoredRecord>> getAsync(String log, byte[] key, ReadOptions options) {
        byte[] copy = key.clone();
        return async.supply(() -> get(log, copy, options));
    }

    /**
     * Reads the records from an offset up to the current end of the log.
     *
     * @param log name of the log
     * @param fromOffset offset of the first record to read, 0 or more; may be the end of the log
     * @return a reader, which connects when the first record is taken from it and reports errors then
     * @throws IllegalArgumentException if the offset is negative
     */
    public LogReader read(String log, long fromOffset) {
        return read(log, ReadOptions.from(fromOffset));
    }

    /**
     * Reads records up to the current end of the log, with options such as a maximum number of records.
     *
     * @return a reader, which connects when the first record is taken from it and reports errors then
     */
    public LogReader read(String log, ReadOptions options) {
        return reader(log, options, false);
    }

    /**
     * Reads the records from an offset on, and then waits for new ones. The reader ends when it is closed or when the log is
     * sealed.
     *
     * @param log name of the log
     * @param fromOffset offset of the first record to read, 0 or more; may be the end of the log
     * @return a reader, which connects when the first record is taken from it and reports errors then
     * @throws IllegalArgumentException if the offset is negative
     */
    public LogReader tail(String log, long fromOffset) {
        return tail(log, ReadOptions.from(fromOffset));
    }

    /**
     * Reads records and waits for new ones like {@link #tail(String, long)}, with options such as a maximum number of records.
     *
     * @return a reader, which connects when the first record is taken from it and reports errors then
     */
    public LogReader tail(String log, ReadOptions options) {
        return reader(log, options, true);
    }

    private LogReader reader(String log, ReadOptions options, boolean tail) {
        cluster.transport().checkOpen();
        LogReader reader = new LogReader(LogNames.check(log), options, tail, cluster, readers::remove);
        readers.add(reader);
        return reader;
    }

    /**
     * Publishes the records that {@link #read(String, ReadOptions)} delivers. Each subscriber gets a read of its own, and is called
     * by a thread of its own, which it may block. That thread is virtual from Java 21 on.
     */
    public Flow.Publisher<StoredRecord> readPublisher(String log, ReadOptions options) {
        return publisher(log, options, false);
    }

    /** Publishes the records that {@link #tail(String, ReadOptions)} delivers, like {@link #readPublisher}. */
    public Flow.Publisher<StoredRecord> tailPublisher(String log, ReadOptions options) {
        return publisher(log, options, true);
    }

    private Flow.Publisher<StoredRecord> publisher(String log, ReadOptions options, boolean tail) {
        cluster.transport().checkOpen();
        LogNames.check(log);
        return subscriber -> RecordSubscription.start(subscriber, () -> reader(log, options, tail), subscriptions);
    }

    // ---- Cursors and leases

    /**
     * Stores a named position in a log, such as the next record that a consumer will read. {@link #cursors} returns all cursors
     * of a log. A cursor does not keep records from being deleted.
     *
     * @param cursor name of the cursor, with the same rules as that of a log. A log can have 1,000
     * @param offset 0 or more, and not beyond the end of the log
     * @throws WalnutException.OffsetBeyondEnd if the log ends before the offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public void commitCursor(String log, String cursor, long offset) {
        if (offset < 0) {
            throw ClientErrors.invalid("offset is " + offset + "; expected 0 or more");
        }
        commitCursor(CursorMove.of(log, cursor, -1, offset));
    }

    /** Stores a named position without blocking; see {@link #commitCursor(String, String, long)}. */
    public CompletableFuture<Void> commitCursorAsync(String log, String cursor, long offset) {
        return async.run(() -> commitCursor(log, cursor, offset));
    }

    /**
     * Moves a cursor if it is where the move expects it (compare-and-set).
     *
     * @throws WalnutException.CursorMoved if it is elsewhere. If {@link WalnutException#mayHaveBeenApplied} is true, this call may
     *     have moved it itself, in an attempt whose answer was lost
     * @throws WalnutException.CursorLeased if the cursor is leased, and the move has no lease
     * @throws WalnutException.Fenced if the lease of the move is over
     */
    public void commitCursor(CursorMove move) {
        admin.commitCursor(move, false);
    }

    /** Moves a cursor without blocking; see {@link #commitCursor(CursorMove)}. */
    public CompletableFuture<Void> commitCursorAsync(CursorMove move) {
        return async.run(() -> commitCursor(move));
    }

    /**
     * Takes the lease of a cursor, so that no other worker can move it. Pass the lease on with each move ({@link CursorMove#under}),
     * and extend it in time. If this worker dies, another one can take the lease when it is over.
     *
     * @param owner anything that this worker recognises itself by, 1 to 255 bytes. If it had the lease already, the new one replaces
     *     it
     * @param duration for how long
     * @return the lease, with the offset of the cursor
     * @throws WalnutException.CursorLeased if another owner has the lease
     */
    public CursorLease leaseCursor(String log, String cursor, String owner, Duration duration) {
        if (duration.compareTo(Duration.ofMillis(1)) < 0) {
            throw ClientErrors.invalid("the duration is " + duration + "; expected 1 ms or more");
        }
        return admin.lease(log, cursor, owner, duration, 0);
    }

    /** Takes a lease without blocking; see {@link #leaseCursor(String, String, String, Duration)}. */
    public CompletableFuture<CursorLease> leaseCursorAsync(String log, String cursor, String owner, Duration duration) {
        return async.supply(() -> leaseCursor(log, cursor, owner, duration));
    }

    /**
     * Extends a lease from now on.
     *
     * @throws WalnutException.Fenced if another owner has taken the lease: leave the log to it
     */
    public CursorLease extend(CursorLease lease, Duration duration) {
        if (duration.compareTo(Duration.ofMillis(1)) < 0) {
            throw ClientErrors.invalid("the duration is " + duration + "; expected 1 ms or more");
        }
        return admin.lease(lease.log(), lease.cursor(), lease.owner(), duration, lease.epoch());
    }

    /** Extends a lease without blocking; see {@link #extend(CursorLease, Duration)}. */
    public CompletableFuture<CursorLease> extendAsync(CursorLease lease, Duration duration) {
        return async.supply(() -> extend(lease, duration));
    }

    /** Ends a lease, so that another worker can take the cursor at once. Has no effect if another one has taken it. */
    public void release(CursorLease lease) {
        try {
            CursorLease unused = admin.lease(lease.log(), lease.cursor(), lease.owner(), Duration.ZERO, lease.epoch());
        } catch (WalnutException.Fenced e) {
            // It is over.
        }
    }

    /** Ends a lease without blocking; see {@link #release(CursorLease)}. */
    public CompletableFuture<Void> releaseAsync(CursorLease lease) {
        return async.run(() -> release(lease));
    }

    /** Returns the position that was last stored under this name, if there is one. */
    public OptionalLong cursor(String log, String cursor) {
        Long offset = details(log).cursors().get(LogNames.checkCursor(cursor));
        return offset == null ? OptionalLong.empty() : OptionalLong.of(offset);
    }

    /** Returns a position without blocking; see {@link #cursor(String, String)}. */
    public CompletableFuture<OptionalLong> cursorAsync(String log, String cursor) {
        return async.supply(() -> cursor(log, cursor));
    }

    /** Returns the cursors of a log, sorted by name, each with its lag, its last move and its lease. */
    public List<CursorInfo> cursors(String log) {
        return details(log).cursorInfos();
    }

    /** Returns the cursors of a log without blocking; see {@link #cursors(String)}. */
    public CompletableFuture<List<CursorInfo>> cursorsAsync(String log) {
        return async.supply(() -> cursors(log));
    }

    /** Returns the same cursors as {@link #cursors(String)}, each with the age of its oldest unread record. */
    public List<ConsumerLag> lag(String log) {
        return admin.lag(log);
    }

    /** Returns the lag of the cursors of a log without blocking; see {@link #lag(String)}. */
    public CompletableFuture<List<ConsumerLag>> lagAsync(String log) {
        return async.supply(() -> lag(log));
    }

    /** Removes a named position from a log or a topic. Has no effect if there is none. */
    public void removeCursor(String log, String cursor) {
        try {
            admin.commitCursor(CursorMove.of(log, cursor, -1, 0), true);
        } catch (WalnutException.LogNotFound e) {
            requireTopic(e);
            new TopicCalls(cluster, log, false).removeCursor(cursor);
        }
    }

    /** Removes a named position without blocking; see {@link #removeCursor(String, String)}. */
    public CompletableFuture<Void> removeCursorAsync(String log, String cursor) {
        return async.run(() -> removeCursor(log, cursor));
    }

    /**
     * Returns a builder of a {@link Worker} that shares logs with the other workers of a group.
     *
     * @param group name of the group, and of its cursor in each log
     * @param logs those that this worker may read. While the group has workers of 0.5.0, they must be the same for all
     */
    public Worker.Builder worker(String group, Collection<String> logs) {
        cluster.transport().checkOpen();
        return new Worker.Builder(this, group, Set.copyOf(logs));
    }

    /**
     * Returns a builder of a {@link Worker} for all partitions of a name, including those that are added later.
     *
     * @param name of a {@link PartitionedLog}, or of a single log
     */
    public Worker.Builder worker(String group, String name) {
        cluster.transport().checkOpen();
        return new Worker.Builder(this, group, partitioned(name));
    }

    // ---- Managing logs

    /**
     * Creates a log. On return, a majority of the nodes has stored it.
     *
     * @param log name of the log: 1 to 255 letters, digits, {@code '.'}, {@code '_'}, {@code '-'} and {@code '/'}
     * @throws WalnutException.LogExists if a log of that name exists. If {@link WalnutException#mayHaveBeenApplied} is true, this
     *     call may have created it itself, in an attempt that the leader no longer remembers
     * @throws WalnutException.Refused if there would be both a log {@code x} and a partition {@code x/0}
     * @throws WalnutException.InvalidRequest if the name is not allowed
     */
    public LogInfo createLog(String log) {
        return createLog(log, LogSettings.KEEP_ALL);
    }

    /** Creates a log with settings, like {@link #createLog(String)}. */
    public LogInfo createLog(String log, LogSettings settings) {
        return admin.create(log, settings, false);
    }

    /** Creates a log without blocking; see {@link #createLog(String)}. */
    public CompletableFuture<LogInfo> createLogAsync(String log) {
        return async.supply(() -> createLog(log));
    }

    /** Creates a log with settings, without blocking; see {@link #createLog(String, LogSettings)}. */
    public CompletableFuture<LogInfo> createLogAsync(String log, LogSettings settings) {
        return async.supply(() -> createLog(log, settings));
    }

    /**
     * Creates a log unless one of that name exists. On return, a majority of the nodes has stored it.
     *
     * @param log name of the log, as in {@link #createLog(String)}
     * @return the new or the existing log
     * @throws WalnutException.InvalidRequest if the name is not allowed
     */
    public LogInfo createLogIfAbsent(String log) {
        return createLogIfAbsent(log, LogSettings.KEEP_ALL);
    }

    /** Creates a log with settings unless one of that name exists, which keeps its own. See {@link #createLogIfAbsent(String)}. */
    public LogInfo createLogIfAbsent(String log, LogSettings settings) {
        return admin.create(log, settings, true);
    }

    /** Creates a log unless it exists, without blocking; see {@link #createLogIfAbsent(String)}. */
    public CompletableFuture<LogInfo> createLogIfAbsentAsync(String log) {
        return async.supply(() -> createLogIfAbsent(log));
    }

    /** Creates a log unless it exists, without blocking; see {@link #createLogIfAbsent(String, LogSettings)}. */
    public CompletableFuture<LogInfo> createLogIfAbsentAsync(String log, LogSettings settings) {
        return async.supply(() -> createLogIfAbsent(log, settings));
    }

    /**
     * Describes a log as it is now. Every append that was acknowledged before this call is included.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogInfo describe(String log) {
        return admin.describe(log);
    }

    /** Describes a log without blocking; see {@link #describe(String)}. */
    public CompletableFuture<LogInfo> describeAsync(String log) {
        return async.supply(() -> describe(log));
    }

    /**
     * Describes a log as one node has it, however old that is. The node is asked only once. It answers without a majority of the
     * cluster, unless it does not know the log.
     *
     * @param endpoint the node, as {@code host:port}
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogInfo describe(String log, String endpoint) {
        return admin.describeAt(log, endpoint);
    }

    /** Describes a log as one node has it, without blocking; see {@link #describe(String, String)}. */
    public CompletableFuture<LogInfo> describeAsync(String log, String endpoint) {
        return async.supply(() -> describe(log, endpoint));
    }

    /**
     * Returns the settings, the size, the writer epoch and the cursors of a log, besides what {@link #describe(String)} returns.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogDetails details(String log) {
        return admin.details(log);
    }

    /** Returns the details of a log without blocking; see {@link #details}. */
    public CompletableFuture<LogDetails> detailsAsync(String log) {
        return async.supply(() -> details(log));
    }

    /**
     * Changes the settings of a log, or of all partitions of a topic; the result then describes partition 0. Records that they no longer allow are deleted within seconds.
     *
     * @param settings the limits to change; start from {@link LogSettings#UNCHANGED} to keep the others
     * @return the log after the change
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogDetails alter(String log, LogSettings settings) {
        return orTopic(() -> admin.alter(log, settings), () -> {
            new TopicCalls(cluster, log, false).alter(settings, WebHookRules.getDefaultInstance());
            return details(log + "/0");
        });
    }

    /** Changes the settings of a log without blocking; see {@link #alter}. */
    public CompletableFuture<LogDetails> alterAsync(String log, LogSettings settings) {
        return async.supply(() -> alter(log, settings));
    }

    /**
     * Compacts a log by key now, and waits until that is done.
     *
     * @return the log after the compaction
     * @throws WalnutException.InvalidRequest if the settings of the log do not ask for compaction by key
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogDetails compact(String log) {
        return admin.compact(log);
    }

    /** Compacts a log without blocking; see {@link #compact}. */
    public CompletableFuture<LogDetails> compactAsync(String log) {
        return async.supply(() -> compact(log));
    }

    /**
     * Takes over a log from other writers: from now on it refuses appends with a lower writer epoch, or with none, and their
     * callers get {@link WalnutException.Fenced}. Append with {@link AppendCondition#writerEpoch}.
     *
     * @param writerEpoch 1 or more, and not lower than that of the log
     * @throws WalnutException.Fenced if the log has a higher epoch already
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo fence(String log, long writerEpoch) {
        return orTopic(() -> admin.fence(log, writerEpoch), () -> {
            new TopicCalls(cluster, log, false).fence(writerEpoch);
            return describe(log + "/0");
        });
    }

    /** Takes over a log without blocking; see {@link #fence}. */
    public CompletableFuture<LogInfo> fenceAsync(String log, long writerEpoch) {
        return async.supply(() -> fence(log, writerEpoch));
    }

    /**
     * Lets a log forget a producer that was opened with {@link #resume}. Its appender is fenced, and the next one of
     * that name begins at 0.
     *
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public void removeProducer(String log, String producer) {
        AdminCalls.OpenedProducer unused = admin.openProducer(log, Producer.idOf(producer), 0, true);
    }

    /** Removes a producer without blocking; see {@link #removeProducer(String, String)}. */
    public CompletableFuture<Void> removeProducerAsync(String log, String producer) {
        return async.run(() -> removeProducer(log, producer));
    }

    /**
     * Finds a record by time.
     *
     * @return the offset of the first record that was appended at that time or later, or the end of the log if there is none
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public long offsetAt(String log, Instant time) {
        return admin.offsetAt(log, time);
    }

    /** Finds a record by time without blocking; see {@link #offsetAt}. */
    public CompletableFuture<Long> offsetAtAsync(String log, Instant time) {
        return async.supply(() -> offsetAt(log, time));
    }

    /**
     * Returns all logs, sorted by name.
     */
    public List<LogInfo> list() {
        return list("");
    }

    /**
     * Returns the logs whose names begin with a prefix, sorted by name. They are fetched in pages of 1,000, so logs that are
     * created or deleted during the call may be missing or included.
     */
    public List<LogInfo> list(String prefix) {
        return admin.list(prefix);
    }

    /** Lists logs without blocking; see {@link #list(String)}. */
    public CompletableFuture<List<LogInfo>> listAsync(String prefix) {
        return async.supply(() -> list(prefix));
    }

    /** Like {@link #list(String)}, but lists each topic once in place of its partitions. */
    public List<TopicInfo> listTopics(String prefix) {
        return TopicCalls.list(cluster, prefix);
    }

    /** Lists topics and logs without blocking; see {@link #listTopics}. */
    public CompletableFuture<List<TopicInfo>> listTopicsAsync(String prefix) {
        return async.supply(() -> listTopics(prefix));
    }

    /**
     * Replaces the settings for web hooks of a log or a topic.
     *
     * @throws WalnutException.InvalidRequest if a setting is malformed, or names a header that may hold a credential
     */
    public void setWebHook(String log, WebHookSettings settings) {
        new TopicCalls(cluster, log, false).alter(LogSettings.UNCHANGED, settings.protocol());
    }

    /** Replaces the settings for web hooks without blocking; see {@link #setWebHook}. */
    public CompletableFuture<Void> setWebHookAsync(String log, WebHookSettings settings) {
        return async.run(() -> setWebHook(log, settings));
    }

    /**
     * Seals a log: from now on it accepts no appends, but can still be read, trimmed and deleted. Sealing a sealed log has no
     * effect. On return, a majority of the nodes has stored the change.
     *
     * @return the sealed log with its final end offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo seal(String log) {
        return admin.seal(log);
    }

    /** Seals a log without blocking; see {@link #seal}. */
    public CompletableFuture<LogInfo> sealAsync(String log) {
        return async.supply(() -> seal(log));
    }

    /**
     * Removes all records of a log below an offset. Has no effect if the log already starts at or after that offset. On return, a
     * majority of the nodes has stored the change.
     *
     * @param beforeOffset offset of the first record to keep; the end of the log to keep none
     * @throws WalnutException.OffsetBeyondEnd if the log ends before the offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo trim(String log, long beforeOffset) {
        return admin.trim(log, beforeOffset);
    }

    /** Trims a log without blocking; see {@link #trim}. */
    public CompletableFuture<LogInfo> trimAsync(String log, long beforeOffset) {
        return async.supply(() -> trim(log, beforeOffset));
    }

    /**
     * Deletes a log or a topic, and its records. On return, a majority of the nodes has stored the change. The name can then be used for a
     * new log.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     * @throws WalnutException.Refused if it is one of several partitions of a topic, or if the name stands for numbered logs that were
     *     created one by one; see {@link PartitionedLog#delete}
     */
    public void delete(String log) {
        try {
            admin.delete(log, false);
        } catch (WalnutException.LogNotFound e) {
            requireTopic(e);
            new TopicCalls(cluster, log, false).delete();
        }
    }

    /** Like {@link #delete}, but also deletes the last partition of a topic. */
    public void forceDelete(String log) {
        admin.delete(log, true);
    }

    /** Deletes a log or a partition without blocking; see {@link #forceDelete}. */
    public CompletableFuture<Void> forceDeleteAsync(String log) {
        return async.run(() -> forceDelete(log));
    }

    /** Deletes a log without blocking; see {@link #delete}. */
    public CompletableFuture<Void> deleteAsync(String log) {
        return async.run(() -> delete(log));
    }

    /** Lists the deleted logs and topics whose names start with a prefix and that can be brought back, by name and then oldest first. */
    public List<DeletedLog> listDeleted(String prefix) {
        return new DeletedLogCalls(cluster).list(prefix);
    }

    /**
     * Brings back a deleted log or topic with all that it had, under its own name or another one.
     *
     * @throws WalnutException.LogExists if that name is taken
     * @throws WalnutException.LogNotFound if the deletion has become final
     */
    public DeletedLog.Undeleted undelete(DeletedLog log, String name) {
        return undelete(log, name, false);
    }

    /** Like {@link #undelete(DeletedLog, String)}, but can remove the limit on age, so that no record expires at once. */
    public DeletedLog.Undeleted undelete(DeletedLog log, String name, boolean keepExpired) {
        return new DeletedLogCalls(cluster).undelete(log, name, keepExpired);
    }

    /** Makes a deletion final, which frees its space. */
    public void purge(DeletedLog log) {
        new DeletedLogCalls(cluster).purge(log);
    }

    /** Lists deleted logs without blocking; see {@link #listDeleted}. */
    public CompletableFuture<List<DeletedLog>> listDeletedAsync(String prefix) {
        return async.supply(() -> listDeleted(prefix));
    }

    /** Brings back a deleted log without blocking; see {@link #undelete(DeletedLog, String)}. */
    public CompletableFuture<DeletedLog.Undeleted> undeleteAsync(DeletedLog log, String name) {
        return async.supply(() -> undelete(log, name));
    }

    /** Makes a deletion final without blocking; see {@link #purge}. */
    public CompletableFuture<Void> purgeAsync(DeletedLog log) {
        return async.run(() -> purge(log));
    }

    private static <T> T orTopic(Supplier<T> onLog, Supplier<T> onTopic) {
        try {
            return onLog.get();
        } catch (WalnutException.LogNotFound e) {
            requireTopic(e);
            return onTopic.get();
        }
    }

    private static void requireTopic(WalnutException.LogNotFound e) {
        if (!e.isTopic()) {
            throw e;
        }
    }

    // ---- The cluster and this client

    /**
     * Returns whether the cluster's state has switched to a version, which is 5 or later. From then on, no older release can lead the
     * cluster. Once this has returned true, it needs no further call to a node.
     */
    public boolean hasStateVersion(int version) {
        if (version < 5) {
            throw ClientErrors.invalid(
                    "the version is " + version + "; expected 5 or later, because older nodes do not report theirs");
        }
        return versions.hasReached(version);
    }

    /**
     * Returns the state of the cluster as one of its nodes sees it; that is the leader if this client knows it.
     */
    public ClusterStatus status() {
        return admin.status();
    }

    /** Returns the state of the cluster without blocking; see {@link #status()}. */
    public CompletableFuture<ClusterStatus> statusAsync() {
        return async.supply(() -> status());
    }

    /**
     * Returns the state of the cluster as the given node sees it. The node is asked only once.
     *
     * @param endpoint the node, as {@code host:port}
     */
    public ClusterStatus status(String endpoint) {
        return admin.statusOf(endpoint);
    }

    /** Returns the state of the cluster as one node sees it, without blocking; see {@link #status(String)}. */
    public CompletableFuture<ClusterStatus> statusAsync(String endpoint) {
        return async.supply(() -> status(endpoint));
    }

    /** Returns a queue of a log or topic, without asking the cluster. {@link JobQueue#create} creates it. */
    public JobQueue queue(String log, String name) {
        cluster.transport().checkOpen();
        return new JobQueue(this, LogNames.check(log), LogNames.checkCursor(name));
    }

    /** Returns the calls on consumer groups. */
    public ConsumerGroups groups() {
        cluster.transport().checkOpen();
        return new ConsumerGroups(cluster);
    }

    /** Returns the calls for operators. */
    public Admin admin() {
        cluster.transport().checkOpen();
        return new Admin(cluster);
    }

    /** Returns the number of nodes that this client knows, given or discovered. */
    int knownNodes() {
        return cluster.router().size();
    }

    /**
     * Closes all connections, without waiting for calls in flight. Close every {@link Appender} first; otherwise its last records
     * may be lost.
     *
     * <p>Appends in flight fail: with {@link WalnutException.OutcomeUnknown} if they were sent, with {@link
     * WalnutException.Unavailable} if not. All later calls throw {@link IllegalStateException}, as does a {@link LogReader} that
     * has not reached its end.
     *
     * <p>A {@link QueueConsumer} that is still open is closed first, without a grace period. This method waits until it has returned
     * its jobs.
     */
    @Override
    public void close() {
        consumers.forEach(QueueConsumer::cancel);
        consumers.forEach(QueueConsumer::awaitEnd);
        cluster.transport().refuse();
        try {
            // These cancel calls, which runs the program's interceptors. They may throw.
            pipelines.close();
            readers.forEach(LogReader::clientClosed);
            subscriptions.forEach(RecordSubscription::clientClosed);
            timer.shutdownNow();
            // Again, for an append that began before refuse() and whose retry the timer has just dropped.
            pipelines.close();
        } finally {
            timer.shutdownNow();
            async.close();
            cluster.transport().close();
            onClose.run();
        }
    }

    /** Builds a {@link Walnut} client. Not thread-safe. */
    public static final class Builder {
        private List<String> endpoints = List.of("127.0.0.1:" + Endpoints.DEFAULT_PORT);
        private Duration deadline = DEFAULT_DEADLINE;
        private @Nullable Tls tls;
        private @Nullable Supplier<AccessToken> token;
        private @Nullable AppendTracer tracer;
        private @Nullable Consumer<String> onWait;
        private boolean spreadReads = true;
        private ClientClock clock = ClientClock.SYSTEM;
        private Supplier<Transport> transport =
                () -> Transport.overTcp(new Dialer(tls, token == null ? null : token.get()));
        private final List<ClientInterceptor> interceptors = new ArrayList<>();

        private Builder() {}

        /**
         * Sets the nodes to connect to first; the client learns the addresses of the others from them. The default is
         * {@code 127.0.0.1:7420}.
         *
         * @param hostsAndPorts addresses like {@code host1:7420,host2:7420}. The port may be omitted if it is 7420. An IPv6
         *     address with a port is written in brackets: {@code [::1]:7420}
         * @throws IllegalArgumentException if an address is malformed
         */
        public Builder endpoints(String hostsAndPorts) {
            endpoints = Endpoints.parse(hostsAndPorts);
            return this;
        }

        /**
         * Sets how long a call may take in all, including the search for the leader, retries, and waiting. The default is 30 s.
         *
         * @param overall the time limit; a limit of more than a century is shortened to a century
         * @throws IllegalArgumentException if the time limit is not positive
         */
        public Builder deadline(Duration overall) {
            if (overall.isNegative() || overall.isZero()) {
                throw new IllegalArgumentException("the deadline is " + overall + "; expected more than 0");
            }
            deadline = overall.compareTo(LONGEST_DEADLINE) > 0 ? LONGEST_DEADLINE : overall;
            return this;
        }

        /** Turns on TLS. Without it, connections are plaintext. A node in this process needs and uses no credentials. */
        public Builder tls(Tls settings) {
            tls = Objects.requireNonNull(settings, "settings");
            return this;
        }

        /**
         * Sends an access token with each call, which then counts instead of a certificate. Needs {@link #tls}.
         *
         * @param source called for every attempt, from several threads of the client, so it should cache the token. If it throws, the
         *     call is retried until its deadline
         */
        public Builder accessToken(Supplier<String> source) {
            Objects.requireNonNull(source, "source");
            token = () -> new AccessToken(source, () -> {});
            return this;
        }

        /** Like {@link #accessToken}, with the token in a file. A changed file is used within a second. */
        public Builder accessTokenFile(Path file) {
            Objects.requireNonNull(file, "file");
            token = () -> AccessToken.in(file);
            return this;
        }

        /** Logs in as a user that was created with {@code walnut user add} or with Kafka's tools, instead of with a token. Needs {@link #tls}. */
        public Builder password(String user, String password) {
            if (user.isEmpty() || user.contains(":")) {
                throw new IllegalArgumentException(
                        "the name of the user is empty or has a colon; expected one that 'walnut user ls' lists");
            }
            Objects.requireNonNull(password, "password");
            token = () -> AccessToken.ofUser(user, password);
            return this;
        }

        /** Adds a gRPC interceptor, as for tracing. It sees every attempt, after those added before it. */
        public Builder interceptor(ClientInterceptor interceptor) {
            interceptors.add(Objects.requireNonNull(interceptor, "interceptor"));
            return this;
        }

        /**
         * Calls the listener when a call has been waiting for a second, with the reason in words, as for a progress message. It is called once for
         * each wait, in another thread. Waiting for new records or jobs does not count.
         */
        public Builder onWait(Consumer<String> listener) {
            onWait = Objects.requireNonNull(listener, "listener");
            return this;
        }

        /** Traces appends, which an interceptor cannot do because they share long-lived calls. See {@link OpenTelemetryTracer}. */
        public Builder tracer(AppendTracer appends) {
            tracer = Objects.requireNonNull(appends, "appends");
            return this;
        }

        /**
         * Sets the name under which quotas count this client. By default, each connection counts by itself.
         *
         * @throws IllegalArgumentException unless it is 1 to 64 letters, digits, {@code '.'}, {@code '_'} and {@code '-'}
         */
        public Builder clientId(String id) {
            return interceptor(Transport.identifyingAs(id));
        }

        /**
         * Sets whether reads and tails are spread over the members that are up and have caught up, which is the default. Otherwise they
         * go to the same node as all other calls. That can be better if some members are far away.
         */
        public Builder spreadReads(boolean spread) {
            spreadReads = spread;
            return this;
        }

        Builder clock(ClientClock source) {
            clock = source;
            return this;
        }

        Builder channels(Function<String, ManagedChannel> open) {
            transport = () -> new Transport(open);
            return this;
        }

        /**
         * Creates the client. Returns at once; the client connects in the background.
         *
         * @throws java.io.UncheckedIOException if a file with a certificate, key or token cannot be used
         * @throws IllegalStateException if there is an access token but no TLS
         */
        public Walnut build() {
            return build(transport.get(), () -> {});
        }

        private Walnut build(Transport over, Runnable onClose) {
            return new Walnut(
                    new ClusterAccess(
                            over.through(interceptors).withClock(clock),
                            new Router(endpoints, clock),
                            deadline,
                            spreadReads,
                            tracer,
                            onWait),
                    onClose);
        }

        /** Creates a client of a node in this process, as {@code EmbeddedWalnut} does. Each {@link Walnut#close} runs {@code onClose}. */
        public Walnut buildOver(Supplier<ManagedChannel> channel, Runnable onClose) {
            return build(new Transport(endpoint -> channel.get()), onClose);
        }
    }
}
