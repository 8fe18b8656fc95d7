package io.walnut.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;

/** Detects ports that accept connections but send nothing. A node sends the first bytes, or with TLS answers them. */
final class SilentPort {
    private static final int CONNECT_TIMEOUT_MS = 3_000;
    /** A node sends its first bytes at once, unless it is collecting garbage or its machine is busy. */
    private static final int PATIENCE_MS = 4_000;

    private SilentPort() {}

    /** Connects and waits for the first byte. Returns false if it arrives, or if the connection fails. */
    static boolean isAt(HostPort address, boolean tls) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(address.host(), address.port()), CONNECT_TIMEOUT_MS);
            socket.setSoTimeout(PATIENCE_MS);
            if (tls) {
                sendHello(socket);
            }
            return isSilent(socket);
        } catch (IOException | GeneralSecurityException e) {
            return false;
        }
    }

    private static boolean isSilent(Socket socket) throws IOException {
        try {
            int unused = socket.getInputStream().read();
            return false;
        } catch (SocketTimeoutException e) {
            return true;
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
