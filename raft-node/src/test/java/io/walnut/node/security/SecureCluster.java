package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.node.Members;
import io.walnut.node.Node;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Nodes with TLS in this process, and their CA. */
public final class SecureCluster implements AutoCloseable {
    static final List<String> HOSTS = List.of("127.0.0.1");

    final Path directory;
    final TestAuthority authority;
    private final Members members;
    private final Deque<AutoCloseable> opened = new ConcurrentLinkedDeque<>();

    public SecureCluster(Path directory, int count, String access) throws IOException {
        this.directory = directory;
        this.members = new Members(count)
                .with("cluster.id", "secure")
                .with("tls.dir", directory + "/tls-n{n}")
                .with("access.file", directory + "/access.yaml");
        this.authority = TestAuthority.at(directory.resolve("ca"));
        for (int n = 1; n <= count; n++) {
            authority.issue(tls(n), "peer:n" + n, List.of("127.0.0.1", "localhost"));
        }
        access(access);
    }

    public void access(String yaml) throws IOException {
        Files.move(
                Files.writeString(directory.resolve("draft"), yaml),
                directory.resolve("access.yaml"),
                StandardCopyOption.ATOMIC_MOVE);
    }

    Path tls(int n) {
        return directory.resolve("tls-n" + n);
    }

    public int port(int n, String kind) {
        return members.port(n, kind);
    }

    public NodeConfig config(int n, Map<String, String> more) throws ConfigException {
        return members.config(n, directory, more);
    }

    public Node start(int n, Map<String, String> more, PeerCall.Interceptor... peerCalls) throws Exception {
        members.start(n, config(n, more), peerCalls);
        Node node = members.node(n);
        opened.push(node);
        return node;
    }

    public Path issue(String who) throws IOException {
        return authority.issue(Files.createTempDirectory(directory, "tls"), who, HOSTS);
    }

    /** Returns a directory with the CA's certificate and no identity. */
    public Path anonymous() {
        return directory.resolve("ca");
    }

    public Walnut.Builder client(Path identity) {
        return members.client().tls(Tls.fromDirectory(identity));
    }

    /** Connects to the first node with gRPC alone, which shows whatever certificate it is given. */
    public ManagedChannel channel(Path identity) throws Exception {
        ManagedChannel channel = Grpc.newChannelBuilderForAddress(
                        "127.0.0.1",
                        port(1, "client"),
                        TlsChannelCredentials.newBuilder()
                                .trustManager(trust())
                                .keyManager(keys(identity))
                                .build())
                .build();
        opened.push(channel::shutdownNow);
        return channel;
    }

    public SSLContext context(Path identity) throws Exception {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys(identity), trust(), null);
        return context;
    }

    public SSLSocket socket(Path identity, String port) throws Exception {
        SSLSocket socket = (SSLSocket) context(identity).getSocketFactory().createSocket("127.0.0.1", port(1, port));
        socket.setSoTimeout(60_000);
        opened.push(socket);
        return socket;
    }

    static String get(Socket socket, String path, String headers) throws IOException {
        socket.getOutputStream().write(("GET " + path + " HTTP/1.1\r\n" + headers + "\r\n").getBytes(UTF_8));
        return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }

    private static KeyManager[] keys(Path identity) throws Exception {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        if (Files.exists(identity.resolve("tls.crt"))) {
            List<X509Certificate> chain = Pem.certificates(identity.resolve("tls.crt"));
            store.setKeyEntry(
                    "own",
                    Pem.privateKey(identity.resolve("tls.key"), chain.getFirst()),
                    new char[0],
                    chain.toArray(X509Certificate[]::new));
        }
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(store, new char[0]);
        return keys.getKeyManagers();
    }

    TrustManager[] trust() throws Exception {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setCertificateEntry(
                "ca", Pem.certificates(anonymous().resolve("ca.crt")).getFirst());
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        return trust.getTrustManagers();
    }

    public String audit(int n) {
        try {
            Path excess = directory.resolve("n" + n + "/audit.log.excess");
            return Files.readString(directory.resolve("n" + n + "/audit.log"))
                    + (Files.exists(excess) ? Files.readString(excess) : "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void awaitAudit(int n, String text) {
        await("the audit log has " + text, () -> audit(n).contains(text));
    }

    @Override
    public void close() {
        for (AutoCloseable part : opened) {
            assertDoesNotThrow(part::close);
        }
    }
}
