package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.buffer.PooledByteBufAllocator;

/**
 * The off-heap buffers of sockets and Raft entries. Netty frees a chunk as soon as it is empty, and its default chunks hold only a few
 * large batches, so a busy node would keep allocating and clearing them. This pool has fewer and larger chunks.
 */
public final class BufferPool {
    private static final int PAGE_BYTES = 8 << 10;
    private static final int MIN_CHUNK_BYTES = 4 << 20;
    private static final int MAX_CHUNK_BYTES = 32 << 20;

    /** By default, a JVM may use as much memory off the heap as on it. A chunk takes at most this part. */
    private static final int CHUNK_DIVISOR = 24;

    private static final int CORES_PER_ARENA = 4;
    private static final int MAX_ARENAS = 4;

    public static final ByteBufAllocator ALLOCATOR = create(Runtime.getRuntime());

    private BufferPool() {}

    private static ByteBufAllocator create(Runtime runtime) {
        int chunkBytes = Integer.highestOneBit(
                Math.clamp(runtime.maxMemory() / CHUNK_DIVISOR, MIN_CHUNK_BYTES, MAX_CHUNK_BYTES));
        return new PooledByteBufAllocator(
                true,
                0,
                Math.clamp(runtime.availableProcessors() / CORES_PER_ARENA, 1, MAX_ARENAS),
                PAGE_BYTES,
                Integer.numberOfTrailingZeros(chunkBytes / PAGE_BYTES),
                PooledByteBufAllocator.defaultSmallCacheSize(),
                PooledByteBufAllocator.defaultNormalCacheSize(),
                false);
    }
}
