package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.StringValue;
import io.grpc.ManagedChannel;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.pem.Pem;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.zip.CRC32C;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Every kind of wrong certificate, at each port of node n1, and at the address that it has for n2. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("full")
class TlsMatrixTest {
    private static final String ACCEPTED = "walnut-peer 1";
    private SecureCluster cluster;
    private Path withdrawn;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new SecureCluster(directory, 3, "");
        withdrawn = cluster.issue("peer:n2");
        cluster.access("revoked: [admin:former, peer:n3, serial:%X]"
                .formatted(Pem.certificates(withdrawn.resolve("tls.crt"))
                        .getFirst()
                        .getSerialNumber()));
        cluster.start(1, Map.of("raft.election-timeout", "200ms"));
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private Path identity(String kind, String who) throws IOException {
        Path directory = Files.createTempDirectory(cluster.directory, "tls");
        Instant now = Instant.now();
        return switch (kind) {
            case "none" -> cluster.anonymous();
            case "expired" ->
                cluster.authority.issue(
                        directory, who, SecureCluster.HOSTS, now.minusSeconds(7200), now.minusSeconds(3600));
            case "early" ->
                cluster.authority.issue(
                        directory, who, SecureCluster.HOSTS, now.plusSeconds(3600), now.plusSeconds(7200));
            case "other CA" -> TestAuthority.at(directory).issue(directory, who, SecureCluster.HOSTS);
            case "self-signed" -> {
                TestAuthority.at(directory);
                Files.copy(directory.resolve("ca.crt"), directory.resolve("tls.crt"));
                Files.copy(directory.resolve("ca.key"), directory.resolve("tls.key"));
                yield directory;
            }
            case "issued by a client" -> {
                Path client = cluster.issue("client:orders");
                Files.copy(client.resolve("tls.crt"), directory.resolve("ca.crt"));
                Files.copy(client.resolve("tls.key"), directory.resolve("ca.key"));
                TestAuthority.at(directory).issue(directory, who, SecureCluster.HOSTS);
                Files.writeString(
                        directory.resolve("tls.crt"),
                        Files.readString(client.resolve("tls.crt")),
                        StandardOpenOption.APPEND);
                yield directory;
            }
            case "withdrawn" -> withdrawn;
            default -> cluster.issue(kind);
        };
    }

    private static StatusResponse status(ManagedChannel channel) {
        return ClusterServiceGrpc.newBlockingStub(channel).status(StatusRequest.getDefaultInstance());
    }

    private static void send(Socket socket, String text) throws IOException {
        byte[] body = StringValue.of(text).toByteArray();
        ByteBuffer frame = ByteBuffer.allocate(24 + body.length)
                .putInt(body.length)
                .putInt(0)
                .putLong(0)
                .putInt(crc(body, body.length));
        socket.getOutputStream()
                .write(frame.putInt(crc(frame.array(), 20)).put(body).array());
    }

    private static int crc(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }

    private static String receive(Socket socket) throws IOException {
        int length = ByteBuffer.wrap(socket.getInputStream().readNBytes(24)).getInt();
        return StringValue.parseFrom(socket.getInputStream().readNBytes(length)).getValue();
    }

    private static String greet(Socket socket, String as) throws IOException {
        send(socket, "walnut-peer\n1\n1\nDATA\n" + as + "\nn1");
        return receive(socket);
    }

    @Test
    void theRightCertificatesOpenThePorts() throws Exception {
        Path admin = cluster.issue("admin:alice");
        assertThat(status(cluster.channel(admin)).getNodeId()).isEqualTo("n1");
        assertThat(SecureCluster.get(cluster.socket(admin, "http"), "/metrics", ""))
                .contains(" 200 OK", "walnut_tls_expiry_timestamp_seconds");
        assertThat(SecureCluster.get(cluster.socket(cluster.anonymous(), "http"), "/livez", ""))
                .contains(" 200 OK");
        assertThat(greet(cluster.socket(cluster.tls(2), "peer"), "n2")).isEqualTo(ACCEPTED);
        assertThat(greet(cluster.socket(cluster.issue("peer:*"), "peer"), "n2")).isEqualTo(ACCEPTED);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            none,               neither a client certificate nor an access token
            self-signed,        is self-signed
            expired,            expired at
            early,              is not valid before
            other CA,           to a CA that the node trusts
            issued by a client, to a CA that the node trusts
            two words,          names no principal
            admin:former,       admin:former is revoked
            withdrawn,          by its serial number
            """)
    void theClientAndHttpPortsSayWhyTheyRefuse(String kind, String reason) throws Exception {
        Path identity = identity(kind, "admin:alice");
        assertThatThrownBy(() -> status(cluster.channel(identity)))
                .hasMessageContainingAll("UNAUTHENTICATED: node n1 refused Status", reason);
        assertThat(SecureCluster.get(cluster.socket(identity, "http"), "/metrics", ""))
                .contains(" 401 ", reason)
                .doesNotContain("walnut_");
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            none,               n2, found no certificate
            self-signed,        n2, is self-signed
            expired,            n2, expired at
            early,              n2, is not valid before
            other CA,           n2, to a CA that the node trusts
            issued by a client, n2, to a CA that the node trusts
            client:n2,          n2, found the certificate of client:n2
            admin:n2,           n2, found the certificate of admin:n2
            n2,                 n2, found the certificate of client:n2
            peer:n4,            n2, found the certificate of peer:n4
            peer:n4,            n4, is not a member
            peer:*,             n4, is not a member
            peer:n3,            n3, peer:n3 is revoked
            peer:*,             n3, peer:n3 is revoked
            withdrawn,          n2, by its serial number
            """)
    void thePeerPortSaysWhyItRefusesAndHangsUp(String kind, String as, String reason) throws Exception {
        Socket socket = cluster.socket(identity(kind, "peer:n2"), "peer");
        assertThat(greet(socket, as)).contains("node n1 refused", reason);
        assertThat(socket.getInputStream().read()).isEqualTo(-1);
    }

    /** Votes, entries and snapshots all go through such connections. */
    @ParameterizedTest
    @CsvSource({"peer:n2, true", "other CA, false", "client:n2, false", "peer:n4, false", "withdrawn, false"})
    void onlyTheMemberItselfIsSentRequestsAtItsAddress(String kind, boolean served) throws Exception {
        try (ServerSocket port = cluster.context(identity(kind, "peer:n2"))
                        .getServerSocketFactory()
                        .createServerSocket(cluster.port(2, "peer"), 1, InetAddress.getLoopbackAddress());
                Socket socket = port.accept()) {
            assertThat(receive(socket)).startsWith("walnut-peer");
            send(socket, ACCEPTED);
            assertThat(socket.getInputStream().read() >= 0).isEqualTo(served);
        }
    }

    @Test
    void plaintextIsRefusedInItsOwnProtocol() throws Exception {
        String reason = "found plaintext, expected TLS 1.3";
        try (Walnut client = Walnut.connect("127.0.0.1:" + cluster.port(1, "client"));
                Socket http = new Socket(InetAddress.getLoopbackAddress(), cluster.port(1, "http"));
                Socket peer = new Socket(InetAddress.getLoopbackAddress(), cluster.port(1, "peer"))) {
            assertThat(SecureCluster.get(http, "/livez", "")).contains(" 401 ", reason);
            assertThat(greet(peer, "n2")).contains(reason);
            assertThatThrownBy(client::status)
                    .isInstanceOf(WalnutException.Unauthenticated.class)
                    .hasMessageContaining(reason);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"client", "peer", "HTTP"})
    void tls12IsRefused(String port) throws Exception {
        SSLSocket socket = cluster.socket(cluster.tls(2), port.toLowerCase(Locale.ROOT));
        socket.setEnabledProtocols(new String[] {"TLSv1.2"});
        assertThatThrownBy(socket::startHandshake)
                .isInstanceOf(SSLHandshakeException.class)
                .hasMessageContaining("protocol_version");
        cluster.awaitAudit(1, port + " port)\",\"reason\":\"found an older version of TLS");
    }

    @Test
    void aCertificateWithoutItsKeyProvesNothing() throws Exception {
        Path other = cluster.issue("client:orders");
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setKeyEntry(
                "own",
                Pem.privateKey(
                        other.resolve("tls.key"),
                        Pem.certificates(other.resolve("tls.crt")).getFirst()),
                new char[0],
                Pem.certificates(cluster.tls(2).resolve("tls.crt")).toArray(X509Certificate[]::new));
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(store, new char[0]);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), cluster.trust(), null);
        try (Socket socket = context.getSocketFactory().createSocket("127.0.0.1", cluster.port(1, "peer"))) {
            assertThatThrownBy(() -> greet(socket, "n2")).isInstanceOf(IOException.class);
        }
    }

    @ParameterizedTest
    @CsvSource({"expired, expired at", "peer:n1, common name 'peer:n2'", "none, tls.crt does not exist"})
    void aNodeWithAWrongCertificateDoesNotStart(String kind, String reason) {
        assertThatThrownBy(() -> cluster.start(
                        2, Map.of("tls.dir", identity(kind, "peer:n2").toString())))
                .hasMessageContainingAll("node n2 cannot start", reason);
    }

    @Test
    void aRequestRightBehindTheHandshakeIsAnsweredAfterAHalfClose() throws Exception {
        try (Socket plain = new Socket(InetAddress.getLoopbackAddress(), cluster.port(1, "http"));
                Socket tls = cluster.context(cluster.anonymous())
                        .getSocketFactory()
                        .createSocket(plain, "127.0.0.1", plain.getPort(), false)) {
            tls.getOutputStream().write("GET /livez HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.UTF_8));
            plain.shutdownOutput();
            assertThat(tls.getInputStream().readNBytes(12))
                    .asString(StandardCharsets.UTF_8)
                    .isEqualTo("HTTP/1.1 200");
        }
    }

    @Test
    void aClientThatDoesNotTrustTheNodeIsNoted() throws Exception {
        try (Walnut client = cluster.client(identity("other CA", "client:a")).build()) {
            assertThatThrownBy(client::status).hasMessageContaining("this client refused");
        }
        cluster.awaitAudit(1, "may not trust this node's certificate");
    }
}
