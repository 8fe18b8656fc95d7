package io.walnut.text;

import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.util.Optional;

/**
 * Recognises errors of the operating system in any locale. The JDK does not expose the error number, only the text that the C
 * library has for it, and that text may be translated. So if a message is not the English one, this class causes the same error on a
 * pipe or a loopback socket of its own, and compares the two messages. Thread-safe.
 */
public final class SystemErrors {
    /** Linux refuses at once. Other systems do not answer for a port that is bound but not listening. */
    private static final int CONNECT_TIMEOUT_MS = 100;

    private static final Kind BROKEN_PIPE = new Kind("Broken pipe", IOException.class, SystemErrors::writeToClosedPipe);
    private static final Kind IN_USE = new Kind("in use", BindException.class, SystemErrors::bindTwice);
    private static final Kind REFUSED = new Kind("refused", ConnectException.class, SystemErrors::connectToClosedPort);

    private SystemErrors() {}

    /** Returns whether a write failed because the reader has gone (EPIPE). */
    public static boolean isBrokenPipe(Throwable failure) {
        return BROKEN_PIPE.matches(failure);
    }

    /** Returns whether a socket could not be bound because its port is taken (EADDRINUSE). */
    public static boolean isAddressInUse(Throwable failure) {
        return IN_USE.matches(failure);
    }

    /** Returns whether a connection failed because nothing listens on the port (ECONNREFUSED). */
    public static boolean isConnectionRefused(Throwable failure) {
        // Netty's native transport for Linux includes the number, and decodes the text differently than the JDK.
        return String.valueOf(failure.getMessage()).contains("failed with error(-111)") || REFUSED.matches(failure);
    }

    private static void writeToClosedPipe() throws IOException {
        Pipe pipe = Pipe.open();
        try (Pipe.SinkChannel sink = pipe.sink()) {
            pipe.source().close();
            sink.write(ByteBuffer.allocate(1));
        }
    }

    private static void bindTwice() throws IOException {
        try (Socket first = new Socket();
                Socket second = new Socket()) {
            first.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            second.bind(first.getLocalSocketAddress());
        }
    }

    private static void connectToClosedPort() throws IOException {
        try (Socket reserved = new Socket();
                Socket caller = new Socket(Proxy.NO_PROXY)) {
            reserved.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            caller.connect(reserved.getLocalSocketAddress(), CONNECT_TIMEOUT_MS);
        }
    }

    private interface FailingCall {
        void run() throws IOException;
    }

    private static final class Kind {
        private final String english;
        private final Class<? extends IOException> type;
        private final FailingCall call;
        private boolean provoked; // guarded by this, like translation
        private Optional<String> translation = Optional.empty();

        Kind(String english, Class<? extends IOException> type, FailingCall call) {
            this.english = english;
            this.type = type;
            this.call = call;
        }

        boolean matches(Throwable failure) {
            String message = String.valueOf(failure.getMessage());
            return type.isInstance(failure)
                    && (message.contains(english)
                            || translation().filter(message::contains).isPresent());
        }

        private synchronized Optional<String> translation() {
            if (!provoked) {
                provoked = true;
                translation = provoke();
            }
            return translation;
        }

        private Optional<String> provoke() {
            try {
                call.run();
                return Optional.empty();
            } catch (IOException e) {
                // The JDK can be configured to append the address after a colon.
                return Optional.of(e)
                        .filter(type::isInstance)
                        .map(IOException::getMessage)
                        .map(message -> message.split(":", 2)[0]);
            }
        }
    }
}
