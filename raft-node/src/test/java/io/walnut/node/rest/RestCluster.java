package io.walnut.node.rest;

import io.walnut.client.Walnut;
import io.walnut.node.Members;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.net.http.HttpClient;
import java.nio.file.Path;

/** Nodes n1, n2, ... with REST ports and without TLS, in this process. */
final class RestCluster implements AutoCloseable {
    static final String ORIGIN = "https://shop.example.com";

    final Members members;
    final Walnut client;

    private final HttpClient http = HttpClient.newHttpClient();

    RestCluster(Path directory, int count, PeerCall.Interceptor... peerCalls) throws Exception {
        this(directory, new Members(count), peerCalls);
    }

    RestCluster(Path directory, Members stopped, PeerCall.Interceptor... peerCalls) throws Exception {
        members = stopped.withPort("rest").with("rest.origins", ORIGIN).with("raft.election-timeout", "5s");
        members.startAll(directory, peerCalls);
        client = members.client().build();
    }

    int port(int n) {
        return members.port(n, "rest");
    }

    RestCalls at(int n) {
        return new RestCalls(http, "http://127.0.0.1:" + port(n));
    }

    int leader() {
        return Integer.parseInt(client.status().leaderId().substring(1));
    }

    @Override
    public void close() {
        client.close();
        http.shutdownNow();
        members.close();
    }
}
