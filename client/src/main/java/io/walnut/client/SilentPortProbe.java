package io.walnut.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;

/** Detects ports that accept connections but send nothing. A node sends the first bytes, or with TLS answers them. */
final class SilentPortProbe {
    private static final int CONNECT_TIMEOUT_MS = 3_000;
    /** A node sends its first bytes at once, unless it is collecting garbage or its machine is busy. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(4);

    private SilentPortProbe() {}

    /** Connects and waits for the first byte. Returns false if it arrives, or if the connection fails. */
    static boolean isAt(HostPort address, boolean tls, ClientClock clock) {
        try (Socket socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(UncachedResolver.lookUp(address.host())[0], address.port()),
                    CONNECT_TIMEOUT_MS);
            if (tls) {
                sendHello(socket);
            }
            return clock.await(PATIENCE_NANOS, nanos -> isSilent(socket, nanos) ? null : socket) == null;
        } catch (IOException | GeneralSecurityException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private static boolean isSilent(Socket socket, long nanos) {
        try {
            socket.setSoTimeout((int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(nanos))); // 0 would mean no limit
            int unused = socket.getInputStream().read();
            return false;
        } catch (SocketTimeoutException e) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static void sendHello(Socket socket) throws IOException, GeneralSecurityException {
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), hello);
        socket.getOutputStream().write(hello.array(), 0, hello.position());
    }
}
