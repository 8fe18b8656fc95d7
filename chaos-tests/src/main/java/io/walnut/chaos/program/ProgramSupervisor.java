package io.walnut.chaos.program;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Keeps a program running until it exits with 0, and kills it now and then. Thread-safe. */
final class ProgramSupervisor implements AutoCloseable {
    private static final Duration RESTART_PAUSE = Duration.ofSeconds(1);
    private static final Duration STOP_TIME = Duration.ofSeconds(10);
    private static final Duration POLL = Duration.ofMillis(20);

    /** A program is not started again if each of its first so many runs has failed within {@link #SHORT_RUN}. */
    static final int FAILED_STARTS = 20;

    static final Duration SHORT_RUN = Duration.ofSeconds(10);

    private final ProcessBuilder command;
    private final Random random;
    private final LongSupplier clock;
    private final List<ProgramVerdict.Exit> exits = new CopyOnWriteArrayList<>();
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final Thread thread = Thread.ofPlatform().daemon().name("program").unstarted(this::supervise);

    private volatile @Nullable Duration killEvery;
    private volatile @Nullable IOException failure;
    private volatile boolean hasStayedUp;

    ProgramSupervisor(ProcessBuilder command, @Nullable Duration killEvery, long seed, LongSupplier clock) {
        this.command = command;
        this.killEvery = killEvery;
        this.random = new Random(seed);
        this.clock = clock;
    }

    void start() {
        thread.start();
    }

    private void supervise() {
        try {
            while (runOnce() && !neverStaysUp() && !stopped.await(RESTART_PAUSE.toMillis(), TimeUnit.MILLISECONDS)) {}
        } catch (IOException e) {
            failure = e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns whether to start the program again. */
    private boolean runOnce() throws IOException, InterruptedException {
        Duration mean = killEvery;
        long killNanos = clock.getAsLong() + (mean == null ? 0 : (long) (mean.toNanos() * random.nextDouble(0.5, 1.5)));
        long beganNanos = clock.getAsLong();
        Process process = command.start();
        try {
            while (!process.waitFor(POLL)) {
                if (clock.getAsLong() - beganNanos > SHORT_RUN.toNanos()) {
                    hasStayedUp = true;
                }
                if (stopped.getCount() == 0) {
                    end(process, STOP_TIME);
                    return false;
                }
                if (killEvery != null && clock.getAsLong() >= killNanos) {
                    end(process, Duration.ZERO);
                    exits.add(new ProgramVerdict.Exit(clock.getAsLong(), true, process.exitValue()));
                    return true;
                }
            }
            exits.add(new ProgramVerdict.Exit(clock.getAsLong(), false, process.exitValue()));
            return process.exitValue() != 0;
        } finally {
            process.destroyForcibly();
        }
    }

    /** Ends a process and its descendants, with SIGTERM first if there is time for that. */
    static void end(Process process, Duration grace) throws InterruptedException {
        List<ProcessHandle> all = Stream.concat(Stream.of(process.toHandle()), process.descendants())
                .toList();
        if (grace.isPositive()) {
            all.forEach(ProcessHandle::destroy);
            for (long begin = System.nanoTime();
                    all.stream().anyMatch(ProcessHandle::isAlive) && System.nanoTime() - begin < grace.toNanos(); ) {
                Thread.sleep(POLL);
            }
        }
        all.forEach(ProcessHandle::destroyForcibly);
        process.waitFor();
    }

    boolean neverStaysUp() {
        return !hasStayedUp && exits.size() >= FAILED_STARTS && exits.stream().allMatch(ProgramVerdict.Exit::isCrash);
    }

    void stopKilling() {
        killEvery = null;
    }

    List<ProgramVerdict.Exit> exits() {
        return List.copyOf(exits);
    }

    /** Throws if the program could not be started. */
    void requireStarted() throws IOException {
        if (failure != null) {
            throw new IOException("cannot start the program: " + failure.getMessage(), failure);
        }
    }

    @Override
    public void close() {
        stopped.countDown();
        Uninterruptibles.joinUninterruptibly(thread);
    }
}
