package io.walnut.cli.certs;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.ClientAuth;
import io.grpc.netty.shaded.io.netty.handler.ssl.JdkSslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslProvider;
import io.walnut.client.Record;
import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The client's side of TLS, against servers that show certificates which no node would start with. */
@Tag("full")
class ClientTlsTest {
    private static final List<String> HERE = List.of("127.0.0.1");
    private static final Duration LONG = Duration.ofMinutes(1);

    @TempDir
    Path dir;

    private DevAuthority authority;
    private Path client;
    private final List<Server> servers = new ArrayList<>();

    @BeforeEach
    void issue() throws IOException {
        authority = DevAuthority.at(dir);
        client = authority.issue(dir.resolve("client"), "client:a", List.of());
    }

    @AfterEach
    void stop() {
        servers.forEach(Server::shutdownNow);
    }

    @Test
    void anExpiredNodeIsRefused() throws IOException {
        assertRefused(serve(dated("2001", "2002")), "its certificate expired at 2002-01-01T00:00:00Z");
    }

    @Test
    void aNodeThatIsNotYetValidIsRefused() throws IOException {
        assertRefused(serve(dated("2201", "2202")), "its certificate is not valid before 2201-01-01T00:00:00Z");
    }

    @Test
    void aNodeOfAnotherAuthorityIsRefused() throws IOException {
        assertRefused(
                serve(DevAuthority.at(dir.resolve("other")).issue(dir.resolve("n1"), "peer:n1", HERE)),
                "its certificate was issued by 'CN=Walnut development CA");
    }

    @Test
    void aSelfSignedNodeIsRefused() throws Exception {
        KeyPair pair = KeyPairGenerator.getInstance("EC").generateKeyPair();
        assertRefused(
                start(GrpcSslContexts.configure(SslContextBuilder.forServer(pair.getPrivate(), selfSigned(pair)))
                        .build()),
                "its certificate is self-signed");
    }

    @Test
    void aNodeWhoseKeyMayNotSignIsRefused() throws Exception {
        KeyPair pair = KeyPairGenerator.getInstance("EC").generateKeyPair();
        assertRefused(
                start(GrpcSslContexts.configure(
                                SslContextBuilder.forServer(pair.getPrivate(), selfSigned(pair, KeyUsage.keyCertSign)),
                                SslProvider.JDK)
                        .build()),
                "its certificate lacks the key usage");
    }

    @Test
    void aNodeWithAnotherNameIsRefused() throws IOException {
        assertRefused(
                serve(authority.issue(dir.resolve("n1"), "peer:n1", List.of("n1.example"))),
                "its certificate is for n1.example, not for 127.0.0.1");
    }

    @Test
    void aCommonNameIsNoHostName() throws IOException {
        assertRefused(
                serve(authority.issue(dir.resolve("n1"), "localhost", HERE)).replace("127.0.0.1", "localhost"),
                "its certificate is for 127.0.0.1, not for localhost");
    }

    @Test
    void aNodeWithoutTlsIsRefused() throws IOException {
        assertRefused(start(null), "it does not speak TLS");
    }

    @Test
    void aNodeWithTls12IsRefused() throws IOException {
        assertRefused(start(context(good()).protocols("TLSv1.2").build()), "it speaks only TLS 1.2");
    }

    @Test
    void theTrustStoreOfTheJvmLacksADevelopmentAuthority() throws IOException {
        try (Walnut walnut = builder(serve(good())).tls(Tls.trustingSystem()).build()) {
            assertThatThrownBy(walnut::status).hasMessageContaining("not a CA in the trust store of the JVM");
        }
    }

    @Test
    void aBadNodeDoesNotHideAGoodOne() throws IOException {
        try (Walnut walnut =
                builder(serve(dated("2001", "2002")) + "," + serve(good())).build()) {
            assertThat(walnut.status().nodeId()).isEqualTo("CN=client:a null");
        }
    }

    @Test
    void changedFilesAreUsedOnceTheyFitTogether() throws Exception {
        Path token = Files.writeString(dir.resolve("token"), "first\n");
        Path next = authority.issue(dir.resolve("next"), "client:b", List.of());
        try (Walnut walnut = builder(serve(good())).accessTokenFile(token).build()) {
            assertThat(walnut.status().nodeId()).isEqualTo("CN=client:a Bearer first");
            DevAuthority.replace(client.resolve("tls.crt"), Files.readString(next.resolve("tls.crt")));
            DevAuthority.replace(token, "second");
            awaitSeen(walnut, "CN=client:a Bearer second");
            assertThat(walnut.status(serve(good())).nodeId()).isEqualTo("CN=client:a Bearer second");
            DevAuthority.replace(token, "");
            DevAuthority.replace(client.resolve("tls.key"), Files.readString(next.resolve("tls.key")));
            awaitSeen(walnut, "CN=client:b Bearer second");
        }
    }

    @Test
    void aTlsPortWithoutGrpcIsNotAClientPort() throws IOException {
        Path node = good();
        var jdk = (JdkSslContext) context(node).build();
        HttpsServer https = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        https.setHttpsConfigurator(new HttpsConfigurator(jdk.context()));
        https.start();
        try (Walnut walnut =
                builder("127.0.0.1:" + https.getAddress().getPort()).build()) {
            assertThatThrownBy(walnut::status)
                    .isInstanceOf(WalnutException.InvalidRequest.class)
                    .hasMessageContaining("is not a client port");
        } finally {
            https.stop(0);
        }
    }

    @Test
    void aTokenNeedsTls() {
        assertThatThrownBy(() -> Walnut.builder()
                        .endpoints(start(null))
                        .accessToken(() -> "secret")
                        .build())
                .hasMessageContaining("never sent without TLS");
    }

    @Test
    void aMalformedTokenIsNeitherSentNorQuoted() throws IOException {
        try (Walnut walnut =
                builder(serve(good())).accessToken(() -> "top\nsecret").build()) {
            assertThatThrownBy(() -> walnut.append("a", Record.of(new byte[1])))
                    .hasMessageContaining("malformed")
                    .hasMessageNotContaining("secret")
                    .hasNoCause()
                    .isInstanceOfSatisfying(
                            WalnutException.Unauthenticated.class,
                            e -> assertThat(e.mayHaveBeenApplied()).isFalse());
        }
    }

    @Test
    void aSupplierThatFailsIsAskedAgain() throws IOException {
        AtomicInteger calls = new AtomicInteger();
        Supplier<String> token = () -> {
            if (calls.incrementAndGet() < 4) {
                throw new IllegalStateException();
            }
            return "late";
        };
        try (Walnut walnut = builder(serve(good())).accessToken(token).build()) {
            assertThat(walnut.status().nodeId()).endsWith("Bearer late");
        }
    }

    private static void awaitSeen(Walnut walnut, String caller) throws Exception {
        await(caller, () -> walnut.status().nodeId().equals(caller));
    }

    /** A call that ran into its deadline would fail with another type. */
    private void assertRefused(String endpoint, String reason) {
        try (Walnut walnut = builder(endpoint).build()) {
            for (Runnable call : List.<Runnable>of(
                    () -> walnut.createLog("a"),
                    () -> walnut.append("a", Record.of(new byte[1])),
                    () -> walnut.read("a", 0).next())) {
                assertThatExceptionOfType(WalnutException.Unauthenticated.class)
                        .isThrownBy(call::run)
                        .withMessageStartingWith("this client refused " + endpoint + ": " + reason)
                        .matches(e -> !e.mayHaveBeenApplied() && !e.retryable());
            }
        }
    }

    private Walnut.Builder builder(String endpoints) {
        return Walnut.builder().endpoints(endpoints).deadline(LONG).tls(Tls.fromDirectory(client));
    }

    private Path good() throws IOException {
        return authority.issue(dir.resolve("n1"), "peer:n1", HERE);
    }

    private Path dated(String fromYear, String untilYear) throws IOException {
        return authority.issue(
                dir.resolve("n1"),
                "peer:n1",
                HERE,
                Instant.parse(fromYear + "-01-01T00:00:00Z"),
                Instant.parse(untilYear + "-01-01T00:00:00Z"));
    }

    private SslContextBuilder context(Path node) {
        return GrpcSslContexts.configure(
                        SslContextBuilder.forServer(
                                node.resolve("tls.crt").toFile(),
                                node.resolve("tls.key").toFile()),
                        SslProvider.JDK)
                .trustManager(dir.resolve("ca.crt").toFile())
                .clientAuth(ClientAuth.OPTIONAL);
    }

    private String serve(Path node) throws IOException {
        return start(context(node).build());
    }

    private String start(@Nullable SslContext tls) throws IOException {
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .sslContext(tls)
                .addService(ServerServiceDefinition.builder(ClusterServiceGrpc.SERVICE_NAME)
                        .addMethod(ClusterServiceGrpc.getStatusMethod(), ClientTlsTest::echo)
                        .build())
                .build()
                .start();
        servers.add(server);
        return "127.0.0.1:" + server.getPort();
    }

    /** Answers with the caller's credentials in place of the id of a node. */
    private static ServerCall.Listener<StatusRequest> echo(
            ServerCall<StatusRequest, StatusResponse> call, Metadata headers) {
        try {
            String seen = Objects.requireNonNull(call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION))
                            .getPeerPrincipal()
                    + " " + headers.get(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER));
            call.sendHeaders(new Metadata());
            call.sendMessage(StatusResponse.newBuilder().setNodeId(seen).build());
            call.close(Status.OK, new Metadata());
            return new ServerCall.Listener<>() {};
        } catch (SSLPeerUnverifiedException e) {
            throw new UncheckedIOException(e);
        }
    }

    static X509Certificate selfSigned(KeyPair pair) throws Exception {
        return selfSigned(pair, KeyUsage.digitalSignature);
    }

    private static X509Certificate selfSigned(KeyPair pair, int usage) throws Exception {
        X500Name name = new X500Name("CN=peer:n1");
        return new JcaX509CertificateConverter()
                .getCertificate(new JcaX509v3CertificateBuilder(
                                name,
                                BigInteger.ONE,
                                Date.from(Instant.EPOCH),
                                Date.from(Instant.now().plus(Duration.ofDays(1))),
                                name,
                                pair.getPublic())
                        .addExtension(Extension.keyUsage, true, new KeyUsage(usage))
                        .build(new JcaContentSignerBuilder(
                                        pair.getPublic().getAlgorithm().equals("EC")
                                                ? "SHA256withECDSA"
                                                : "SHA256withRSA")
                                .build(pair.getPrivate())));
    }
}
