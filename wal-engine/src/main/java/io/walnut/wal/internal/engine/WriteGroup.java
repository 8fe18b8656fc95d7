package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.format.BatchRecords;
import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.segment.FrameIndex;
import io.walnut.wal.internal.segment.RecentFrames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.Uninterrupted;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Batches that are written together. They gather as frames while earlier groups are written. Groups are reused.
 *
 * <p>The first block is kept free for a segment header, which is part of the same write. Guarded by the log's mutex; while the
 * group is written, its bytes belong to the writing thread.
 */
final class WriteGroup implements Uninterrupted.Io {
    private static final int START = SegmentHeader.BYTES;
    private static final byte[] ZERO_BLOCK = new byte[Blocks.BYTES];

    private final ByteBuffer bytes;
    private final ByteBuffer toDisk; // a view of the same memory, because a write moves its position
    private final MemorySegment memory; // the same memory
    private final CRC32C crc = new CRC32C();
    private final Uninterrupted.Io durableWrite = this::write;
    private final List<Thread> waiters = new ArrayList<>();
    private int end = START;
    private long begunNanos; // when the first batch came, for the observer
    private long endLsn;
    private int frames;
    private long[] frameLsns = new long[16];
    private long[] frameOffsets = new long[16];

    /** The waiter that was woken to write this group, or an earlier one that no thread has taken yet. */
    volatile @Nullable Thread nextWriter;

    private volatile int woken; // how often all waiters were woken

    // The fields below are set, with the mutex, by the thread that takes the group to write it.
    @Nullable
    Segment segment;

    @Nullable
    SegmentHeader header; // if this is the segment's first group

    @Nullable
    Segment unsynced; // the previous segment, if that is to be synced first

    @Nullable
    RecentFrames recent; // if a tail follows the segment

    long position;
    long durableLsn;
    long writeNanos; // when the write was begun
    Sync sync = Sync.NONE;
    boolean afterFull; // the previous segment is not sealed yet
    boolean written;

    /** How the write becomes durable. */
    enum Sync {
        /** Not yet. */
        NONE,
        /** The bytes of this group are written durably. */
        OWN_BYTES,
        /** The file is synced. */
        WHOLE_FILE
    }

    /** @param capacity bytes of frames, including padding */
    WriteGroup(long capacity) {
        bytes = ByteBuffer.allocateDirect(Math.toIntExact(START + capacity + Blocks.BYTES))
                .alignedSlice(Blocks.BYTES)
                .slice(0, (int) (START + capacity))
                .order(ByteOrder.LITTLE_ENDIAN);
        toDisk = bytes.duplicate();
        memory = MemorySegment.ofBuffer(bytes);
    }

    long capacity() {
        return (long) bytes.capacity() - START;
    }

    boolean isEmpty() {
        return frames == 0;
    }

    int batches() {
        return frames;
    }

    long endLsn() {
        return endLsn;
    }

    long begunNanos() {
        return begunNanos;
    }

    /** Bytes on disk, in whole blocks. */
    long padded() {
        return Blocks.roundUp(end - START);
    }

    /** Bytes on disk with another batch, in whole blocks. */
    long paddedWith(long encodedBytes) {
        return Blocks.roundUp(end - START + FrameFormat.frameBytes(encodedBytes));
    }

    boolean fits(long encodedBytes) {
        return paddedWith(encodedBytes) <= capacity();
    }

    void add(BatchRecords batch, long firstLsn, long nanos) {
        if (frames == 0) {
            begunNanos = nanos;
        }
        int payload = (int) batch.storedBytes();
        int length = (int) FrameFormat.frameBytes(payload);
        bytes.clear().position(end + FrameFormat.HEADER_BYTES);
        batch.putStored(bytes, memory);
        bytes.put(ZERO_BLOCK, 0, end + length - bytes.position());
        FrameFormat.begin(bytes, end, length, payload, firstLsn, batch.count());
        FrameFormat.setCodec(bytes, end, batch.codec());
        if (frames == frameLsns.length) {
            frameLsns = Arrays.copyOf(frameLsns, frames * 2);
            frameOffsets = Arrays.copyOf(frameOffsets, frames * 2);
        }
        frameLsns[frames] = firstLsn;
        frameOffsets[frames] = (long) end - START;
        frames++;
        end += length;
        endLsn = firstLsn + batch.count();
    }

    /** Completes the frames for their position and writes them. Called without the mutex. */
    @Override
    public void run() throws IOException {
        Segment before = unsynced;
        if (before != null) {
            // LSNs become durable in order, and a header proves that everything before it is durable.
            before.file().sync();
        }
        finish();
        if (sync == Sync.NONE) {
            write();
        } else {
            Uninterrupted.run(durableWrite);
        }
    }

    /** Completes the frames for their position. Called without the mutex. */
    void finish() {
        int salt = Objects.requireNonNull(segment).salt();
        int padded = (int) (START + padded());
        bytes.clear().position(end).put(ZERO_BLOCK, 0, padded - end);
        int last = START + (int) frameOffsets[frames - 1];
        FrameFormat.pad(bytes, last, padded - last);
        for (int i = 0; i < frames; i++) {
            FrameFormat.finish(bytes, START + (int) frameOffsets[i], durableLsn, salt, crc);
        }
        if (header != null) {
            bytes.clear().put(0, ZERO_BLOCK);
            header.write(bytes.limit(START));
        }
        if (recent != null) {
            recent.put(bytes.clear(), START, padded - START, position);
        }
    }

    /** The bytes to be written at {@link #diskPosition}. The caller may move position and limit. */
    ByteBuffer toDisk() {
        return toDisk.clear().position(header == null ? START : 0).limit((int) (START + padded()));
    }

    long diskPosition() {
        return header == null ? position : 0;
    }

    private void write() throws IOException {
        StorageFile file = Objects.requireNonNull(segment).file();
        if (sync == Sync.OWN_BYTES) {
            file.writeDurably(toDisk(), diskPosition());
            return;
        }
        file.write(toDisk(), diskPosition());
        if (sync == Sync.WHOLE_FILE) {
            file.sync();
        }
    }

    /** Returns an index to which the frames of this group are added. */
    FrameIndex index(FrameIndex before) {
        return before.with(frameLsns, frameOffsets, position, frames);
    }

    /**
     * The calling thread is to be woken when the group is written, when it fails, or when the thread should write. Returns the
     * argument for {@link #park}.
     */
    int addWaiter() {
        waiters.add(Thread.currentThread());
        return woken;
    }

    /**
     * Waits, without the mutex, until there is something to do. Returns whether the thread was interrupted.
     *
     * @param nanos the longest wait, or {@link WriteOverlap#NEVER}
     */
    boolean park(int since, long nanos) {
        boolean interrupted = false;
        while (woken == since && !Thread.currentThread().equals(nextWriter)) {
            if (nanos != WriteOverlap.NEVER) {
                LockSupport.parkNanos(this, nanos);
                return Thread.interrupted();
            }
            LockSupport.park(this);
            interrupted |= Thread.interrupted();
        }
        return interrupted;
    }

    /** The calling thread has come back from {@link #park} before its record was done. */
    void stopWaiting() {
        waiters.remove(Thread.currentThread());
        if (Thread.currentThread().equals(nextWriter)) {
            nextWriter = null;
        }
    }

    /** Asks a waiting thread to write. Returns false if there is none. */
    boolean wakeNextWriter() {
        if (waiters.isEmpty()) {
            return false;
        }
        Thread first = waiters.getFirst();
        nextWriter = first;
        LockSupport.unpark(first);
        return true;
    }

    /** Wakes all waiters. */
    void wakeWaiters() {
        nextRound();
        for (int i = 0; i < waiters.size(); i++) {
            LockSupport.unpark(waiters.get(i));
        }
        waiters.clear();
    }

    /** Adds the waiters to a list, to be woken without the mutex. */
    void moveWaitersTo(List<Thread> list) {
        list.addAll(waiters);
        waiters.clear();
        nextRound();
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // under the mutex only
    private void nextRound() {
        woken++;
    }

    /** Empties the group for reuse. */
    void clear() {
        end = START;
        frames = 0;
        segment = null;
        header = null;
        unsynced = null;
        recent = null;
        afterFull = false;
        written = false;
        nextWriter = null;
    }
}
