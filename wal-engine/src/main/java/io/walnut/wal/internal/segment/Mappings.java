package io.walnut.wal.internal.segment;

import io.walnut.wal.io.StorageFile;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether another segment may be mapped. The kernel limits the mappings of a process ({@code vm.max_map_count}). The
 * JVM needs some itself and crashes if it gets none, so an eighth of them is reserved for it, no matter what uses the rest.
 * Segments that are not mapped are read through their files. Thread-safe.
 */
final class Mappings {
    private static final Logger LOG = LoggerFactory.getLogger(Mappings.class);
    private static final String LIMIT = "/proc/sys/vm/max_map_count";
    private static final String IN_USE = "/proc/self/maps";
    private static final int RESERVED_PART = 8;
    private static final int COUNTED_PART = 64; // the mappings are counted again after this part of the limit was taken
    private static final long COUNTED_NANOS = 1_000_000_000;

    /**
     * How long no segment is mapped after a mapping was refused. The JVM reacts to each refusal with a full garbage
     * collection and a pause of 100 ms, which must not happen for every segment.
     */
    private static final long PAUSE_NANOS = 10_000_000_000L;

    /** The mappings of this process. Declared after the constants that its initialization needs. */
    static final Mappings OF_PROCESS = new Mappings(limit(), Mappings::inUse, System::nanoTime);

    private final long limit;
    private final LongSupplier inUse;
    private final LongSupplier nanoClock;

    // Guarded by this.
    private long countedNanos;
    private long available; // mappings that may be taken before the next count; negative if the last count found none
    private long refusedNanos;
    private boolean refused;

    /** {@code limit} is 0 if there is none; {@code inUse} must not throw. */
    Mappings(long limit, LongSupplier inUse, LongSupplier nanoClock) {
        this.limit = limit;
        this.inUse = inUse;
        this.nanoClock = nanoClock;
    }

    /** Returns whether the caller may map a segment, and if so, counts the mapping. */
    synchronized boolean take() {
        long now = nanoClock.getAsLong();
        if (refused && now - refusedNanos < PAUSE_NANOS) {
            return false;
        }
        refused = false;
        if (limit == 0) {
            return true;
        }
        if (available == 0 || now - countedNanos >= COUNTED_NANOS) {
            count(now);
        }
        if (available <= 0) {
            return false;
        }
        available--;
        return true;
    }

    private void count(long now) {
        boolean wereAvailable = available >= 0;
        countedNanos = now;
        long left = limit - limit / RESERVED_PART - inUse.getAsLong();
        available = left <= 0 ? -1 : Math.min(left, Math.max(1, limit / COUNTED_PART));
        if (wereAvailable && available < 0) {
            LOG.warn(
                    "the process has used up most of vm.max_map_count={}; further segments are read through their files,"
                            + " which is slower",
                    limit);
        }
    }

    /** Reports that a mapping failed. Returns whether it may succeed later, when the process has fewer mappings. */
    synchronized boolean refused(StorageFile file, Throwable why) {
        boolean exhausted = why.getCause() instanceof OutOfMemoryError; // thrown by FileChannel.map in this case
        LOG.warn("cannot map {}; reading through the file, which is slower: {}", file, why.toString());
        if (exhausted) {
            refused = true;
            refusedNanos = nanoClock.getAsLong();
        }
        return exhausted;
    }

    private static long limit() {
        try (InputStream file = new FileInputStream(LIMIT)) {
            byte[] text = new byte[64];
            int read = file.read(text); // the kernel returns the whole content in one read
            return Long.parseLong(new String(text, 0, Math.max(0, read), StandardCharsets.US_ASCII).strip());
        } catch (IOException | NumberFormatException e) {
            LOG.debug("cannot determine the maximum number of mappings", e);
            return 0;
        }
    }

    /** Counts the mappings of this process: the file has one line for each. */
    private static long inUse() {
        long lines = 0;
        try (InputStream maps = new FileInputStream(IN_USE)) {
            byte[] bytes = new byte[4096];
            for (int read = maps.read(bytes); read > 0; read = maps.read(bytes)) {
                for (int i = 0; i < read; i++) {
                    lines += bytes[i] == '\n' ? 1 : 0;
                }
            }
            return lines;
        } catch (IOException e) {
            LOG.debug("cannot count the mappings of this process; perhaps it has no file descriptors left", e);
            return Integer.MAX_VALUE; // assume the worst: map no segment
        }
    }
}
