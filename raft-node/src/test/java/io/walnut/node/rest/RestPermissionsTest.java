package io.walnut.node.rest;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import io.walnut.node.Node;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Two nodes with TLS, so that one of them forwards. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RestPermissionsTest {
    private static final List<String> VERBS = List.of("read", "append", "create", "consume");

    private final List<RestCalls> nodes = new ArrayList<>();
    private SecureCluster cluster;
    private ECKey key;
    private String access;
    private HttpClient http;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        key = new ECKeyGenerator(Curve.P_256).generate();
        Files.writeString(directory.resolve("keys.json"), new JWKSet(key).toString());
        access = """
    jwt: {keys: keys.json, issuer: login, audience: walnut}
    tokens: [{who: "client:read", sha256: "%s"}]
    rights:
    - {who: "client:leaver", logs: own, verbs: [read]}
    """.formatted(Hashing.sha256().hashString("static-secret", UTF_8))
                + VERBS.stream()
                        .map(verb -> "- {who: \"client:%s\", logs: own, verbs: [%s]}\n".formatted(verb, verb))
                        .collect(Collectors.joining());
        cluster = new SecureCluster(directory, 2, access);
        http = HttpClient.newBuilder()
                .sslContext(cluster.context(cluster.anonymous()))
                .build();
        List<Node> started = new ArrayList<>();
        for (int port : FreePorts.onLoopback(2)) {
            started.add(cluster.start(nodes.size() + 1, Map.of("rest.port", "" + port, "raft.election-timeout", "5s")));
            nodes.add(new RestCalls(http, "https://127.0.0.1:" + port));
        }
        await(
                "both nodes are ready",
                () -> started.stream().allMatch(node -> node.health().ready()));
        nodes.getFirst()
                .send("PUT", "logs/own", "{\"compact_by_key\": true}", as("create"))
                .expect(201);
    }

    @AfterAll
    void stop() {
        http.shutdownNow();
        cluster.close();
    }

    private String jwt(String subject, int minutes) throws Exception {
        SignedJWT token = new SignedJWT(
                new JWSHeader(JWSAlgorithm.ES256),
                new JWTClaimsSet.Builder()
                        .issuer("login")
                        .audience("walnut")
                        .subject(subject)
                        .expirationTime(Date.from(Instant.now().plusSeconds(60L * minutes)))
                        .build());
        token.sign(new ECDSASigner(key));
        return token.serialize();
    }

    private String[] as(String subject) throws Exception {
        return new String[] {"Authorization", "Bearer " + jwt(subject, 60)};
    }

    @ParameterizedTest
    @EnumSource
    void eachRouteNeedsItsPermission(RestRoute route) throws Exception {
        List<String> allowed = switch (route) {
            case APPEND -> List.of("append");
            case CREATE_LOG -> List.of("create");
            case READ, TAIL, GET_KEY -> List.of("read");
            case COMMIT_CURSOR, REMOVE_CURSOR -> List.of("consume");
            case LIST_LOGS, DESCRIBE_LOG, GET_CURSOR, GET_OPENAPI -> VERBS;
        };
        String target = route.template().substring("/v1/".length()).replace("{log}", "own")
                + switch (route) {
                    case APPEND -> "?key=k&format=raw";
                    case GET_KEY -> "?key=k";
                    case TAIL -> "?from=1000000"; // so that it ends
                    case COMMIT_CURSOR -> "?cursor=c&offset=0";
                    case GET_CURSOR, REMOVE_CURSOR -> "?cursor=c";
                    default -> "";
                };
        for (RestCalls node : nodes) {
            node.send(route.method, target, "").expect(401, "unauthenticated");
            node.send(route.method, target, "", as("stranger")).expect(403, "permission_denied");
            for (String verb : VERBS) {
                assertThat(node.send(route.method, target, "", as(verb))
                                .response()
                                .statusCode())
                        .as(verb)
                        .isIn(allowed.contains(verb) ? List.of(200, 204, 404, 416) : List.of(403));
                if (route.namesLog()) {
                    node.send(route.method, target.replace("own", "other"), "", as(verb))
                            .expect(403);
                }
            }
        }
    }

    @Test
    void theAuditLogNamesTheOwnerOfACertificate() throws Exception {
        try (HttpClient admin = HttpClient.newBuilder()
                .sslContext(cluster.context(cluster.issue("admin:root")))
                .build()) {
            for (RestCalls node : nodes) {
                String log = "audited-" + nodes.indexOf(node);
                new RestCalls(admin, node.url()).put("logs/" + log).expect(201);
                await(
                        "the change is audited",
                        () -> (cluster.audit(1) + cluster.audit(2))
                                .lines()
                                .anyMatch(line -> line.contains(log) && line.contains("admin:root")));
            }
        }
    }

    @Test
    void aUrlMayCarryOnlyAShortLivedJwtAndOnlyForATail() throws Exception {
        RestCalls node = nodes.getFirst();
        node.get("records/own", "Authorization", "Bearer static-secret").expect(200);
        node.post("records/own?access_token=" + jwt("append", 10), "x").expect(400);
        for (String token : List.of("static-secret", jwt("read", 60), jwt("read", -5))) {
            assertThat(node.get("tail/own?from=1000000&access_token=" + token)
                            .expect(401)
                            .toString())
                    .doesNotContain(token);
        }
        cluster.awaitAudit(1, "a token in the URL");
        assertThat(cluster.audit(1)).doesNotContain("static-secret");
    }

    @Test
    void aRevocationEndsAnOpenTail() throws Exception {
        RestCalls node = nodes.getFirst();
        try (var events = node.tail("own?access_token=" + jwt("leaver", 10))) {
            events.next("start");
            cluster.access(access.replace("\"client:leaver\", logs: own", "\"client:leaver\", logs: another"));
            cluster.awaitAudit(1, "reload");
            node.post("records/own?key=k", "secret", as("append")).expect(200);
            assertThat(events.next("problem").data().path("code").asText()).isEqualTo("permission_denied");
        }
    }

    @Test
    void plaintextIsRefusedWithTheReason() throws Exception {
        RestCalls plain = new RestCalls(http, nodes.getFirst().url().replace("https", "http"));
        assertThat(plain.get("records/own", as("read")).expect(401).toString()).contains("expected TLS");
    }
}
