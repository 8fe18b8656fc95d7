package io.walnut.node.raft.entry;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Counts the holders of a piece of memory, which is reused or unmapped when the last one releases it. The creator is the first holder.
 * Netty's own count is not enough, because Netty also recycles the buffer object: a late holder would retain memory that already
 * has another use. Thread-safe.
 */
public final class RefCount {
    /** With assertions enabled, freed memory is zeroed, so that a use after the release fails at once and not only by chance. */
    private static final boolean ERASES = RefCount.class.desiredAssertionStatus();

    private final AtomicInteger holders = new AtomicInteger(1);
    private final Runnable free;

    public RefCount(Runnable free) {
        this.free = free;
    }

    /** Takes over one reference to a buffer. */
    public static RefCount of(ByteBuf buffer) {
        return new RefCount(() -> {
            if (ERASES) {
                buffer.setZero(0, buffer.capacity());
            }
            buffer.release();
        });
    }

    /** Adds a holder. Returns false if the memory has been freed. */
    boolean tryRetain() {
        return holders.getAndUpdate(count -> count > 0 ? count + 1 : count) > 0;
    }

    void requireHeld() {
        if (holders.get() <= 0) {
            throw new IllegalStateException("an entry was used after its release");
        }
    }

    public void release() {
        int left = holders.decrementAndGet();
        if (left < 0) {
            throw new IllegalStateException("an entry was released twice");
        }
        if (left == 0) {
            free.run();
        }
    }
}
