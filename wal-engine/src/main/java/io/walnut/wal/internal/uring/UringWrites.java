package io.walnut.wal.internal.uring;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.io.DurableWriteException;
import io.walnut.wal.io.DurableWrites;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.StorageFullException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A queue of durable writes that uses a ring for whole blocks in direct memory. It passes all other writes to a queue of the
 * portable backend.
 */
final class UringWrites implements DurableWrites {
    private static final Logger LOG = LoggerFactory.getLogger(UringWrites.class);
    private static final int ATTEMPTS = 100;
    private static final long BROKEN_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long BROKEN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /**
     * Writes whose outcome is still unknown after their queue was closed. The kernel may still use their buffers and
     * descriptors, so these are kept until the process ends.
     */
    private static final Queue<Slot> LOST = new ConcurrentLinkedQueue<>();

    /** The state of one write in flight. */
    private static final class Slot {
        private final int index;
        private int token;
        private @Nullable Descriptor file;
        private @Nullable Object name;
        private MemorySegment bytes = MemorySegment.NULL; // also keeps the buffer reachable
        private long position;
        private int done;
        private int attempts;

        Slot(int index) {
            this.index = index;
        }

        int remaining() {
            return (int) bytes.byteSize() - done;
        }
    }

    /** The outcome of a write that {@link #await} has not returned yet. */
    private record Done(int token, @Nullable IOException failure) {}

    private final Ring ring;
    private final DurableWrites sequential;
    private final Slot[] slots;
    private final ArrayDeque<Slot> idle;
    private final ArrayDeque<Done> done = new ArrayDeque<>();
    private boolean broken; // the kernel refuses to wait for the writes in flight

    /**
     * Creates a queue with its own ring.
     *
     * @param sequential takes the writes that cannot use the ring; closed with this queue
     * @throws IOException if the ring cannot be created
     */
    UringWrites(SystemCalls calls, DurableWrites sequential, int depth) throws IOException {
        this.ring = Ring.open(calls, depth);
        this.sequential = sequential;
        this.slots = new Slot[depth];
        this.idle = new ArrayDeque<>(depth);
        for (int i = 0; i < depth; i++) {
            slots[i] = new Slot(i);
            idle.add(slots[i]);
        }
    }

    @Override
    public void submit(StorageFile file, ByteBuffer source, long position, int token) throws IOException {
        if (inFlight() == slots.length) {
            throw new IllegalStateException(slots.length + " writes are already in flight; await one first");
        }
        Descriptor descriptor = file instanceof UringFile own && own.takes(source, position) ? descriptorOf(own) : null;
        if (descriptor == null || !begin(descriptor, file, source, position, token)) {
            sequential.submit(file, source, position, token);
        }
    }

    /**
     * Borrows a descriptor of the file. At the limit of descriptors, this completes writes in flight until one is returned.
     * Returns null if the file has to be written without the ring.
     */
    private @Nullable Descriptor descriptorOf(UringFile file) throws IOException {
        Descriptor descriptor = file.take();
        while (descriptor == null && file.lends() && idle.size() < slots.length) {
            done.add(next());
            descriptor = file.take();
        }
        return descriptor;
    }

    /**
     * Hands a write to the kernel, and returns the descriptor to its file when the write is done.
     *
     * @return false if the kernel refused the write, in which case nothing was written
     */
    boolean begin(Descriptor file, Object name, ByteBuffer source, long position, int token) {
        Slot slot = Objects.requireNonNull(idle.poll());
        slot.token = token;
        slot.file = file;
        slot.name = name;
        slot.bytes = MemorySegment.ofBuffer(source);
        slot.position = position;
        slot.done = 0;
        slot.attempts = 0;
        put(slot);
        try {
            ring.enter(false);
        } catch (IOException e) {
            if (ring.takeBack()) {
                LOG.warn("io_uring refused a write to {}; using the portable backend: {}", name, e.getMessage());
                finish(slot);
                return false;
            }
        }
        return true;
    }

    private void put(Slot slot) {
        ring.putWrite(
                Objects.requireNonNull(slot.file).number(),
                slot.position + slot.done,
                slot.bytes.address() + slot.done,
                slot.remaining(),
                slot.index);
    }

    private void finish(Slot slot) {
        Objects.requireNonNull(slot.file).giveBack();
        slot.file = null;
        slot.name = null;
        slot.bytes = MemorySegment.NULL;
        idle.add(slot);
    }

    @Override
    public int await() throws IOException {
        if (sequential.inFlight() > 0) {
            return sequential.await();
        }
        Done first = done.isEmpty() ? next() : done.remove();
        if (first.failure != null) {
            throw new DurableWriteException(first.token, first.failure);
        }
        return first.token;
    }

    /** Waits until a write on the ring is done. */
    private Done next() throws IOException {
        while (true) {
            if (idle.size() == slots.length) {
                throw new IllegalStateException("no write is in flight");
            }
            try {
                ring.enter(true);
            } catch (IOException e) {
                broken = true;
                throw new IOException("the outcome of the writes in flight is unknown: " + e.getMessage(), e);
            }
            ring.take();
            Slot slot = slots[(int) ring.data()];
            IOException failure = advance(slot, ring.result());
            if (slot.remaining() > 0 && failure == null) {
                put(slot);
                continue;
            }
            Done outcome = new Done(slot.token, failure);
            finish(slot);
            return outcome;
        }
    }

    /**
     * Records the progress of a write. Returns null if it is complete or can continue, otherwise the reason for its failure.
     */
    private static @Nullable IOException advance(Slot slot, int result) {
        int remaining = slot.remaining();
        if (result == remaining) {
            slot.done += result;
            return null;
        }
        boolean retryable = result == -Errno.EINTR || result == -Errno.EAGAIN || (result > 0 && result < remaining);
        slot.attempts++;
        if (retryable && slot.attempts < ATTEMPTS) {
            // A partly written block is written again, because direct I/O works only in whole blocks.
            slot.done += Math.max(0, result) & -Blocks.BYTES;
            return null;
        }
        String found = result < 0 ? Errno.text(-result) : "wrote " + result + " of " + remaining + " bytes";
        String text = "write to " + slot.name + " at " + (slot.position + slot.done) + ": " + found;
        return result == -Errno.ENOSPC || result == -Errno.EDQUOT
                ? new StorageFullException("no space left for " + slot.name, new IOException(text))
                : new IOException(text);
    }

    @Override
    public boolean ready() {
        return sequential.ready() || !done.isEmpty() || ring.hasCompletion();
    }

    @Override
    public int inFlight() {
        return slots.length - idle.size() + done.size() + sequential.inFlight();
    }

    @Override
    public void close() throws IOException {
        while (inFlight() > 0 && !broken) {
            try {
                int _ = await();
            } catch (IOException e) {
                // nobody needs the outcome any more
            }
        }
        if (broken) {
            awaitWithoutCalls();
        }
        ring.close();
        sequential.close();
        for (Slot slot : slots) {
            if (slot.file != null) {
                LOG.error("a write to {} at {} did not complete; its buffer is never freed", slot.name, slot.position);
                LOST.add(slot);
            }
        }
    }

    /**
     * Polls the completion queue in shared memory instead of calling the kernel, for a limited time. Until a write completes,
     * the kernel may read its buffer.
     */
    private void awaitWithoutCalls() {
        long start = System.nanoTime();
        while (idle.size() < slots.length && System.nanoTime() - start < BROKEN_WAIT_NANOS) {
            if (ring.hasCompletion()) {
                ring.take();
                finish(slots[(int) ring.data()]);
            } else {
                LockSupport.parkNanos(BROKEN_PAUSE_NANOS);
            }
        }
    }
}
