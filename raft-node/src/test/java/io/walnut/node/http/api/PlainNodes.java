package io.walnut.node.http.api;

import io.walnut.client.Walnut;
import io.walnut.node.Members;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Map;

/** Nodes n1, n2, ... without TLS in this process. */
final class PlainNodes implements AutoCloseable {
    private final Path directory;
    private final Members members;

    PlainNodes(Path directory, int count) throws IOException {
        this.directory = directory;
        this.members = new Members(count);
    }

    void start(int n, Map<String, String> more, PeerCall.Interceptor... peerCalls) throws Exception {
        members.start(n, members.config(n, directory, more), peerCalls);
    }

    int httpPort(int n) {
        return members.port(n, "http");
    }

    Walnut client() {
        return members.client().endpoints(members.endpoint(1)).build();
    }

    Reply api(int n, String route) {
        return send(n, "GET " + Api.ROOT + route, "");
    }

    Reply send(int n, String methodAndTarget, String headers) {
        try {
            return Reply.of(new Socket(InetAddress.getLoopbackAddress(), httpPort(n)), methodAndTarget, headers);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void stop(int n) {
        members.stop(n);
    }

    @Override
    public void close() {
        members.close();
    }
}
