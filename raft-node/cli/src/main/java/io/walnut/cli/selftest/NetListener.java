package io.walnut.cli.selftest;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.walnut.client.HostPort;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The far end of {@code walnut selftest net}. It discards what it receives and tells nothing but the time. It speaks first, so that a
 * probe never sends anything to another program.
 *
 * <pre>
 * listener   the greeting
 * probe      int length, and that many bytes     \ any number
 * listener   long Unix time in microseconds      / of times
 * </pre>
 */
final class NetListener implements AutoCloseable {
    static final String GREETING = "walnut selftest 1\n";
    static final int MOST_BYTES = 4 << 20;

    private static final Logger LOG = LoggerFactory.getLogger(NetListener.class);
    private static final int MOST_CONNECTIONS = 32;
    private static final int IDLE_MS = 10_000;

    private final ServerSocket server;
    private final InstantSource clock;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();

    private NetListener(ServerSocket server, InstantSource clock) {
        this.server = server;
        this.clock = clock;
    }

    static NetListener start(HostPort address, InstantSource clock) throws IOException {
        ServerSocket server = new ServerSocket();
        try {
            server.setReuseAddress(true);
            server.bind(new InetSocketAddress(address.host(), address.port()));
        } catch (IOException e) {
            server.close();
            throw new IOException(
                    "cannot listen on " + address + ": " + e.getMessage()
                            + "; name a free port of this machine, or stop the node that uses it",
                    e);
        }
        NetListener listener = new NetListener(server, clock);
        Thread.ofPlatform().daemon().name("selftest-accept").start(listener::accept);
        return listener;
    }

    int port() {
        return server.getLocalPort();
    }

    private void accept() {
        try {
            while (true) {
                Socket socket = server.accept();
                if (open.size() < MOST_CONNECTIONS) {
                    open.add(socket);
                    Thread.ofPlatform().daemon().name("selftest-answer").start(() -> answer(socket));
                } else {
                    socket.close();
                }
            }
        } catch (IOException e) {
            if (!server.isClosed()) {
                LOG.warn("port {} accepts no more connections: {}", port(), e.getMessage());
            }
        }
    }

    private void answer(Socket socket) {
        try (socket) {
            socket.setSoTimeout(IDLE_MS);
            socket.setTcpNoDelay(true);
            socket.getOutputStream().write(GREETING.getBytes(US_ASCII));
            DataInputStream in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
            byte[] discarded = new byte[64 << 10];
            for (int length = in.readInt(); length >= 0 && length <= MOST_BYTES; length = in.readInt()) {
                for (int left = length; left > 0; left -= discarded.length) {
                    in.readFully(discarded, 0, Math.min(left, discarded.length));
                }
                long timeUs = ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant());
                socket.getOutputStream()
                        .write(ByteBuffer.allocate(Long.BYTES).putLong(timeUs).array());
            }
        } catch (IOException e) {
            LOG.debug("a probe has gone", e);
        } finally {
            open.remove(socket);
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        for (Socket socket : open) {
            socket.close();
        }
    }
}
