package io.walnut.node.kafka.wire;

import static io.walnut.node.kafka.RawRequests.batch;
import static io.walnut.node.kafka.RawRequests.fetch;
import static io.walnut.node.kafka.RawRequests.produce;
import static io.walnut.node.kafka.RawRequests.record;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.hash.Hashing;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslAuthenticateResponse;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.requests.SaslHandshakeResponse;
import org.apache.kafka.common.security.auth.SaslExtensions;
import org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerClientInitialResponse;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class KafkaAuthenticationTest {
    private static final String TOKEN = "0123456789abcdef0123456789abcdef0123456789";

    private static SecureCluster cluster;
    private static RSAKey jwtKey;
    private static int port;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        jwtKey = new RSAKeyGenerator(2048).generate();
        Files.writeString(directory.resolve("jwks.json"), new JWKSet(jwtKey).toString());
        cluster = new SecureCluster(directory, 1, """
            rights:
              - {who: "client:writer", logs: "orders/*", verbs: [append]}
              - {who: "client:reader", logs: "orders/*", verbs: [read]}
            tokens:
              - {who: "client:writer", sha256: "%s"}
            jwt: {keys: jwks.json, issuer: test, audience: walnut}
            """.formatted(Hashing.sha256().hashString(TOKEN, UTF_8)));
        port = FreePorts.onLoopback(1).getFirst();
        cluster.start(1, Map.of("kafka.port", "" + port));
        try (var admin = cluster.client(cluster.issue("admin:root")).build()) {
            admin.createLog("orders/0");
        }
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static long send(Map<String, String> credentials) throws Exception {
        Map<String, Object> settings = new HashMap<>(credentials);
        settings.put("bootstrap.servers", "127.0.0.1:" + port);
        settings.put("security.protocol", credentials.containsKey("sasl.mechanism") ? "SASL_SSL" : "SSL");
        settings.put("ssl.truststore.type", "PEM");
        settings.put(
                "ssl.truststore.location", cluster.anonymous().resolve("ca.crt").toString());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            return producer.send(new ProducerRecord<>("orders", "v")).get().offset();
        }
    }

    private static Map<String, String> certificate(String who) throws IOException {
        Path identity = cluster.issue(who);
        return Map.of(
                "ssl.keystore.type",
                "PEM",
                "ssl.keystore.key",
                Files.readString(identity.resolve("tls.key")),
                "ssl.keystore.certificate.chain",
                Files.readString(identity.resolve("tls.crt")));
    }

    private static Map<String, String> password(String token) {
        return Map.of(
                "sasl.mechanism",
                "PLAIN",
                "sasl.jaas.config",
                PlainLoginModule.class.getName() + " required username=\"any\" password=\"" + token + "\";");
    }

    private static RawConnection connect() throws Exception {
        return new RawConnection(
                cluster.context(cluster.anonymous()).getSocketFactory().createSocket("127.0.0.1", port));
    }

    private static short handshake(RawConnection node, String mechanism, int version) throws IOException {
        return node.call(
                        new SaslHandshakeRequest(
                                new SaslHandshakeRequestData().setMechanism(mechanism), (short) version),
                        SaslHandshakeResponse.class)
                .data()
                .errorCode();
    }

    private static SaslAuthenticateResponse logIn(RawConnection node, String token) throws IOException {
        assertThat(handshake(node, "OAUTHBEARER", 1)).isZero();
        byte[] message = new OAuthBearerClientInitialResponse(token, SaslExtensions.empty()).toBytes();
        return node.call(
                new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(message), (short) 2),
                SaslAuthenticateResponse.class);
    }

    private static String jwt(String subject) throws Exception {
        var jwt = new SignedJWT(
                new JWSHeader(JWSAlgorithm.RS256),
                new JWTClaimsSet.Builder()
                        .issuer("test")
                        .audience("walnut")
                        .subject(subject)
                        .expirationTime(Date.from(Instant.now().plus(Duration.ofHours(1))))
                        .build());
        jwt.sign(new RSASSASigner(jwtKey));
        return jwt.serialize();
    }

    @Test
    void aCertificateOrAPasswordNamesTheCaller() throws Exception {
        long first = send(certificate("client:writer"));
        assertThat(send(password(TOKEN))).isEqualTo(first + 1);
        assertThatThrownBy(() -> send(certificate("client:reader")))
                .hasCauseInstanceOf(TopicAuthorizationException.class);
        cluster.awaitAudit(1, "client:reader lacks the permission 'append'");
    }

    @Test
    void wrongOrMissingCredentialsFailAtOnce() {
        assertThatThrownBy(() -> send(password("wrong" + TOKEN)))
                .hasCauseInstanceOf(SaslAuthenticationException.class)
                .hasMessageNotContaining(TOKEN);
        assertThatThrownBy(() -> send(Map.of())).hasCauseInstanceOf(AuthorizationException.class);
    }

    @Test
    void aJwtLimitsTheSessionAndCanBeRenewedOnlyByItsOwner() throws Exception {
        try (var node = connect()) {
            for (int login = 0; login < 2; login++) {
                assertThat(Duration.ofMillis(logIn(node, jwt("reader")).sessionLifetimeMs()))
                        .isBetween(Duration.ofMinutes(55), Duration.ofMinutes(65));
                assertThat(fetch(node, fetch("orders", 0, 1)).errorCode()).isZero();
            }
            assertThat(logIn(node, TOKEN).error()).isEqualTo(Errors.SASL_AUTHENTICATION_FAILED);
            assertThat(node.isClosedByNode()).isTrue();
        }
    }

    @Test
    void anOldClientSendsItsPasswordWithoutARequest() throws Exception {
        try (var node = connect()) {
            assertThat(handshake(node, "GSSAPI", 0)).isEqualTo(Errors.UNSUPPORTED_SASL_MECHANISM.code());
            assertThat(handshake(node, "PLAIN", 0)).isZero();
            node.sendFrame(("\0any\0" + TOKEN).getBytes(UTF_8));
            assertThat(node.receiveFrame().remaining()).isZero();
            assertThat(produce(node, "orders", batch(record("k", "v"))).errorCode())
                    .isZero();
            for (String topic : List.of("orders", "missing")) {
                assertThat(fetch(node, fetch(topic, 0, 1)).errorCode())
                        .isEqualTo(Errors.TOPIC_AUTHORIZATION_FAILED.code());
            }
        }
    }

    @Test
    void aClientWithoutTlsIsNotAskedForItsPassword() throws Exception {
        try (var node = new RawConnection(port)) {
            assertThatThrownBy(() -> handshake(node, "PLAIN", 1))
                    .isInstanceOfAny(EOFException.class, SocketException.class);
        }
        cluster.awaitAudit(1, "found plaintext");
    }
}
