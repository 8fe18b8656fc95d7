package io.walnut.chaos.sim;

import io.walnut.chaos.cluster.network.Network;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Relay;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;

/**
 * Forwards the connections of clients to a node, with the delays that {@link SimNet} decides. Lost data is sent again, as on any
 * connection, so clients see loss as delay, a cut as silence, and nothing twice.
 */
final class ClientRelay implements AutoCloseable {
    private static final int PIECE_BYTES = 64 << 10;
    private static final Duration RETRANSMIT = Duration.ofMillis(50);

    private final SimNet net;
    private final Relay relay;

    /**
     * Starts to accept connections on a free port.
     *
     * @param port port of the node
     */
    ClientRelay(String node, int port, SimNet net) throws IOException {
        this.net = net;
        InetAddress host = InetAddress.getLoopbackAddress();
        this.relay = new Relay(host, new InetSocketAddress(host, port), (client, server) -> {
            Thread.ofVirtual().start(() -> pass(new Link(Network.CLIENTS, node), client, server));
            pass(new Link(node, Network.CLIENTS), server, client);
        });
    }

    /** Returns the port that clients connect to. */
    int port() {
        return relay.port();
    }

    void disconnect() {
        relay.disconnect();
    }

    private void pass(Link link, Socket from, Socket to) {
        byte[] piece = new byte[PIECE_BYTES];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int length = in.read(piece); length >= 0; length = in.read(piece)) {
                Thread.sleep(awaitPassage(link, to));
                out.write(piece, 0, length);
            }
        } catch (IOException | InterruptedException e) {
            // One side has closed its connection; the other one is closed below.
        } finally {
            relay.end(from, to);
        }
    }

    /** Waits until the network lets data through, and returns the remaining delay. */
    private Duration awaitPassage(Link link, Socket to) throws IOException, InterruptedException {
        List<Duration> copies = net.next(link);
        while (copies.isEmpty()) {
            if (to.isClosed()) {
                throw new IOException("closed");
            }
            Thread.sleep(RETRANSMIT);
            copies = net.next(link);
        }
        return copies.getFirst();
    }

    @Override
    public void close() throws IOException {
        relay.close();
    }
}
