package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import com.nimbusds.jwt.SignedJWT;
import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.node.metrics.NodeMetrics;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class JwtsTest {
    private final ECKey key = new ECKeyGenerator(Curve.P_256).generate();
    private final Path keys;
    private final AccessControl accessControl;
    private volatile Instant now = Instant.now();

    JwtsTest(@TempDir Path directory) throws Exception {
        keys = Files.writeString(directory.resolve("keys.json"), new JWKSet(key).toString());
        var files = new SecureCluster(
                directory, 1, "jwt: {keys: keys.json, issuer: login, audience: walnut}\nrevoked: client:former");
        accessControl =
                AccessControl.start(files.config(1, Map.of("audit.file", "none")), new NodeMetrics(), () -> now);
    }

    @AfterEach
    void close() {
        accessControl.close();
    }

    private JWTClaimsSet.Builder claims() {
        return new JWTClaimsSet.Builder()
                .issuer("login")
                .audience("walnut")
                .subject("orders")
                .expirationTime(Date.from(now.plusSeconds(600)));
    }

    private static String sign(JWTClaimsSet.Builder claims, JWSAlgorithm algorithm, JWSSigner signer) throws Exception {
        SignedJWT token = new SignedJWT(new JWSHeader(algorithm), claims.build());
        token.sign(signer);
        return token.serialize();
    }

    private Caller caller(JWTClaimsSet.Builder claims) throws Exception {
        return caller(sign(claims, JWSAlgorithm.ES256, new ECDSASigner(key)));
    }

    private Caller caller(String token) throws AccessRefusedException {
        return accessControl.identify(Principal.ANYONE, "bearer " + token);
    }

    @Test
    void theSubjectIsTheNameAndOnlyItsOwnClaimGivesARole() throws Exception {
        assertThat(caller(claims()).who()).hasToString("client:orders");
        assertThat(caller(claims().claim("walnut_role", "admin")).who()).hasToString("admin:orders");
        assertThatThrownBy(() -> caller(claims().subject("admin:root"))).hasMessageContaining("a name without a role");
    }

    private Caller caller(JWSHeader.Builder header) throws Exception {
        SignedJWT token = new SignedJWT(header.build(), claims().build());
        token.sign(new ECDSASigner(key));
        return caller(token.serialize());
    }

    private static JWSHeader.Builder header(String type) {
        return new JWSHeader.Builder(JWSAlgorithm.ES256).type(new JOSEObjectType(type));
    }

    @ParameterizedTest
    @ValueSource(strings = {"JWT", "at+jwt", "application/jwt", "application/at+jwt", "Application/AT+JWT"})
    void theShortAndTheLongFormOfATypeAreAccepted(String type) throws Exception {
        assertThat(caller(header(type)).who()).hasToString("client:orders");
    }

    @Test
    void aTokenOfAnotherTypeIsRefusedAsSuch() {
        assertThatThrownBy(() -> caller(header("logout+jwt"))).hasMessageContaining("typ is 'logout+jwt'");
    }

    @Test
    void theKeySetNeedNotRepeatTheThumbprintInTheHeader() throws Exception {
        assertThat(caller(header("JWT").x509CertSHA256Thumbprint(Base64URL.encode(new byte[32])))
                        .who())
                .hasToString("client:orders");
    }

    @Test
    void aWrongClaimIsNamed() {
        Map.of(
                        "iss is 'other'",
                        claims().issuer("other"),
                        "aud is '[other]'",
                        claims().audience("other"),
                        "not milliseconds",
                        claims().expirationTime(Date.from(Instant.ofEpochSecond(now.toEpochMilli()))),
                        "exp is missing",
                        claims().expirationTime(null),
                        "expired at",
                        claims().expirationTime(Date.from(now.minusSeconds(60))),
                        "not valid before",
                        claims().notBeforeTime(Date.from(now.plusSeconds(60))),
                        "walnut_role is 'peer'",
                        claims().claim("walnut_role", "peer"),
                        "sub is missing",
                        claims().subject(null),
                        "sub is 'a\\nb'",
                        claims().subject("a\nb"),
                        "client:former is revoked",
                        claims().subject("former"))
                .forEach((reason, claims) -> assertThatThrownBy(() -> caller(claims))
                        .isInstanceOf(AccessRefusedException.class)
                        .hasMessageContaining(reason));
    }

    @Test
    void aTokenWithoutTheRightSignatureIsUnknown() throws Exception {
        for (String token : List.of(
                "a.b.c",
                new PlainJWT(claims().build()).serialize(),
                sign(
                        claims(),
                        JWSAlgorithm.HS256,
                        new MACSigner(key.toPublicKey().getEncoded())),
                sign(claims(), JWSAlgorithm.ES256, new ECDSASigner(new ECKeyGenerator(Curve.P_256).generate())))) {
            assertThatThrownBy(() -> caller(token))
                    .hasMessageContaining("the access token is unknown")
                    .hasMessageNotContaining(token);
        }
    }

    @Test
    void aCallLapsesWhenItsKeyIsRemovedOrItsTokenExpires() throws Exception {
        Caller first = caller(claims());
        RSAKey next = new RSAKeyGenerator(2048).generate();
        Files.writeString(keys, new JWKSet(next).toString());
        accessControl.poll();
        accessControl.poll();
        Caller second = caller(sign(claims(), JWSAlgorithm.RS256, new RSASSASigner(next)));

        assertThat(first.hasLapsed()).isTrue();
        assertThat(second.hasLapsed()).isFalse();
        now = now.plusSeconds(700);
        assertThat(second.hasLapsed()).isTrue();
    }

    @Test
    void anEmptyKeySetWithdrawsTheLastKey() throws Exception {
        Caller caller = caller(claims());
        Files.writeString(keys, new JWKSet().toString());
        accessControl.poll();
        accessControl.poll();
        assertThat(caller.hasLapsed()).isTrue();
    }

    @Test
    void aTokenGivenAsAPathIsNotQuoted() throws Exception {
        String token = sign(claims(), JWSAlgorithm.ES256, new ECDSASigner(key));
        assertThatThrownBy(() -> Walnut.builder()
                        .tls(Tls.trustingSystem())
                        .endpoints("127.0.0.1:1")
                        .accessTokenFile(Path.of(token))
                        .build())
                .hasMessageContaining("expected the path")
                .hasMessageNotContaining(token);
    }

    @Test
    void anUnknownKeyIsNamed() throws Exception {
        SignedJWT token = new SignedJWT(
                new JWSHeader.Builder(JWSAlgorithm.ES256).keyID("next").build(), claims().build());
        token.sign(new ECDSASigner(key));
        assertThatThrownBy(() -> caller(token.serialize())).hasMessageContaining("names the key 'next'");
    }

    @Test
    void aBrokenKeySetKeepsTheKeysAndHoldsUpNoRevocation() throws Exception {
        Caller revoked = caller(claims());
        Files.writeString(keys, "{");
        accessControl.poll();
        accessControl.poll();
        Path access = keys.resolveSibling("access.yaml");
        Files.move(
                Files.writeString(
                        keys.resolveSibling("draft"), Files.readString(access).replace("former", "orders")),
                access,
                StandardCopyOption.ATOMIC_MOVE);
        accessControl.poll();
        accessControl.poll();

        assertThat(revoked.hasLapsed()).isTrue();
        assertThat(caller(claims().subject("mail")).who()).hasToString("client:mail");
        assertThat(accessControl.warnings()).singleElement().asString().contains("cannot reload its access file");

        Files.writeString(keys, new JWKSet(key).toString());
        accessControl.poll();
        accessControl.poll();
        assertThat(accessControl.warnings()).isEmpty();
    }
}
