package io.walnut.chaos.cluster.network;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/** Accepts connections on a free port, and opens one to a target for each. Thread-safe. */
public final class Relay implements Closeable {
    private static final int CONNECT_MS = 2_000;

    private final ServerSocket server;
    private final InetSocketAddress target;
    private final BiConsumer<Socket, Socket> forward;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();

    /** Starts to listen. {@code forward} gets the accepted socket and the one to the target, on a thread of their own. */
    public Relay(InetAddress host, InetSocketAddress target, BiConsumer<Socket, Socket> forward) throws IOException {
        this.server = new ServerSocket(0, 0, host);
        this.target = target;
        this.forward = forward;
        Thread.ofPlatform().daemon().name("relay").start(this::accept);
    }

    public int port() {
        return server.getLocalPort();
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket near = server.accept();
                open.add(near);
                Thread.ofVirtual().start(() -> connect(near));
            } catch (IOException e) {
                // The relay was closed, or the client has gone before it was accepted.
            }
        }
    }

    private void connect(Socket near) {
        Socket far = new Socket();
        open.add(far);
        try {
            near.setTcpNoDelay(true);
            far.setTcpNoDelay(true);
            far.connect(target, CONNECT_MS);
        } catch (IOException e) {
            end(near, far);
            return;
        }
        if (server.isClosed()) {
            end(near, far);
            return;
        }
        forward.accept(near, far);
    }

    public void end(Socket... sockets) {
        for (Socket socket : sockets) {
            open.remove(socket);
            try {
                socket.close();
            } catch (IOException e) {
                // It is closed all the same.
            }
        }
    }

    /** Closes the current connections, but accepts new ones. */
    public void disconnect() {
        end(open.toArray(new Socket[0]));
    }

    /** Stops listening and closes all connections. */
    @Override
    public void close() throws IOException {
        server.close();
        disconnect();
    }
}
