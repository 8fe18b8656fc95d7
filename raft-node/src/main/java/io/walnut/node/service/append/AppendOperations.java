package io.walnut.node.service.append;

import com.codahale.metrics.Timer;
import io.walnut.node.append.AppendRefusedException;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.Metric;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.TracedAppend;
import io.walnut.node.metrics.WorkerDeadLetters;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.key.CopiedDeletes;
import io.walnut.node.service.key.KeyLookups;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.Settlement;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Appends batches: one at a time, as a stream, or to several logs atomically. Thread-safe. */
public final class AppendOperations {
    /** An error response must be sent before the client's own deadline ends the call. */
    private static final long ANSWER_MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** Checking a larger batch would hold up the other connections of an event loop. */
    private static final int QUICK_BYTES = 1 << 20;

    /** The limit for the batches and cursor moves of an atomic append. */
    private static final int MAX_PARTS = 4096;

    /** How often the keys of a request are looked up, if concurrent appends keep making the result stale. */
    private static final int MAX_LOOKUPS = 8;

    private static final long UPGRADE_RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Environment environment;
    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ExpectedLogs expected;
    private final ShareQueues shares;
    private final BoundedWait wait;
    private final Quotas quotas;

    @ServiceInternal
    public final KeyLookups keys;

    private final NodeConfig.Limits limits;
    private final int largestBatchBytes;
    private final long timeoutNanos;
    private final NodeMetrics metrics;
    private final AppendMeter meter;
    private final WorkerDeadLetters deadLetters;
    private final LetterLogs letterLogs;
    private volatile long nextUpgradeNanos;

    public AppendOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            BoundedWait wait,
            Quotas quotas,
            LetterLogs letterLogs,
            NodeConfig config,
            NodeMetrics metrics) {
        this.environment = replica.environment();
        this.nextUpgradeNanos = environment.nanoTime();
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.expected = new ExpectedLogs(replica, lookup);
        this.shares = shares;
        this.wait = wait;
        this.quotas = quotas;
        this.letterLogs = letterLogs;
        this.keys = new KeyLookups(replica, leader, wait, config.limits().batchBytes());
        this.limits = config.limits();
        this.largestBatchBytes = config.largestBatchBytes();
        this.timeoutNanos = config.append().timeout().toNanos();
        this.metrics = metrics;
        this.meter = new AppendMeter(metrics);
        this.deadLetters = new WorkerDeadLetters(config.cursorsInMetrics());
        metrics.seriesOfLogs(Metric.WALNUT_WORKER_DEAD_LETTERS_TOTAL, deadLetters::series);
    }

    /**
     * Checks a batch and appends it. Blocks while the caller is ahead of a quota, or if this node must ask the leader whether the log
     * exists. A batch with {@link NewBatch#keys} blocks until its outcome is known.
     *
     * @return a future that completes when the batch is durable on a majority, or fails with a {@link ServiceException}. Functions
     *     that depend on it run in the thread that applies entries, and must not block
     */
    public CompletableFuture<AppendReceipt> append(CallContext call, NewBatch batch) {
        try {
            authorize(call, batch);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        return appendAuthorized(call, batch, null, () -> {});
    }

    /** Like {@link #append}, but does nothing if it might have to block. A Kafka batch must not be compressed. */
    public Optional<CompletableFuture<AppendReceipt>> appendIfQuick(CallContext call, NewBatch batch) {
        Quotas.Use quick =
                batch.hasKeys() || !call.may(ServiceOperation.APPEND, batch.log()) ? null : useIfQuick(batch);
        return Optional.ofNullable(quick).map(use -> appendAuthorized(call, batch, use, () -> {}));
    }

    /** The outcome of a condition tells the caller about a key, as a read does. */
    private static void authorize(CallContext call, NewBatch batch) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, batch.log());
        if (batch.keys().hasCondition()) {
            call.authorize(ServiceOperation.READ, batch.log());
        }
    }

    /**
     * Opens a stream of appends that keep their order.
     *
     * @param admitted called once for each batch: when it is within the node's budget, or when it has completed, if that is earlier.
     *     The protocol should read more requests only as this is called
     * @param cancelled tells whether the client has gone. Batches that still wait for their turn are then dropped
     */
    public AppendSequence openSequence(CallContext call, Runnable admitted, BooleanSupplier cancelled) {
        return new AppendSequence(this, call, admitted, cancelled, environment);
    }

    /** Counts an append that has failed before it got here. */
    @ServiceInternal
    public void countError() {
        metrics.appendErrors.inc();
    }

    /** Returns the quota use of a batch that can be appended without blocking or long work, and null for any other batch. */
    Quotas.@Nullable Use useIfQuick(NewBatch batch) {
        LogInfo log = replica.find(batch.log()).orElse(null);
        if (log == null || !batch.fits(log) || batch.sizeBytes() > QUICK_BYTES) {
            return null;
        }
        Quotas.Use use = use(batch, log);
        return use.policy().codec() != 0 || quotas.applyTo(use) ? null : use;
    }

    private Quotas.Use use(NewBatch batch, LogInfo log) {
        return new Quotas.Use(log, replica.logs().policy(log.id()), batch.sizeBytes());
    }

    /** @param quick the result of {@link #useIfQuick}. If it is not null, this method does not block */
    CompletableFuture<AppendReceipt> appendAuthorized(
            CallContext call, NewBatch batch, Quotas.@Nullable Use quick, Runnable admitted) {
        Timer.Context timer = metrics.append.time();
        TracedAppend traced = metrics.tracing.begin(batch.traceparent());
        Once once = new Once(admitted);
        CompletableFuture<AppendReceipt> answer;
        try {
            if (quick != null) {
                leader.requireLeader();
                call.countAppend(metrics.load, batch.log(), batch.count(), batch.sizeBytes());
            }
            Quotas.Use use = quick != null ? quick : admit(call, List.of(batch)).getFirst();
            answer = batch.hasKeys()
                    ? CompletableFuture.completedFuture(
                            repeatWhileStale(() -> wait.forChange(call, submit(call, batch, use, traced, once))))
                    : submit(call, batch, use, traced, once);
        } catch (ServiceException e) {
            answer = refuse(call, e, quick == null);
        } catch (RuntimeException | Error e) {
            answer = CompletableFuture.failedFuture(e);
        }
        return answer.handle((receipt, failure) -> {
            timer.stop();
            if (failure == null) {
                count(batch, receipt);
            } else {
                metrics.appendErrors.inc();
            }
            once.run();
            if (traced != null) {
                traced.end(failure == null ? null : errorType(failure));
            }
            if (failure != null) {
                throw new CompletionException(ServiceException.from(failure));
            }
            return receipt;
        });
    }

    private CompletableFuture<AppendReceipt> submit(
            CallContext call, NewBatch batch, Quotas.Use use, @Nullable TracedAppend traced, Runnable admitted)
            throws ServiceException {
        AppendItem item = item(call, batch, use, CopiedDeletes.NONE);
        // With several versions, the error must say which one has failed.
        if (batch.hasConditionOnTopic() || batch.keys().versions().size() > 1) {
            var result = (Result.Appends) wait.forChange(
                    call, leader.apply(new Command.AtomicAppend(leader.nowMs(), List.of(item), List.of())));
            keys.explainMismatch(batch, item, result.outcomes().getFirst());
            return CompletableFuture.completedFuture(
                    AppendReceipt.of(result.outcomes().getFirst(), item, replica));
        }
        long deadlineNanos = deadlineNanos(call);
        if (traced == null) {
            return leader.append(item, deadlineNanos, admitted);
        }
        traced.checked(batch.log(), batch.count(), batch.sizeBytes());
        return traced.asCurrent(() -> leader.append(item, deadlineNanos, admitted));
    }

    /** @param mayBlock false in the thread of a socket */
    private CompletableFuture<AppendReceipt> refuse(CallContext call, ServiceException refusal, boolean mayBlock) {
        if (mayBlock || !refusal.isDueToState()) {
            return CompletableFuture.failedFuture(lookup.confirmed(call, refusal));
        }
        return CompletableFuture.supplyAsync(() -> lookup.confirmed(call, refusal), environment::startVirtual)
                .thenCompose(CompletableFuture::failedFuture);
    }

    /** Returns a name for a span. The message is not suitable, because it may quote the request. */
    private static String errorType(Throwable failure) {
        return switch (ServiceException.unwrap(failure)) {
            case ServiceException service -> service.code().name();
            case AppendRefusedException refused -> refused.reason().name();
            case Throwable other -> other.getClass().getSimpleName();
        };
    }

    /**
     * Appends batches to different logs and moves cursors, all or nothing. Blocks until the outcome is known.
     *
     * @return a receipt for each batch, in order
     */
    public List<AppendReceipt> appendAll(CallContext call, List<NewBatch> batches, List<CursorUpdate> updates)
            throws ServiceException {
        for (NewBatch batch : batches) {
            authorize(call, batch);
        }
        for (CursorUpdate update : updates) {
            call.authorize(ServiceOperation.MOVE_CURSOR, update.log());
            shares.authorize(call, ServiceOperation.MOVE_CURSOR, update.cursor());
        }
        if (batches.size() == 1 && updates.isEmpty() && batches.getFirst().hasKeys()) { // it can share an entry
            leader.requireLeader();
            long _ = checkParts(batches, updates, 0);
            return List.of(wait.forChange(call, appendAuthorized(call, batches.getFirst(), null, () -> {})));
        }
        if (batches.isEmpty()) { // a move of cursors is not an append
            return appendAndMove(call, batches, updates);
        }
        List<AppendReceipt> receipts = meter.measure(sizeBytes(batches), () -> appendAndMove(call, batches, updates));
        // A retry counts too, because the leader that applied the first attempt may have failed before it could count
        // it.
        updates.stream().filter(CursorUpdate::deadLetter).forEach(update -> {
            deadLetters.count(update.log(), update.cursor());
            letterLogs.remember(call, update.cursor(), batches.getFirst().log());
        });
        return receipts;
    }

    private static long sizeBytes(List<NewBatch> batches) {
        return batches.stream().mapToLong(NewBatch::sizeBytes).sum();
    }

    private List<AppendReceipt> appendAndMove(CallContext call, List<NewBatch> batches, List<CursorUpdate> updates)
            throws ServiceException {
        leader.requireLeader();
        long bytes = checkParts(batches, updates, 0);
        List<Command.CursorMove> moves = new ArrayList<>();
        List<Settlement> settlements = new ArrayList<>();
        for (CursorUpdate update : updates) {
            LogInfo log = expected.find(call, update.log(), update.logId());
            if (updates.size() == 1 && update.redelivered() != null) {
                settlements.add(update.toSettlement(log, update.redelivered()));
            } else {
                lookup.requireReadable(call, log, update.offset());
                moves.add(update.toMove(log));
            }
        }
        List<Quotas.Use> uses = admit(call, batches);
        return repeatWhileStale(() -> applyAll(call, batches, uses, moves, settlements, bytes));
    }

    /** Like {@link #appendAll}, with settlements that the caller is allowed to make. */
    @ServiceInternal
    public List<AppendReceipt> appendAndSettle(CallContext call, List<NewBatch> batches, List<Settlement> settlements)
            throws ServiceException {
        for (NewBatch batch : batches) {
            authorize(call, batch);
        }
        return meter.measure(sizeBytes(batches), () -> {
            long bytes = checkParts(
                    batches,
                    List.of(),
                    settlements.stream().mapToLong(Settlement::sizeBytes).sum());
            List<Quotas.Use> uses = admit(call, batches);
            return repeatWhileStale(() -> applyAll(call, batches, uses, List.of(), settlements, bytes));
        });
    }

    /** Repeats an append that was refused only because its keys must be looked up again. */
    private static <T> T repeatWhileStale(CallRunner.Work<T> append) throws ServiceException {
        for (int attempt = 1; ; attempt++) {
            try {
                return append.run();
            } catch (ServiceException.Rejected e) {
                if (e.reason != Result.Reason.STALE_LOOKUP || attempt == MAX_LOOKUPS) {
                    throw e;
                }
            }
        }
    }

    private List<AppendReceipt> applyAll(
            CallContext call,
            List<NewBatch> batches,
            List<Quotas.Use> uses,
            List<Command.CursorMove> moves,
            List<Settlement> settlements,
            long bytes)
            throws ServiceException {
        List<AppendItem> items = new ArrayList<>(batches.size());
        var copies = uses.stream().anyMatch(use -> use.policy().compactByKey())
                ? CopiedDeletes.find(replica, batches, wait.lookupDeadlineNanos(call))
                : CopiedDeletes.NONE;
        long marksBytes = 0;
        for (NewBatch batch : batches) {
            try {
                items.add(item(call, batch, uses.get(items.size()), copies));
            } catch (ServiceException e) {
                throw lookup.confirmed(call, e);
            }
            marksBytes +=
                    copies.concerns(batch) ? Math.max(0, items.getLast().bytes().remaining() - batch.sizeBytes()) : 0;
        }
        if (marksBytes > 0
                && bytes + marksBytes > (bytes > limits.entryBytes() ? largestBatchBytes : limits.entryBytes())) {
            throw ServiceException.tooLarge("the batches have " + (bytes + marksBytes)
                    + " bytes together, with the marks for their copies of deletes; the limit of this cluster is "
                    + limits.entryBytes() + " (limits.entry-size): append less at once");
        }
        if (bytes
                        + marksBytes
                        + items.stream()
                                .mapToLong(item ->
                                        Command.FLAGS_BYTES + item.keys().sizeBytes())
                                .sum()
                > limits.entryBytes()) {
            // Times and fingerprints only save work, so they must not lower the limit.
            items.replaceAll(item -> item.withRecordTimes(RecordTimes.UNKNOWN)
                    .withKeys(item.keys().withoutFingerprints()));
        }
        Result.Appends result = apply(call, new Command.AtomicAppend(leader.nowMs(), items, moves, settlements));
        List<AppendReceipt> receipts = new ArrayList<>(items.size());
        for (int i = 0; i < items.size(); i++) {
            Result.AppendOutcome outcome = result.outcomes().get(i);
            keys.explainMismatch(batches.get(i), items.get(i), outcome);
            // If a batch was aborted, another one has the reason, which is thrown here.
            if (!(outcome instanceof Result.NotAppended(Result.Rejection why)
                    && why.reason() == Result.Reason.ABORTED)) {
                receipts.add(AppendReceipt.of(outcome, items.get(i), replica));
            }
        }
        for (int i = 0; i < batches.size(); i++) {
            count(batches.get(i), receipts.get(i));
        }
        return receipts;
    }

    /** The state rejects a mixture of new and repeated batches, but a batch for an undeleted or restored log may only look repeated. */
    private Result.Appends apply(CallContext call, Command.AtomicAppend atomic) throws ServiceException {
        try {
            return (Result.Appends) wait.forChange(call, leader.apply(atomic));
        } catch (ServiceException.Rejected e) {
            throw atomic.items().stream()
                    .filter(item -> e.reason == Result.Reason.MALFORMED
                            && replica.producers().reusesEarlierSequence(item))
                    .flatMap(item -> replica.find(item.logId()).stream())
                    .findFirst()
                    .map(ServiceException::ambiguousSequence)
                    .orElse(e);
        }
    }

    /** Returns the encoded size of the parts, without flags and record times. */
    private long checkParts(List<NewBatch> batches, List<CursorUpdate> updates, long otherBytes)
            throws ServiceException {
        int parts = batches.size() + updates.size();
        if (parts == 0) {
            throw ServiceException.invalid("the call has 0 batches and moves of cursors; expected 1 to " + MAX_PARTS);
        }
        if (parts > MAX_PARTS) {
            throw ServiceException.tooLarge("the call has " + parts
                    + " batches and moves of cursors; the limit for one call is " + MAX_PARTS + ": send fewer at once");
        }
        Set<String> names = new HashSet<>();
        long bytes = otherBytes
                + updates.stream()
                        .mapToLong(update ->
                                CursorUpdate.MOVE_BYTES + update.cursor().length())
                        .sum();
        for (NewBatch batch : batches) {
            if ((batch.producer() == null) != (batches.getFirst().producer() == null)) {
                throw ServiceException.invalid("some appends have a producer and others have none; a retry would append"
                        + " the latter again");
            }
            if (updates.isEmpty()
                    && otherBytes == 0
                    && (batch.keys().idempotencyKey() == null)
                            != (batches.getFirst().keys().idempotencyKey() == null)) {
                throw ServiceException.invalid(
                        "some appends have an idempotency key and others have none; a repeat would append the latter again: give each of them the key");
            }
            ArgumentChecks.checkLogName(batch.log());
            if (!names.add(batch.log())) {
                throw ServiceException.invalid(
                        "log '" + batch.log() + "' occurs twice; put all its records into one batch");
            }
            bytes += batch.sizeBytes()
                    + Command.ITEM_OVERHEAD_BYTES
                    + Command.CONDITION_BYTES
                    + (batch.hasKeys() ? KeyChecks.MAX_BYTES : 0)
                    + KeyChecks.Versions.sizeBytes(batch.keys().versions().size())
                    + (batch.keys().topic() == null ? 0 : KeyChecks.MAX_TOPIC_BYTES + 1)
                    + (batch.routedBy() == 0 ? 0 : KeyChecks.EXTENDED_BYTES);
        }
        // A single batch translated from Kafka has its own limit instead of the configured ones, just as when it is
        // appended alone.
        boolean hasOwnLimit =
                parts <= 2 && batches.size() == 1 && batches.getFirst().transcoder() != null;
        // With settlements, the configured limit applies only to the results. The settlements use the extra room that
        // an entry has for the largest batch.
        boolean resultsFit = otherBytes > 0
                && batches.stream().mapToLong(NewBatch::sizeBytes).sum() <= limits.entryBytes()
                && bytes <= largestBatchBytes;
        if (bytes > limits.entryBytes() && !hasOwnLimit && !resultsFit) {
            throw ServiceException.tooLarge(
                    "the batches have " + bytes + " bytes together; the limit of this cluster is " + limits.entryBytes()
                            + " (limits.entry-size): append less at once, or raise the limit on all nodes");
        }
        return bytes;
    }

    /**
     * Finds the logs of the batches of one request. Blocks while the request is ahead of a quota, or if this
     * node must ask the leader whether a log exists.
     */
    private List<Quotas.Use> admit(CallContext call, List<NewBatch> batches) throws ServiceException {
        List<Quotas.Use> uses = new ArrayList<>(batches.size());
        for (NewBatch batch : batches) {
            uses.add(use(batch, expected.find(call, batch)));
            call.countAppend(metrics.load, batch.log(), batch.count(), batch.sizeBytes());
        }
        quotas.admit(call, uses);
        for (Quotas.Use use : uses) { // a log may have got another name during the wait
            if (!replica.find(use.log().id())
                    .map(LogInfo::name)
                    .equals(Optional.of(use.log().name()))) {
                LogInfo _ = lookup.atLeader(call, use.log().name(), use.log().id());
            }
        }
        return uses;
    }

    private AppendItem item(CallContext call, NewBatch batch, Quotas.Use use, CopiedDeletes copies)
            throws ServiceException {
        LogInfo log = use.log();
        LogPolicy policy = use.policy();
        NewBatch.Transcoder transcoder = batch.transcoder();
        Checked checked = transcoder == null
                ? check(
                        new PlainBatch(batch.records(), batch.crc32c()),
                        batch.count(),
                        new BatchCheck(limits, policy),
                        policy)
                : check(batch, transcoder, policy);
        ByteBuffer sent = checked.plain; // a repeat is recognized by the records as they were sent
        if (copies.concerns(batch)) {
            checked = check(copies.mark(batch), batch.count(), new BatchCheck(limits, policy), policy);
        }
        NewBatch.Stamp producer = batch.producer();
        if (producer != null) {
            ArgumentChecks.checkOffset(producer.beganAt().orElse(0));
            BatchCheck.check(producer, batch.count());
            if (producer.transactional() && !replica.supports(StateVersion.TRANSACTIONS)) {
                // The state would refuse the whole entry, including the batches of other clients.
                throw ServiceException.rejected(new Result.Rejection(
                        Result.Reason.UNKNOWN_TRANSACTION,
                        "the batch is transactional, but this cluster has never had a transaction",
                        0,
                        0,
                        0));
            }
        }
        ArgumentChecks.checkOffset(batch.expectedOffset().orElse(0));
        if (batch.writerEpoch() < 0) {
            throw ServiceException.invalid("writer epoch " + Long.toUnsignedString(batch.writerEpoch())
                    + " exceeds the largest one, " + Long.MAX_VALUE);
        }
        if (!replica.supports(StateVersion.HIDDEN_RECORDS)) {
            refuseBehindTransaction(batch, log);
        }

        // The state machine checks whether the log is sealed, because a retry of a batch that was appended before the
        // seal must still succeed.
        return new AppendItem(
                log.id(),
                producer == null ? 0 : producer.producerId(),
                producer == null ? 0 : producer.epoch(),
                producer == null ? 0 : producer.sequence(),
                batch.count(),
                checked.crc32c,
                checked.stored,
                condition(batch),
                batch.writerEpoch(),
                producer != null && producer.transactional(),
                replica.supports(StateVersion.RECORD_TIMES) ? checked.times : RecordTimes.UNKNOWN,
                sent == null ? KeyChecks.NONE : keys.checks(call, batch, sent, log, policy));
    }

    /**
     * Performs the checks for open transactions that the state makes itself from {@code StateVersion.HIDDEN_RECORDS} on. Unlike the state,
     * this method can miss a transaction that has just begun or ended.
     */
    private void refuseBehindTransaction(NewBatch batch, LogInfo log) throws ServiceException {
        long stable = replica.stableOffset(log);
        if (stable < log.endOffset() && batch.expectedOffset().orElse(0) > stable) {
            throw ServiceException.offsetMismatch(
                    new Result.Rejection(
                            Result.Reason.OFFSET_MISMATCH,
                            LogLookup.hidden(log, stable),
                            log.startOffset(),
                            stable,
                            stable),
                    replica.logs().writerEpoch(log.id()));
        }
        if (stable < log.endOffset() && batch.writerEpoch() > replica.logs().writerEpoch(log.id())) {
            throw ServiceException.of(
                    ServiceException.Code.OVERLOADED, LogLookup.hidden(log, stable) + "; try again when it has ended");
        }
    }

    /** @param plain the records in Walnut's encoding; null if they were not translated */
    private record Checked(
            ByteBuffer stored,
            int crc32c,
            RecordTimes times,
            @Nullable ByteBuffer plain) {}

    private static Checked check(PlainBatch batch, int count, BatchCheck check, LogPolicy policy)
            throws ServiceException {
        RecordTimes times = check.check(batch.records(), count, batch.crc32c());
        ByteBuffer stored = BatchCompression.compress(batch.records().asReadOnlyBuffer(), policy.codec());
        return new Checked(stored, batch.crc32c(), times, batch.records());
    }

    /** The Kafka port has compared the batch with the limit of its topic, which takes the place of the configured ones. */
    private Checked check(NewBatch batch, NewBatch.Transcoder transcoder, LogPolicy policy) throws ServiceException {
        int maxBytes = replica.supports(StateVersion.LARGE_BATCHES) ? largestBatchBytes : limits.batchBytes();
        NewBatch.KafkaRecords kafka = transcoder.open(policy, maxBytes);
        var check = new BatchCheck(maxBytes, policy);
        NewBatch.Summary summary = policy.codec() == 0 && batch.sizeBytes() <= maxBytes ? kafka.inspect() : null;
        if (summary == null || !canStoreKafkaBatches(summary.compressed())) {
            return check(kafka.transcode(), batch.count(), check, policy);
        }
        // Indexed keys are fingerprinted, and near a limit only the translation decides.
        ByteBuffer plain = policy.findsKeys() || !check.isWithinLimits(summary)
                ? check(kafka.transcode(), batch.count(), check, policy).plain
                : null;
        return new Checked(BatchCompression.markKafkaBatch(batch.records()), summary.crc32c(), summary.times(), plain);
    }

    /** Older releases cannot read such batches. While the cluster cannot switch, appends go on in Walnut's own encoding. */
    private boolean canStoreKafkaBatches(boolean worthAnUpgrade) {
        if (worthAnUpgrade
                && !replica.supports(StateVersion.KAFKA_BATCHES)
                && environment.nanoTime() - nextUpgradeNanos >= 0) {
            nextUpgradeNanos = environment.nanoTime() + UPGRADE_RETRY_NANOS;
            try {
                leader.requireStateVersion(StateVersion.KAFKA_BATCHES);
            } catch (ServiceException e) {
                return false;
            }
        }
        return replica.supports(StateVersion.KAFKA_BATCHES);
    }

    private long condition(NewBatch batch) {
        if (batch.expectedOffset().isPresent()) {
            return batch.expectedOffset().getAsLong(); // such a batch cannot be appended twice anyway
        }
        NewBatch.Stamp producer = batch.producer();
        if (producer != null && producer.anySequence() && replica.supports(StateVersion.ANY_SEQUENCE)) {
            return Command.ANY_SEQUENCE;
        }
        return producer != null
                        && producer.beganAt().isPresent()
                        && producer.sequence() == 0
                        && replica.supports(StateVersion.SETTINGS)
                ? AppendItem.producerBeganAt(producer.beganAt().getAsLong())
                : Command.ANY_OFFSET;
    }

    private void count(NewBatch appended, AppendReceipt receipt) {
        if (receipt.duplicate() && appended.keys().idempotencyKey() != null) {
            return;
        }
        meter.appended(appended.count(), appended.sizeBytes());
    }

    private long deadlineNanos(CallContext call) {
        long left = call.remainingNanos();
        return environment.nanoTime() + Math.min(timeoutNanos, left - Math.min(ANSWER_MARGIN_NANOS, left / 4));
    }

    private static final class Once implements Runnable {
        private final Runnable action;
        private final AtomicBoolean done = new AtomicBoolean();

        Once(Runnable action) {
            this.action = action;
        }

        @Override
        public void run() {
            if (done.compareAndSet(false, true)) {
                action.run();
            }
        }
    }
}
