package io.walnut.chaos.cluster.network;

import io.walnut.chaos.cluster.network.Network.Trouble;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Forwards the connections from one node to another, and delays or alters the bytes, in each direction separately. The bytes of
 * one connection stay in order, as TCP requires; those of different connections can overtake each other. Thread-safe.
 */
public final class LinkProxy implements Closeable {
    private static final int CHUNK_BYTES = 16 << 10;

    /** How many delayed chunks each direction of a connection holds. The sender blocks when there are more. */
    private static final int CHUNKS = 256;

    private static final long POLL_MS = 200;

    /** Bytes, and the time at which they are forwarded. */
    private static final class Chunk {
        private final byte[] bytes;
        private final long due;

        Chunk(byte[] bytes, long due) {
            this.bytes = bytes;
            this.due = due;
        }
    }

    private final Relay relay;
    private final Random random;
    private volatile @Nullable Trouble toTarget;
    private volatile @Nullable Trouble fromTarget;

    /**
     * Starts to listen on a free port.
     *
     * @param host address to listen on
     * @param target where connections are forwarded to
     */
    public LinkProxy(String host, InetSocketAddress target, long seed) throws IOException {

        this.random = new Random(seed);
        this.relay = new Relay(InetAddress.getByName(host), target, (near, far) -> {
            pass(near, far, true);
            pass(far, near, false);
        });
    }

    public static boolean can(Class<? extends Trouble> trouble) {
        return isTrouble(trouble);
    }

    /** Returns whether this ability is a trouble that a proxy can make. */
    public static boolean isTrouble(Class<?> ability) {
        return ability == Trouble.Delay.class || ability == Trouble.Corrupt.class;
    }

    public int port() {
        return relay.port();
    }

    /** Replaces the trouble of each direction; null for none. */
    public void set(@Nullable Trouble toTarget, @Nullable Trouble fromTarget) {
        this.toTarget = toTarget;
        this.fromTarget = fromTarget;
    }

    private void pass(Socket from, Socket to, boolean towardsTarget) {
        BlockingQueue<Chunk> waiting = new ArrayBlockingQueue<>(CHUNKS);
        Thread.ofVirtual().start(() -> read(from, to, towardsTarget, waiting));
        Thread.ofVirtual().start(() -> write(from, to, waiting));
    }

    private void read(Socket from, Socket to, boolean towardsTarget, BlockingQueue<Chunk> waiting) {
        byte[] buffer = new byte[CHUNK_BYTES];
        long last = System.nanoTime();
        try {
            for (int read = from.getInputStream().read(buffer);
                    read >= 0;
                    read = from.getInputStream().read(buffer)) {
                byte[] bytes = Arrays.copyOf(buffer, read);
                last = Math.max(last, System.nanoTime() + alter(towardsTarget ? toTarget : fromTarget, bytes));
                Chunk chunk = new Chunk(bytes, last);
                while (!waiting.offer(chunk, POLL_MS, TimeUnit.MILLISECONDS)) {
                    if (from.isClosed()) {
                        return;
                    }
                }
            }
        } catch (IOException e) {
            // The other side notices when its connection is closed below.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        relay.end(from, to);
    }

    /** Applies the trouble to the bytes, and returns by how many nanoseconds to delay them. */
    private long alter(@Nullable Trouble trouble, byte[] bytes) {
        synchronized (random) {
            if (trouble instanceof Trouble.Corrupt(double share) && random.nextDouble() < share) {
                bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(Byte.SIZE));
            }
            return trouble instanceof Trouble.Delay(Duration mean, Duration jitter)
                    ? mean.toNanos() + (long) (jitter.toNanos() * random.nextDouble())
                    : 0;
        }
    }

    private void write(Socket from, Socket to, BlockingQueue<Chunk> waiting) {
        try {
            while (!to.isClosed()) {
                Chunk chunk = waiting.poll(POLL_MS, TimeUnit.MILLISECONDS);
                if (chunk == null) {
                    continue;
                }
                for (long left = chunk.due - System.nanoTime(); left > 0; left = chunk.due - System.nanoTime()) {
                    LockSupport.parkNanos(left);
                }
                to.getOutputStream().write(chunk.bytes);
            }
        } catch (IOException e) {
            relay.end(from, to);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Stops listening and closes all connections. */
    @Override
    public void close() throws IOException {
        relay.close();
    }
}
