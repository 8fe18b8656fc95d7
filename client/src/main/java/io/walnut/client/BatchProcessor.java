package io.walnut.client;

import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.ErrorCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the records of a {@link LeasedLog} to the handler, and stores the results. It halves batches and writes dead letters; any other
 * failure is thrown, and ends the lease. Each commit is a compare-and-set of the cursor, so at most one attempt for a record takes effect.
 * Used only by the thread that processes the log, unless a method says otherwise.
 */
final class BatchProcessor {
    private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

    /** A limit that has been halved doubles after this many commits, so that few calls of the handler are wasted. */
    private static final int COMMITS_BEFORE_GROWTH = 16;

    /** After this many failed conditions on a key in a row, the lease ends, so that a listener loads its state again. */
    private static final int MAX_CONFLICTS = 8;

    /** When a handler for single records returns, the cursor moves if the first finished record began this long ago. */
    private static final long STORE_AFTER_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * The settings that all logs of a worker share.
     *
     * @param oneByOne whether the handler takes single records
     */
    record Options(
            Worker.Handler handler,
            boolean oneByOne,
            Worker.Listener listener,
            int maxRecords,
            @Nullable DeadLetterPolicy deadLetters) {}

    /** A call of the handler, for so many records from an offset on. */
    record Call(long offset, int records, long beganNanos) {}

    private final Walnut walnut;
    private final CursorLease lease;
    private final Options options;
    private final CountDownLatch stopped;
    private final Consumer<Throwable> onFailure;

    /** The finished records without results, which the cursor has yet to pass. They share a commit, so that a quick handler stays quick. */
    private final List<StoredRecord> finished = new ArrayList<>();

    /** The latest call of the handler, until its records are finished. */
    private volatile @Nullable Call call;

    /** The offset of the record below the cursor that is being processed again, or -1. */
    private long redelivered = -1;

    /** While the handler runs, the holder of this lock may use {@code finished} and {@code cursor}. */
    private final ReentrantLock besideCall = new ReentrantLock();

    /** When the running call of the listener began, if there is one. */
    private volatile @Nullable Long listeningSinceNanos;

    private volatile boolean calling;
    private long storeByNanos;
    private volatile long cursor;
    private int limit;
    private int commitsAtLimit;

    BatchProcessor(
            Walnut walnut, CursorLease lease, Options options, CountDownLatch stopped, Consumer<Throwable> onFailure) {
        this.walnut = walnut;
        this.lease = lease;
        this.options = options;
        this.stopped = stopped;
        this.onFailure = onFailure;
        this.cursor = lease.offset();
        this.limit = options.maxRecords();
    }

    long cursor() {
        return cursor;
    }

    /** Returns the call whose records hold up the log, if there is one. Thread-safe. */
    @Nullable
    Call call() {
        return call;
    }

    /** Returns whether the handler is running. Thread-safe. */
    boolean isCalling() {
        return calling;
    }

    interface ListenerCall {
        void run(Worker.Listener listener) throws Exception;
    }

    void callListener(ListenerCall call) throws Exception {
        listeningSinceNanos = System.nanoTime();
        try {
            call.run(options.listener());
        } finally {
            listeningSinceNanos = null;
        }
    }

    /** Returns how long the current call of the listener has been running, or zero. Thread-safe. */
    Duration listening() {
        Long since = listeningSinceNanos;
        return since == null ? Duration.ZERO : Duration.ofNanos(System.nanoTime() - since);
    }

    /** Moves the cursor past all of the records, unless the work is stopped first. */
    void process(List<StoredRecord> records) throws Exception {
        if (!options.oneByOne()) {
            processInBatches(records);
            return;
        }
        try {
            for (int i = 0; i < records.size() && stopped.getCount() > 0; i++) {
                processAlone(records.get(i));
            }
        } catch (Exception | Error e) {
            boolean unused = Thread.interrupted(); // it was meant for the handler, and the thread is about to end
            try {
                storeFinished();
            } catch (Exception alsoFailed) {
                e.addSuppressed(alsoFailed);
            }
            throw e;
        }
        storeFinished();
    }

    private void storeFinished() throws Exception {
        if (!finished.isEmpty()) {
            List<StoredRecord> records = takeFinished(List.of());
            commit(List.of(), records.get(records.size() - 1).offset() + 1);
            callListener(listener -> listener.committed(lease.log(), records, List.of()));
        }
    }

    /** Moves the cursor past the finished records while the handler works on the next one, which may never end. Thread-safe. */
    void storeFinishedBesideCall() {
        besideCall.lock();
        try {
            long next = calling && !finished.isEmpty()
                    ? finished.get(finished.size() - 1).offset() + 1
                    : 0;
            if (next > cursor) {
                commitBesideCall(next); // the listener must wait for the end of the call
            }
        } finally {
            besideCall.unlock();
        }
    }

    /** A repeat after a lost answer finds the cursor moved. As a failure, that would end the lease, and the running call would be repeated. */
    private void commitBesideCall(long next) {
        try {
            commit(List.of(), next);
        } catch (WalnutException.CursorMoved e) {
            if (e.cursorOffset() != next) {
                throw e;
            }
            passed(next);
        }
    }

    private List<LogAppend> callHandler(List<StoredRecord> records) throws Exception {
        call = new Call(records.get(0).offset(), records.size(), System.nanoTime());
        calling = true;
        try {
            return List.copyOf(Objects.requireNonNull(
                    options.handler().process(lease.log(), new ArrayList<>(records)),
                    "the handler returned null; expected a list, which may be empty"));
        } finally {
            besideCall.lock();
            try {
                calling = false;
            } finally {
                besideCall.unlock();
            }
        }
    }

    private List<StoredRecord> takeFinished(List<StoredRecord> latest) {
        finished.addAll(latest);
        List<StoredRecord> all = List.copyOf(finished);
        finished.clear();
        return all;
    }

    private void processInBatches(List<StoredRecord> records) throws Exception {
        for (int from = 0; from < records.size() && stopped.getCount() > 0; ) {
            List<StoredRecord> batch = records.subList(from, from + Math.min(limit, records.size() - from));
            from += batch.size();
            if (batch.size() == 1) {
                processAlone(batch.get(0));
            } else if (attempt(batch) != null) {
                processInBatches(batch.subList(0, batch.size() / 2));
                processInBatches(batch.subList(batch.size() / 2, batch.size()));
            }
        }
    }

    /** Moves the cursor past records that no longer exist. */
    void skipTo(long offset) {
        commit(List.of(), offset);
    }

    /** Processes a record below the cursor again, and stores that it is finished, unless the work is stopped first. */
    void redeliver(StoredRecord record) throws Exception {
        redelivered = record.offset();
        try {
            processAlone(record);
        } finally {
            redelivered = -1;
        }
    }

    /** Stores that the records from an offset up to an end cannot be delivered again, because they no longer exist. */
    void skipRedeliveries(long offset, long endOffset) {
        var move = move(cursor).setRedeliveredOffset(offset).setRedeliveredEnd(endOffset);
        walnut.atomicAppends.append(request(List.of(), move));
    }

    private void processAlone(StoredRecord record) throws Exception {
        for (int attempts = 1; ; attempts++) {
            Exception failure = attempt(List.of(record));
            if (failure == null) {
                return;
            }
            DeadLetterPolicy policy = Objects.requireNonNull(options.deadLetters(), "otherwise the failure is thrown");
            boolean last = attempts == policy.attempts();
            // Also after the last attempt: the handler may have failed because its program is shutting down.
            if (stopped.await(last ? 0 : policy.pause().toNanos(), TimeUnit.NANOSECONDS)) {
                return;
            }
            if (last) {
                giveUp(record, failure, policy);
                return;
            }
        }
    }

    /** Returns null if the results are stored, or a failure for which one of the records, or their number, may be the reason. */
    private @Nullable Exception attempt(List<StoredRecord> records) throws Exception {
        for (int conflicts = 1; ; conflicts++) {
            if (finished.isEmpty()) {
                storeByNanos = System.nanoTime() + STORE_AFTER_NANOS;
            }
            List<LogAppend> results;
            try {
                results = callHandler(records);
            } catch (Exception | StackOverflowError e) { // deeply nested input overflows the stack of a parser
                if (options.deadLetters() == null
                        || Thread.currentThread().isInterrupted()
                        || !DeadLetterPolicy.countsAsAttempt(e)) {
                    throw e;
                }
                report(e);
                return e instanceof Exception exception ? exception : new ExecutionException(e);
            }
            if (options.oneByOne() && Thread.currentThread().isInterrupted()) {
                throw new InterruptedException("the handler was interrupted, so its record may be unfinished");
            }
            if (options.oneByOne()
                    && results.isEmpty()
                    && redelivered < 0
                    && !options.listener().keepsState()) {
                finished.addAll(records);
                call = null;
                if (System.nanoTime() - storeByNanos >= 0) {
                    storeFinished();
                }
                return null;
            }
            try {
                commit(
                        WorkerResults.join(results, records.size()),
                        records.get(records.size() - 1).offset() + 1);
            } catch (WalnutException.KeyMismatch e) {
                // Another writer came first, which is not the fault of a record.
                if (e.mayHaveBeenApplied()
                        || conflicts >= MAX_CONFLICTS
                        || stopped.await(
                                ThreadLocalRandom.current().nextLong(1L << conflicts), TimeUnit.MILLISECONDS)) {
                    throw e;
                }
                continue;
            } catch (WorkerResults.NotJoinable e) {
                if (e.isTransient && conflicts < MAX_CONFLICTS) {
                    continue;
                }
                return refused(e, records.size());
            } catch (WalnutException e) {
                return refused(e, records.size());
            }
            call = null;
            if (++commitsAtLimit == COMMITS_BEFORE_GROWTH) {
                setLimit((int) Math.min(options.maxRecords(), 2L * limit));
            }
            callListener(listener -> listener.committed(lease.log(), takeFinished(records), results));
            return null;
        }
    }

    /** Returns the failure if a smaller batch or a dead letter can get past it, and otherwise throws it. */
    private Exception refused(Exception failure, int records) throws Exception {
        if (failure instanceof WalnutException e && (e.mayHaveBeenApplied() || !refusesContent(e))) {
            throw failure;
        }
        if (records > 1
                && (failure instanceof WalnutException.RecordTooLarge
                        || failure instanceof WorkerResults.NotJoinable)) {
            setLimit((records + 1) / 2);
        } else if (options.deadLetters() != null) {
            report(failure);
        } else {
            throw failure;
        }
        return failure;
    }

    private void report(Throwable failure) throws Exception {
        storeFinished(); // first, because the leader takes a move of the cursor for the end of a failure
        onFailure.accept(failure);
    }

    private void setLimit(int records) {
        limit = records;
        commitsAtLimit = 0;
    }

    private static boolean refusesContent(WalnutException failure) {
        return failure.code() == ErrorCode.ERROR_CODE_RECORD_TOO_LARGE
                || failure.code() == ErrorCode.ERROR_CODE_INVALID_ARGUMENT
                || failure instanceof WalnutException.IdempotencyConflict;
    }

    private void giveUp(StoredRecord record, Exception failure, DeadLetterPolicy policy) throws Exception {
        try {
            policy.log().refresh();
        } catch (WalnutException.LogNotFound e) {
            walnut.createLogIfAbsent(policy.log().name());
        }
        DeadLetter letter = new DeadLetter(
                lease.log(), record.offset(), lease.cursor(), policy.attempts(), DeadLetter.describe(failure), true);
        DeadLetter stored = storeAsMuchAsFits(letter, record, policy.log());
        call = null;
        LOG.warn(
                "group={} log={} offset={}: moved the record to the dead-letter log {}",
                letter.group(),
                letter.log(),
                letter.offset(),
                policy.log().name());
        callListener(listener -> listener.deadLettered(stored));
    }

    /** Stores a dead letter, shortening it until it fits, and returns the version that was stored. */
    private DeadLetter storeAsMuchAsFits(DeadLetter whole, StoredRecord record, PartitionedLog log) {
        for (DeadLetter letter = whole; ; ) {
            try {
                store(letter, record, log);
                return letter;
            } catch (WalnutException.RecordTooLarge e) {
                if (letter.complete() && copy(letter, record, log)) {
                    return letter;
                }
                letter = letter.smaller().orElseThrow(() -> e);
            }
        }
    }

    /** Asks the node to copy the record into the dead-letter log, for a letter too large to append. Returns false if the node cannot. */
    private boolean copy(DeadLetter letter, StoredRecord record, PartitionedLog log) {
        String target = log.split(List.of(record.record())).get(0).log();
        long next = record.offset() + 1;
        var move = move(next).setDeadLetter(true).build();
        try {
            if (!walnut.groups().copy(lease.log(), record.offset(), target, letter.headers(), move)) {
                return false;
            }
        } catch (WalnutException.RecordTooLarge | WalnutException.OffsetTrimmed e) {
            return false;
        }
        passed(next);
        return true;
    }

    private void store(DeadLetter letter, StoredRecord record, PartitionedLog log) {
        List<LogAppend> appends = log.split(List.of(letter.toRecord(record.record())));
        String name = appends.get(0).log();
        if (walnut.details(name).settings().compactByKey()) {
            throw new IllegalStateException(
                    "the dead-letter log '" + name
                            + "' is compacted by key, which would remove dead letters; turn that setting off, or choose another log");
        }
        long next = record.offset() + 1;
        walnut.atomicAppends.append(request(appends, move(next).setDeadLetter(true)));
        passed(next);
    }

    private void commit(List<LogAppend> results, long next) {
        walnut.topics.appendAll(results, request(results, move(next)), walnut.atomicAppends::append);
        passed(next);
    }

    private static AppendAllRequest request(List<LogAppend> appends, io.walnut.protocol.v1.CursorMove.Builder move) {
        return AtomicAppends.request(appends).toBuilder().addMoves(move).build();
    }

    /** Returns the move that finishes the records below {@code next}, or the one that is being processed again. */
    private io.walnut.protocol.v1.CursorMove.Builder move(long next) {
        var move =
                CursorMove.of(lease.log(), lease.cursor(), cursor, Math.max(cursor, next))
                        .under(lease)
                        .protocol()
                        .toBuilder();
        return redelivered < 0 ? move : move.setRedeliveredOffset(redelivered);
    }

    private void passed(long next) {
        cursor = Math.max(cursor, next);
    }
}
