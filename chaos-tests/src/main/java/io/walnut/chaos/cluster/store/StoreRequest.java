package io.walnut.chaos.cluster.store;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * A request that has reached the proxy, but not yet the store.
 *
 * @param node the id of the sender
 * @param fromLeader whether the sender has made the latest upload
 */
public record StoreRequest(
        String node, boolean fromLeader, StoreStep step, StoreMessage message, InetSocketAddress store) {
    private static final int TIMEOUT_MS = 120_000;

    /** Returns the path of the object. */
    public String object() {
        return message.target();
    }

    /** Sends the request to the store, and returns its response. Works even if the sender has ended. */
    public StoreMessage forward() throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(store, TIMEOUT_MS);
            socket.setSoTimeout(TIMEOUT_MS);
            socket.setTcpNoDelay(true);
            message.write(socket.getOutputStream(), true);
            return StoreMessage.read(new BufferedInputStream(socket.getInputStream()));
        }
    }
}
