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

/**
 * Verifies the sealed segments of a log again and again, in a thread of its own. {@link io.walnut.wal.Scrub} is the user's side
 * of it.
 */
public final class Scrubber {
    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);
    private static final long PAUSE_AFTER_FAILURE_NANOS = 1_000_000_000;
    private static final long MOST_NANOS_AT_ONCE = 100_000_000;

    private final EngineState state;
    private final Scrubbing.Every pace;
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

    Scrubber(EngineState state, Scrubbing.Every pace, ScrubListener listener) {
        this.state = state;
        this.pace = pace;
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
                sleepUntil(start + TimeUnit.NANOSECONDS.convert(pace.interval()));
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
                    new FrameCheck(segment, this::found, this::pace).run();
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
        pace(0); // so that an empty log does not make it spin
    }

    private void found(ScrubFinding finding) {
        LOG.warn(
                "scrub found damage segment={} lsn={}..{} byte={} {}",
                finding.segmentId(),
                finding.fromLsn(),
                finding.toLsn(),
                finding.position(),
                finding.detail());
        told(() -> state.options.observer().corrupt(new LsnRange(finding.fromLsn(), finding.toLsn())));
        told(() -> listener.found(finding));
        synchronized (this) {
            findings++; // counted after the listeners were told
        }
    }

    /** A listener that fails does not keep the other from being told. */
    private static void told(Runnable news) {
        try {
            news.run();
        } catch (RuntimeException | Error e) {
            LOG.error("a scrub listener failed; the scrub goes on", e);
        }
    }

    /** Waits as long as the rate limit requires after reading so many bytes. */
    private void pace(int read) {
        synchronized (this) {
            bytes += read;
        }
        long nanos = read == 0 ? MOST_NANOS_AT_ONCE : (long) (read * 1e9 / pace.bytesPerSecond());
        sleepUntil(System.nanoTime() + nanos);
    }

    private void sleepUntil(long nanoTime) {
        for (long left = nanoTime - System.nanoTime(); left > 0; left = nanoTime - System.nanoTime()) {
            if (closed) {
                throw new CancellationException();
            }
            LockSupport.parkNanos(this, Math.min(left, MOST_NANOS_AT_ONCE));
        }
        if (closed) {
            throw new CancellationException();
        }
    }
}
