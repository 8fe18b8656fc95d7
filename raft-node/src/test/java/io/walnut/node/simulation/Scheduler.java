package io.walnut.node.simulation;

import com.google.common.base.Strings;
import com.google.common.base.Throwables;
import com.google.common.collect.Iterables;
import com.google.common.math.LongMath;
import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.wal.logs.check.Threshold;
import java.lang.reflect.InaccessibleObjectException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.AbstractOwnableSynchronizer;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Runs the threads of a simulation one at a time, in an order and on a clock that depend only on the seed. They are virtual threads
 * whose only carrier is the <em>driver</em>, the thread that created the scheduler. A thread runs until it blocks, and time passes only
 * when the driver lets it.
 *
 * <p>A thread must not block while it holds a monitor that another one needs, because the JVM would wake the other at a time of its own.
 * If a thread outside the simulation holds a monitor or the lock of the logger, the whole simulation waits for it.
 */
public final class Scheduler implements AutoCloseable {
    private static final long START_MS = Instant.parse("2030-01-01T00:00:00Z").toEpochMilli();
    private static final int MAX_TURNS_AT_ONE_TIME = 1_000_000;
    private static final Duration CLOSE_TIME = Duration.ofMinutes(2);
    private static final Duration LONGEST_OUTSIDE_LOCK = Duration.ofSeconds(30);

    private final Thread driver = Thread.currentThread();

    /** By the number of the thread, because the order in which threads are woken may depend on identity hash codes. */
    private final NavigableMap<Long, Turn> ready = new TreeMap<>();

    /** Tells the driver that a thread outside the simulation has woken {@link #running}. */
    private final Semaphore released = new Semaphore(0);

    private volatile Thread running;

    /** The last thread that has waited for an outside lock. Inspecting its stack can make the JVM report the lock's release twice. */
    private volatile Thread lastDelayed;

    private final NavigableSet<Timer> timers = new TreeSet<>(
            Comparator.comparingLong((Timer timer) -> timer.dueNanos).thenComparingLong(timer -> timer.number));
    private final Set<Thread> threads = new LinkedHashSet<>();
    private final List<String> trace = new ArrayList<>();
    private final AtomicReference<Throwable> failure = new AtomicReference<>();
    private SplittableRandom generator;
    private long nanos;
    private long timerCount;
    private long turns;
    private long jumps;
    private String step = "start";

    private record Turn(Thread thread, Runnable work) {}

    /** An action that the driver runs at a simulated time. */
    public final class Timer {
        private final long number = timerCount++;
        private final long dueNanos;
        private final Runnable action;

        private Timer(long dueNanos, Runnable action) {
            this.dueNanos = dueNanos;
            this.action = action;
        }

        /** Returns false if the action has run already. */
        public boolean cancel() {
            return timers.remove(this);
        }
    }

    public Scheduler(long seed) {
        generator = new SplittableRandom(seed);
    }

    /** The JDK has no public way to give virtual threads another scheduler. */
    private static Thread.Builder.OfVirtual builderOn(Executor scheduler) {
        try {
            var constructor = Thread.ofVirtual().getClass().getDeclaredConstructor(Executor.class);
            constructor.setAccessible(true);
            return constructor.newInstance(scheduler);
        } catch (ReflectiveOperationException | InaccessibleObjectException e) {
            throw new IllegalStateException(
                    "the simulation needs JDK 25 with --add-opens=java.base/java.lang=ALL-UNNAMED", e);
        }
    }

    private void makeReady(Turn turn) {
        Thread caller = Thread.currentThread();
        if (caller.equals(driver) || threads.contains(caller)) {
            ready.put(turn.thread.threadId(), turn);
        } else if (turn.thread.equals(running)) {
            released.release();
        } else if (!turn.thread.equals(lastDelayed)) {
            fail(new BrokenRule("determinism", "a simulated thread was woken by " + caller));
        }
    }

    /** Keeps a turn going while its thread waits for an outside lock. The driver could otherwise queue behind it, and wait for ever. */
    private void run(Turn turn) {
        running = turn.thread;
        do {
            turn.work.run();
        } while (waitsForOutside(turn.thread) && awaitRelease(turn.thread));
        running = null;
        if (released.drainPermits() > 0 && !turn.thread.equals(lastDelayed)) {
            fail(new BrokenRule("determinism", turn.thread + " was woken from outside the simulation"));
        }
    }

    private boolean waitsForOutside(Thread thread) {
        return switch (thread.getState()) {
            case BLOCKED -> true;
            case RUNNABLE -> !ready.containsKey(thread.threadId()) || isLogging(thread); // the lock is free already
            case WAITING -> LockSupport.getBlocker(thread) instanceof AbstractOwnableSynchronizer && isLogging(thread);
            default -> false;
        };
    }

    private static boolean isLogging(Thread thread) {
        return Stream.of(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().startsWith("ch.qos.logback."));
    }

    private boolean awaitRelease(Thread thread) {
        lastDelayed = thread;
        // The JVM lets the driver deliver a release that comes while the thread is being unmounted or inspected.
        if (ready.remove(thread.threadId()) != null
                || Uninterruptibles.tryAcquireUninterruptibly(released, LONGEST_OUTSIDE_LOCK)) {
            return true;
        }
        fail(new BrokenRule("determinism", thread + " is blocked at " + Arrays.toString(thread.getStackTrace())));
        return false;
    }

    // ---- for the driver and the threads

    /** Returns the generator for decisions that are made while threads run. */
    public RandomGenerator random() {
        return () -> generator.nextLong();
    }

    public long nanoTime() {
        return nanos;
    }

    /** Returns the time of a clock that is right. */
    public long millis() {
        return START_MS + nanos / 1_000_000;
    }

    /** Returns when a clock that is right began to show a time. */
    public long nanoTimeAt(long millis) {
        return (millis - START_MS) * 1_000_000;
    }

    /** The action must not block. */
    public Timer after(long delayNanos, Runnable action) {
        var timer = new Timer(LongMath.saturatedAdd(nanos, Math.max(0, delayNanos)), action);
        timers.add(timer);
        return timer;
    }

    /** Returns an unstarted thread. Anything that it throws fails the run. */
    Thread newThread(String name, Runnable task) {
        Thread[] self = new Thread[1];
        ScopedValue.Carrier thresholds = Threshold.currentScope();
        Thread thread = builderOn(work -> makeReady(new Turn(self[0], work)))
                .name(name)
                .unstarted(() -> {
                    try {
                        thresholds.run(task);
                    } catch (RuntimeException | Error e) {
                        fail(e);
                    } finally {
                        threads.remove(Thread.currentThread());
                    }
                });
        self[0] = thread;
        threads.add(thread);
        return thread;
    }

    public boolean isDriver() {
        return Thread.currentThread().equals(driver);
    }

    /** Adds a sentence to the trace. It must not depend on anything but the seed, as a temporary path would. */
    public void say(String sentence) {
        trace.add(Strings.padStart(step, 5, ' ') + "  " + sentence);
    }

    /** Fails the run after the current turn, even if the code under test would catch an exception. */
    public void fail(Throwable cause) {
        failure.compareAndSet(null, cause);
    }

    // ---- for the driver

    /** Runs threads and due timers until all threads are blocked. No time passes. */
    public void runReady() {
        for (int left = MAX_TURNS_AT_ONE_TIME; failure.get() == null; left--) {
            if (left == 0) {
                fail(new BrokenRule("progress", "threads keep running although no time passes"));
            } else if (!timers.isEmpty() && timers.first().dueNanos <= nanos) {
                timers.removeFirst().action.run();
            } else if (ready.isEmpty()) {
                return;
            } else {
                turns++;
                run(ready.remove(Iterables.get(ready.keySet(), generator.nextInt(ready.size()))));
            }
        }
        Throwable cause = failure.getAndSet(null);
        Throwables.throwIfUnchecked(cause);
        throw new IllegalStateException(cause);
    }

    /** Lets time pass from timer to timer. */
    public void runFor(Duration duration) {
        runUntil(() -> false, duration);
    }

    /** Returns false if the condition still does not hold after {@code limit}. */
    public boolean runUntil(BooleanSupplier condition, Duration limit) {
        long end = nanos + limit.toNanos();
        for (runReady(); !condition.getAsBoolean(); runReady()) {
            if (nanos == end) {
                return false;
            }
            nanos = timers.isEmpty() ? end : Math.min(end, timers.first().dueNanos);
        }
        return true;
    }

    /** Moves the clocks at once, as if all machines had been suspended. Each periodic task then runs once, not once for each period. */
    public void jump(Duration duration) {
        runReady();
        jumps++;
        nanos += duration.toNanos();
        runReady();
    }

    /** Runs a blocked thread at once, so that this interrupt cannot hide one from another thread. */
    void interruptAndRun(Thread thread) {
        thread.interrupt();
        Optional.ofNullable(ready.remove(thread.threadId())).ifPresent(this::run);
    }

    public long jumps() {
        return jumps;
    }

    /** Sets the label of the following sentences of the trace. */
    void beginStep(String label) {
        step = label;
    }

    void reseed(long seed) {
        generator = new SplittableRandom(seed);
    }

    List<String> trace() {
        return List.copyOf(trace);
    }

    long turns() {
        return turns;
    }

    /** Interrupts the remaining threads and lets them end, because the JVM would otherwise keep them and all that they refer to. */
    @Override
    public void close() {
        for (int attempts = threads.size() + 1; attempts > 0 && !threads.isEmpty(); attempts--) {
            List.copyOf(threads).forEach(Thread::interrupt);
            try {
                jump(CLOSE_TIME);
            } catch (RuntimeException | AssertionError e) {
                // The run has its result, and these threads find their world closed.
            }
        }
    }
}
