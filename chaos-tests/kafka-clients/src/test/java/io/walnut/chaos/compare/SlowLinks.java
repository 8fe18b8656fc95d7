package io.walnut.chaos.compare;

import com.google.protobuf.ByteString;
import java.io.Closeable;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;

/** Delays the traffic between nodes. Each node listens on 127.0.0.1, and the others reach it through a relay on the same port of 127.0.0.2. */
final class SlowLinks implements Closeable {
    private static final String NODES = "127.0.0.1";
    private static final String RELAYS = "127.0.0.2";
    private static final int CHUNK_BYTES = 64 << 10;
    private static final int MAX_CHUNKS = 256;

    private final long oneWayNanos;
    private final List<ServerSocket> listeners = new CopyOnWriteArrayList<>();

    /** @param bytes empty at the end of the stream */
    private record Chunk(long dueNanos, ByteString bytes) {}

    private interface Task {
        void run() throws IOException, InterruptedException;
    }

    SlowLinks(Duration roundTrip) {
        this.oneWayNanos = roundTrip.toNanos() / 2;
    }

    /** Returns the address at which other nodes are to reach a port. Without a delay, that is the port itself. */
    String addressOf(int port) throws IOException {
        if (oneWayNanos == 0) {
            return NODES + ":" + port;
        }
        var listener = new ServerSocket(port, 0, Inet4Address.ofLiteral(RELAYS));
        listeners.add(listener);
        start(() -> {
            while (true) {
                Socket caller = listener.accept();
                start(() -> relay(caller, port));
            }
        });
        return RELAYS + ":" + port;
    }

    private void relay(Socket caller, int port) throws IOException, InterruptedException {
        try (caller;
                var node = new Socket(Inet4Address.ofLiteral(NODES), port)) {
            start(() -> forward(node, caller));
            forward(caller, node);
        }
    }

    private void forward(Socket from, Socket to) throws IOException, InterruptedException {
        BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(MAX_CHUNKS);
        Thread reader = start(() -> receive(from, chunks));
        try (from;
                to) {
            to.setTcpNoDelay(true);
            for (Chunk chunk = chunks.take(); !chunk.bytes.isEmpty(); chunk = chunks.take()) {
                while (chunk.dueNanos - System.nanoTime() > 0) {
                    LockSupport.parkNanos(chunk.dueNanos - System.nanoTime());
                }
                chunk.bytes.writeTo(to.getOutputStream());
            }
        } finally {
            reader.interrupt();
        }
    }

    private void receive(Socket from, BlockingQueue<Chunk> chunks) throws IOException, InterruptedException {
        byte[] buffer = new byte[CHUNK_BYTES];
        try {
            for (int count; (count = from.getInputStream().read(buffer)) > 0; ) {
                chunks.put(new Chunk(System.nanoTime() + oneWayNanos, ByteString.copyFrom(buffer, 0, count)));
            }
        } finally {
            chunks.put(new Chunk(0, ByteString.EMPTY));
        }
    }

    private static Thread start(Task task) {
        return Thread.ofPlatform().daemon().name("relay").start(() -> {
            try {
                task.run();
            } catch (IOException | InterruptedException e) {
                // A node or the cluster has ended, and the other side sees its connection close.
            }
        });
    }

    @Override
    public void close() throws IOException {
        for (ServerSocket listener : listeners) {
            listener.close();
        }
    }
}
