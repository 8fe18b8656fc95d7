package io.walnut.node.rest;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;

/** Passes each connection to the first of some loopback ports that accepts it. */
final class TcpBalancer implements AutoCloseable {
    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Integer> ports;

    TcpBalancer(List<Integer> ports) throws IOException {
        this.ports = ports;
        Thread.startVirtualThread(this::accept);
    }

    String url() {
        return "http://127.0.0.1:" + listener.getLocalPort();
    }

    private void accept() {
        try {
            while (true) {
                connect(listener.accept());
            }
        } catch (IOException e) {
            // The balancer is closed.
        }
    }

    private void connect(Socket client) throws IOException {
        for (int port : ports) {
            try {
                Socket node = new Socket(InetAddress.getLoopbackAddress(), port);
                Thread.startVirtualThread(() -> copy(client, node));
                Thread.startVirtualThread(() -> copy(node, client));
                return;
            } catch (IOException e) {
                // This node is down, so try the next one.
            }
        }
        client.close();
    }

    private static void copy(Socket from, Socket to) {
        try (from;
                to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException e) {
            // One side has closed, and now both are.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
