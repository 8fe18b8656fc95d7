package io.walnut.wal.internal.engine;

import io.walnut.wal.LsnRange;
import io.walnut.wal.Scrubbing;
import io.walnut.wal.internal.recovery.FrameCheck;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.recovery.ScrubCoverage;
import io.walnut.wal.recovery.ScrubFinding;
import io.walnut.wal.recovery.ScrubListener;
import java.util.concurrent.CancellationException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Verifies the sealed segments of a log repeatedly, in a thread of its own. Users control it through {@code Scrub}. */
public final class Scrubber {
    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);
    private static final long PAUSE_AFTER_FAILURE_NANOS = 1_000_000_000;
    private static final long MAX_SLEEP_NANOS = 100_000_000;

    private final EngineState state;
    private final Scrubbing.Every schedule;
    private final ScrubListener listener;
    private final Thread thread;
    private volatile boolean closed;

    // Written by the thread, read by any; guarded by this.
    private long passes;
    private long passLsn;
    private long passBegan;
    private long passEnded;
    private long nanosOfLastPass;
    private long segments;
    private long bytes;
    private long findings;

    Scrubber(EngineState state, Scrubbing.Every schedule, ScrubListener listener) {
        this.state = state;
        this.schedule = schedule;
        this.listener = listener;
        this.thread = Thread.ofPlatform().daemon().name("wal-scrub").unstarted(this::loop);
    }

    void start() {
        thread.start();
    }

    /** How far the scrub has come. */
    public synchronized ScrubCoverage coverage() {
        long now = state.options.nanoClock().getAsLong();
        return new ScrubCoverage(
                passes, passLsn, nanosOfLastPass, passes == 0 ? 0 : now - passEnded, segments, bytes, findings);
    }

    /** Returns when the scrub no longer uses the log. */
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        boolean interrupted = false;
        while (!Thread.currentThread().equals(thread) && thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether the thread has ended. Only meaningful after {@link #start}. */
    boolean hasEnded() {
        return !thread.isAlive();
    }

    private void loop() {
        try {
            while (!closed) {
                long start = System.nanoTime();
                attemptPass();
                sleepUntil(start + TimeUnit.NANOSECONDS.convert(schedule.interval()));
            }
        } catch (CancellationException e) {
            LOG.debug("the scrub of {} ends", state.storage.describe());
        }
    }

    private void attemptPass() {
        try {
            pass();
        } catch (CancellationException e) {
            throw e;
        } catch (RuntimeException | Error e) {
            LOG.error("a scrub of {} failed; the next pass will try again", state.storage.describe(), e);
            sleepUntil(System.nanoTime() + PAUSE_AFTER_FAILURE_NANOS);
        }
    }

    private void pass() {
        synchronized (this) {
            passBegan = state.options.nanoClock().getAsLong();
            passLsn = state.segments.startLsn();
        }
        for (Segment segment : state.segments.all()) {
            if (segment.sealed() && segment.retain()) {
                try {
                    new FrameCheck(segment, this::found, this::throttle).run();
                } finally {
                    segment.release();
                }
                synchronized (this) {
                    segments++;
                    passLsn = Math.max(passLsn, segment.endLsn());
                }
            }
        }
        synchronized (this) {
            passes++;
            passEnded = state.options.nanoClock().getAsLong();
            nanosOfLastPass = passEnded - passBegan;
        }
        throttle(0); // so that an empty log does not make it spin
    }

    private void found(ScrubFinding finding) {
        LOG.warn(
                "scrub found damage segment={} lsn={}..{} byte={} {}",
                finding.segmentId(),
                finding.fromLsn(),
                finding.toLsn(),
                finding.position(),
                finding.detail());
        notifySafely(() -> state.options.observer().corrupt(new LsnRange(finding.fromLsn(), finding.toLsn())));
        notifySafely(() -> listener.found(finding));
        synchronized (this) {
            findings++; // counted after the listeners were notified
        }
    }

    /** A listener that fails does not keep the other from being notified. */
    private static void notifySafely(Runnable notification) {
        try {
            notification.run();
        } catch (RuntimeException | Error e) {
            LOG.error("a scrub listener failed; the scrub continues", e);
        }
    }

    /** Waits as long as the rate limit requires after reading so many bytes. */
    private void throttle(int read) {
        synchronized (this) {
            bytes += read;
        }
        long nanos = read == 0 ? MAX_SLEEP_NANOS : (long) (read * 1e9 / schedule.bytesPerSecond());
        sleepUntil(System.nanoTime() + nanos);
    }

    private void sleepUntil(long nanoTime) {
        for (long left = nanoTime - System.nanoTime(); left > 0; left = nanoTime - System.nanoTime()) {
            if (closed) {
                throw new CancellationException();
            }
            LockSupport.parkNanos(this, Math.min(left, MAX_SLEEP_NANOS));
        }
        if (closed) {
            throw new CancellationException();
        }
    }
}
