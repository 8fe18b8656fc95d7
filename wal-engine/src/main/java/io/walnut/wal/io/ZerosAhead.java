package io.walnut.wal.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps small durable writes to a reserved file fast. The first write to a reserved block also changes the file's metadata, which
 * doubles the time of a small write. Such a write therefore first fills the blocks for the next few hundred with zeros. Large writes
 * do not, so a busy log writes its bytes only once. Thread-safe.
 */
final class ZerosAhead {
    static final int SMALL_BYTES = 32 << 10;
    /** So many small writes in a row show that no large one is about to pass the zeros. */
    static final int SMALL_IN_A_ROW = 8;

    private static final int AHEAD_BYTES = 1 << 20;
    private static @Nullable ByteBuffer shared;

    private final ByteBuffer zeros = sharedZeros();
    private final long length;
    /** Invariant: no write to this position or a later one has begun, so zeros there replace nothing. */
    private long untouched;

    private int small;

    interface DurableWrite {
        void write(ByteBuffer source, long position) throws IOException;
    }

    ZerosAhead(long length) {
        this.length = length;
    }

    /** Not a constant, because a class that lacks memory while it is initialized can never be used again. */
    private static synchronized ByteBuffer sharedZeros() {
        if (shared == null) {
            shared = ByteBuffer.allocateDirect(AHEAD_BYTES);
        }
        return shared;
    }

    /** Must be called before each write that does not call {@link #beforeDurable}. */
    synchronized void touch(long end) {
        untouched = Math.max(untouched, end);
    }

    /** Holds the lock while it writes, so that no other write overtakes the zeros. */
    synchronized void beforeDurable(long position, int bytes, DurableWrite file) throws IOException {
        small = bytes <= SMALL_BYTES ? Math.min(small + 1, SMALL_IN_A_ROW) : 0;
        if (small == SMALL_IN_A_ROW && position + bytes > untouched && untouched < length) {
            int count = (int) Math.min(AHEAD_BYTES, length - untouched);
            file.write(zeros.slice(0, count), untouched);
            untouched += count;
        }
        touch(position + bytes);
    }
}
