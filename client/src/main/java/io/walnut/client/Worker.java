package io.walnut.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One of several workers, in any processes, that share a set of logs. Obtained from {@link Walnut#worker}.
 *
 * <pre>{@code
 * Worker worker = walnut.worker("billing", "orders")
 *         .start((log, orders) -> orders.stream().map(order -> LogAppend.to("invoices", invoice(order))).toList());
 * }</pre>
 *
 * <p>Each worker leases the group's cursor in an even share of its logs, counting only the workers that have the same logs. It stores the results of its handler together with the
 * move of the cursor, so each record has its results appended exactly once. The handler itself can see a record again after a
 * failure. When a worker dies, the others take over its logs once its leases have expired. Thread-safe.
 *
 * <p>If a topic has grown, a partition waits until the group has processed the records from before the growth in its other partitions, so
 * that the records of a key stay in order.
 *
 * <p>A record that is {@linkplain ConsumerGroups#redeliver delivered again} reaches the handler on its own, between two other calls for its log.
 *
 * <p>Workers extend their leases and rebalance in rounds, three times per lease, and as soon as they get a record from after a growth.
 * A call of the handler gets fewer records than the maximum if they reach 1 MiB. If their results are too large for one append, the
 * handler is called again with each half of them.
 */
public final class Worker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

    /** After this time, the leader learns which records the handler is working on. */
    private static final Duration SLOW_CALL = Duration.ofMinutes(1);

    /** Processes records. It is called for several logs at the same time, each in a thread of its own, which it may block. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Returns what to append for these records. If it throws, nothing is stored, and the records are delivered again.
         *
         * @param records one or more records of the log, in order
         * @return may be empty. Appends to the same log are joined. If they have different conditions, idempotency keys or conditions on
         *     keys, the handler is called again with fewer records. It is also called again if a condition on a key fails
         */
        List<LogAppend> process(String log, List<StoredRecord> records) throws Exception;
    }

    /** Processes one record at a time, and is otherwise like a {@link Handler}. */
    @FunctionalInterface
    public interface RecordHandler {
        /** Returns what to append for the record, which is stored before the next call. If it throws, only this record is delivered again. */
        List<LogAppend> process(String log, StoredRecord record) throws Exception;
    }

    /**
     * Lets a worker keep state for each log. The methods run in the thread that calls the handler for that log, so they may block, and
     * never overlap with it. If one throws, the worker gives up the log, which is then assigned again.
     *
     * <p>The handler can see a record several times. It should therefore only read the state, and leave changes to {@link #committed}.
     */
    public interface Listener {
        /**
         * Called before the first records of a log. Load the state here: all results for the records below the offset are stored, and no
         * earlier worker can store any more.
         */
        default void assigned(String log, long offset) throws Exception {}

        /**
         * Called when the results of the latest call of the handler for this log are stored. If the worker cannot find out whether they
         * are, it calls {@link #lost} instead.
         *
         * @param results what the handler returned, including appends that were skipped because their idempotency key was a repeat
         */
        default void committed(String log, List<StoredRecord> records, List<LogAppend> results) throws Exception {}

        /**
         * Returns whether the handler reads what {@link #committed} changes. If it does not, the records for which a {@link RecordHandler}
         * returns nothing share a commit, which is much faster, and are reported together.
         */
        default boolean keepsState() {
            return true;
        }

        /** Called instead of {@link #committed} when a record has been moved to the dead-letter log. */
        default void deadLettered(DeadLetter letter) throws Exception {}

        /**
         * Called once after each {@link #assigned}, when the worker stops processing the log for any reason. Drop the state here. If the
         * lease has expired, another worker may already have the log.
         */
        default void lost(String log) {}
    }

    /** Builds a {@link Worker}. Not thread-safe. */
    public static final class Builder {
        private final Walnut walnut;
        private final String group;
        private final Supplier<Collection<String>> logs;
        private final Set<String> names;
        private Listener listener = new Listener() {
            @Override
            public boolean keepsState() {
                return false;
            }
        };
        private @Nullable DeadLetterPolicy deadLetters;
        private Duration lease = Duration.ofSeconds(15);
        private int maxRecords = 100;
        private BiConsumer<String, Exception> onFailure;

        Builder(Walnut walnut, String group, Set<String> logs) {
            this(walnut, group, logs, () -> logs);
        }

        Builder(Walnut walnut, String group, PartitionedLog log) {
            this(walnut, group, Set.of(log.name()), log::refresh);
        }

        private Builder(Walnut walnut, String group, Set<String> names, Supplier<Collection<String>> logs) {
            if (names.isEmpty()) {
                throw new IllegalArgumentException("group '" + group + "' has no logs; expected 1 or more");
            }
            names.forEach(LogNames::check);
            this.walnut = walnut;
            this.group = LogNames.checkCursor(group);
            this.names = names;
            this.logs = logs;
            this.onFailure =
                    (log, failure) -> LOG.warn("group={} log={}: continuing after a failure", group, log, failure);
        }

        /** Sets how long the logs of a dead worker stay leased, from 100 ms to a day. The default is 15 s. */
        public Builder lease(Duration duration) {
            if (duration.compareTo(Duration.ofMillis(100)) < 0 || duration.compareTo(Duration.ofDays(1)) > 0) {
                throw new IllegalArgumentException("the lease is " + duration + "; expected 100 ms to 1 day");
            }
            lease = duration;
            return this;
        }

        /** Sets how many records the handler gets at most. The default is 100. */
        public Builder maxRecords(int records) {
            if (records < 1) {
                throw new IllegalArgumentException("maxRecords is " + records + "; expected 1 or more");
            }
            maxRecords = records;
            return this;
        }

        /**
         * Sets a listener for failures, which gets the name of the log as well. By default they are logged. The worker tries again
         * after each failure, except after {@link WalnutException.OffsetTrimmed}, where it continues at the start of the log, and
         * after an {@linkplain WalnutException.ChecksumMismatch#isLossAccepted accepted loss}, where it continues behind the lost records. An
         * {@link Error} is passed as the cause of an {@link ExecutionException}. A partition that waits after a growth reports {@link
         * WalnutException.Unavailable} whenever the partition that it waits for has made no progress for as long as a lease lasts.
         */
        public Builder onFailure(BiConsumer<String, Exception> listener) {
            onFailure = Objects.requireNonNull(listener, "listener");
            return this;
        }

        /** Sets the callbacks for a worker that keeps state. */
        public Builder listener(Listener callbacks) {
            listener = Objects.requireNonNull(callbacks, "callbacks");
            return this;
        }

        /** Like {@link #deadLetters(String, int, Duration)}, with a pause of one second. */
        public Builder deadLetters(String log, int attempts) {
            return deadLetters(log, attempts, Duration.ofSeconds(1));
        }

        /**
         * Gives up records that keep failing, which by default hold up their log. The worker halves a batch that fails until it has single
         * records. When one of them has used up its attempts, the worker appends it as a {@link DeadLetter} and moves the cursor past it,
         * in one atomic step.
         *
         * <p>An attempt fails if the handler throws, or if its results are too large, are malformed or reuse an idempotency key for other
         * records. Failed conditions, interrupts, and errors other than {@link StackOverflowError} do not count. Nor does a {@link
         * WalnutException} about an outage, a limit of the cluster, or a log that is missing, sealed or forbidden, even if the handler throws
         * it. The count starts again when the log is assigned again.
         *
         * @param log the dead-letter log, which may be partitioned. The worker creates it if it is missing
         * @param attempts 1 or more
         * @param pause between the attempts, up to a day
         */
        public Builder deadLetters(String log, int attempts, Duration pause) {
            if (attempts < 1) {
                throw new IllegalArgumentException("attempts is " + attempts + "; expected 1 or more");
            }
            if (pause.isNegative() || pause.compareTo(Duration.ofDays(1)) > 0) {
                throw new IllegalArgumentException("the pause is " + pause + "; expected 0 to 1 day");
            }
            if (names.stream().anyMatch(name -> includes(name, log) || includes(log, name))) {
                throw new IllegalArgumentException("group '" + group + "' would read its own dead letters from '" + log
                        + "'; choose another log for them");
            }
            deadLetters = new DeadLetterPolicy(walnut.partitioned(log), attempts, pause);
            return this;
        }

        private static boolean includes(String name, String log) {
            return log.matches(Pattern.quote(name) + "(/[0-9]+)?");
        }

        /** Starts a worker, and returns at once. Its threads do not keep the program alive. */
        public Worker start(Handler handler) {
            return start(Objects.requireNonNull(handler, "handler"), false);
        }

        /**
         * Like {@link #start(Handler)}, for a handler with effects of its own, such as sending mail. It gets no finished record again, unless the
         * process dies or loses its lease.
         */
        public Worker startForEach(RecordHandler handler) {
            Objects.requireNonNull(handler, "handler");
            return start((log, records) -> handler.process(log, records.get(0)), true);
        }

        private Worker start(Handler handler, boolean oneByOne) {
            Worker worker = new Worker(this, handler, oneByOne);
            worker.thread.start();
            return worker;
        }
    }

    private final Walnut walnut;
    private final String group;
    private final Supplier<Collection<String>> logs;
    private final Duration lease;
    private final BiConsumer<String, Exception> onFailure;
    private final BatchProcessor.Options options;
    private final WorkerRoster roster;
    private final GroupProgress progress;
    private final FailureReports reports;
    private final Map<String, LeasedLog> leased = new ConcurrentHashMap<>();
    private final CountDownLatch closing = new CountDownLatch(1);

    /** The logs for which this worker has lacked a permission, and the time of its last attempt. */
    private final Map<String, Long> forbidden = new ConcurrentHashMap<>();

    /** A permit ends the pause between two rounds. */
    private final Semaphore wakeUps = new Semaphore(0);

    /** The number of logs that the latest round has found. */
    private volatile int knownLogs;

    /** Not virtual, so that busy handlers cannot keep it from extending their leases. */
    private final Thread thread = ClientThreads.daemons("walnut-worker").newThread(this::run);

    private Worker(Builder settings, Handler handler, boolean oneByOne) {
        this.walnut = settings.walnut;
        this.group = settings.group;
        this.logs = settings.logs;
        this.lease = settings.lease;
        this.onFailure = settings.onFailure;
        this.options = new BatchProcessor.Options(
                handler, oneByOne, settings.listener, settings.maxRecords, settings.deadLetters);
        this.reports = new FailureReports(walnut, group);
        this.roster = new WorkerRoster(walnut, group, lease);
        this.progress = new GroupProgress(walnut.cluster, group, settings.names, lease, this::topicResized);
    }

    /** Returns the name under which this worker owns leases: the id of its process and a random part. */
    public String name() {
        return roster.name();
    }

    /** Returns the logs that this worker is working on, sorted by name. */
    public Set<String> logs() {
        Set<String> names = new TreeSet<>();
        working().forEach(log -> names.add(log.name()));
        return Collections.unmodifiableSet(names);
    }

    private List<LeasedLog> working() {
        return leased.values().stream().filter(LeasedLog::isWorking).toList();
    }

    private void run() {
        try {
            Deadline round;
            do {
                round = Deadline.in(lease.dividedBy(3), ClientClock.SYSTEM);
                try {
                    balance(round);
                } catch (RuntimeException | Error e) {
                    report(roster.log(), e);
                }
            } while (awaitNextRound(round));
            leased.values().forEach(LeasedLog::stop);
            Deadline end = Deadline.in(lease, ClientClock.SYSTEM);
            extendLeases();
            for (LeasedLog log : leased.values()) {
                log.awaitEnd(end);
            }
            roster.leave();
        } catch (InterruptedException | RuntimeException | Error e) {
            leased.values().forEach(LeasedLog::stop);
            report(roster.log(), e);
        }
    }

    /** Returns false if the worker should stop instead. */
    private boolean awaitNextRound(Deadline round) throws InterruptedException {
        if (wakeUps.tryAcquire(round.remainingNanos(), TimeUnit.NANOSECONDS)) {
            wakeUps.drainPermits();
        }
        return closing.getCount() > 0 && !isClientClosed();
    }

    /** Starts a round at once for new partitions, because the others wait for them at the next boundary. */
    private void topicResized(int partitions) {
        if (partitions > knownLogs) {
            wakeUps.release();
        }
    }

    /** Extends the leases, and gives up or takes logs until this worker has its share. */
    private void balance(Deadline round) {
        leased.values().removeIf(LeasedLog::hasEnded);
        extendLeases();
        leased.values().forEach(log -> log.reportIfSlowerThan(SLOW_CALL));
        Collection<String> all = logs.get();
        knownLogs = all.size();
        forbidden.keySet().retainAll(Set.copyOf(all));
        if (working().stream().anyMatch(log -> forbidden.containsKey(log.name()))) {
            forbidden.clear(); // the permissions have changed
        }
        forbidden.entrySet().stream()
                .min(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .ifPresent(log -> {
                    forbidden.put(log, System.nanoTime());
                    boolean unused = leased.containsKey(log) || take(log); // one in each round, in turn
                });
        // The share of a worker must consist of logs that it can get, or the others would leave some unread.
        List<String> others = all.stream()
                .filter(log -> !forbidden.containsKey(log))
                .collect(Collectors.toCollection(ArrayList::new));
        int share = roster.renewAndShare(others);
        List<LeasedLog> working = working().stream()
                .filter(log -> !forbidden.containsKey(log.name()))
                .toList();
        working.stream().skip(share).forEach(LeasedLog::stop);

        int missing = share - working.size();
        others.removeAll(leased.keySet());
        // Otherwise all workers would compete for the same logs, and a short round would never reach the last ones.
        Collections.shuffle(others);
        for (int i = 0; i < others.size() && missing > 0 && closing.getCount() > 0; i++) {
            missing -= take(others.get(i)) ? 1 : 0;
            if (round.passed()) {
                return;
            }
        }
    }

    private void extendLeases() {
        CompletableFuture.allOf(leased.values().stream().map(LeasedLog::extend).toArray(CompletableFuture<?>[]::new))
                .join();
    }

    private boolean take(String log) {
        try {
            AdminCalls.Leased taken = walnut.admin.lease(log, group, name(), lease, 0, progress.readsWholeTopicOf(log));
            LeasedLog work =
                    new LeasedLog(walnut, taken, lease, options, progress, reports, failure -> failed(log, failure));
            work.start(); // first, because the lease must not be extended if no thread can be started
            leased.put(log, work);
            return true;
        } catch (WalnutException.CursorLeased e) {
            return false;
        } catch (WalnutException e) {
            failed(log, e);
            return false;
        }
    }

    private void failed(String log, Throwable failure) {
        if (failure instanceof WalnutException.PermissionDenied) {
            forbidden.put(log, System.nanoTime());
        }
        report(log, failure);
    }

    private boolean isClientClosed() {
        return walnut.cluster.transport().isClosed();
    }

    private void report(String log, Throwable failure) {
        try {
            if (!isClientClosed()) {
                onFailure.accept(
                        log, failure instanceof Exception exception ? exception : new ExecutionException(failure));
            }
        } catch (RuntimeException | Error e) {
            LOG.warn("group={} log={}: the listener for failures threw an exception", group, log, e);
        }
    }

    /**
     * Lets running handlers finish, and hands the logs over to the other workers. Waits for that no longer than a lease lasts, and then interrupts
     * the handlers. An interrupt of this thread ends the wait. Close a worker before its client; otherwise the others must wait for its leases to expire.
     */
    @Override
    public void close() {
        closing.countDown();
        wakeUps.release();
        leased.values().forEach(LeasedLog::stop);
        try {
            thread.join(lease.toMillis());
            leased.values().forEach(LeasedLog::interrupt);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
