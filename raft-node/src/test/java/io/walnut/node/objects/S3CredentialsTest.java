package io.walnut.node.objects;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.S3Config.CredentialSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One mock on loopback plays STS, the agent of a container and the metadata service. All addresses that the SDK knows point to it. */
class S3CredentialsTest {
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final Map<String, String> properties = new HashMap<>();
    private volatile Duration lifetime = Duration.ofHours(6);
    private volatile boolean refusing;
    private HttpServer issuer;
    private LocalS3 s3;
    private Map<String, String> variables;
    private Path token;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        s3 = new LocalS3();
        issuer = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0, "/", this::issue);
        issuer.start();
        String url = "http://127.0.0.1:" + issuer.getAddress().getPort();
        token = Files.writeString(directory.resolve("token"), "first-token");
        variables = new HashMap<>(Map.of(
                "AWS_ENDPOINT_URL_S3",
                s3.endpoint(),
                "AWS_ENDPOINT_URL_STS",
                url,
                "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                url,
                "AWS_ROLE_ARN",
                "arn:aws:iam::1:role/walnut",
                "AWS_WEB_IDENTITY_TOKEN_FILE",
                token.toString()));
        // These take precedence over the real environment. In the mode "auto", the SDK would ask the metadata service
        // for its region.
        properties.putAll(Map.of(
                "aws.ec2MetadataServiceEndpoint",
                url,
                "aws.disableEc2Metadata",
                "false",
                "aws.containerServiceEndpoint",
                url,
                "aws.containerCredentialsPath",
                "/container",
                "aws.containerAuthorizationToken",
                "agent",
                "aws.defaultsMode",
                "auto"));
        properties.forEach(System::setProperty);
    }

    @AfterEach
    void stop() {
        properties.keySet().forEach(System::clearProperty);
        issuer.stop(0);
        s3.close();
    }

    private void issue(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
            requests.add(path + body);
            Instant expiry = Instant.now().plus(lifetime);
            String answer = switch (path) {
                case "/" ->
                    refusing
                            ? "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>first-token</Message></Error></ErrorResponse>"
                            : """
  <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
  <AccessKeyId>id</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>
  <SessionToken>sts</SessionToken><Expiration>%s</Expiration>
  </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
  """.formatted(LocalS3.SECRET, expiry);
                case "/latest/api/token" -> "session";
                case "/latest/meta-data/iam/security-credentials/" -> "role";
                default -> """
  {"AccessKeyId": "id", "SecretAccessKey": "%s", "Token": "%s", "Expiration": "%s"}
  """.formatted(LocalS3.SECRET, path.substring(path.lastIndexOf('/') + 1), expiry);
            };
            exchange.sendResponseHeaders(refusing ? 400 : 200, 0);
            exchange.getResponseBody().write(answer.getBytes(UTF_8));
        }
    }

    private ObjectStore open(CredentialSource source) throws IOException {
        return LocalS3.open("s3://bucket", variables, source, Duration.ofMinutes(1));
    }

    @ParameterizedTest
    @CsvSource({"WEB_IDENTITY, sts", "CONTAINER, container", "INSTANCE, role"})
    void theConfiguredSourceIsAskedOnceAtTheFirstRequest(CredentialSource source, String sessionToken)
            throws IOException {
        try (ObjectStore store = open(source)) {
            assertThat(requests).isEmpty();
            store.put("f/a", new byte[1]);
            assertThat(s3.sessionToken).isEqualTo(sessionToken);
            requests.clear();
            assertThat(store.list("f")).containsExactly("a");
            assertThat(requests).isEmpty();
        }
    }

    @Test
    void byDefaultNoRoleAndNoRegionIsLookedUp() throws IOException {
        assertThatThrownBy(() -> open(CredentialSource.STATIC))
                .hasMessageContainingAll("found no credentials", "--s3-credentials");
        variables.putAll(s3.variables());
        try (ObjectStore store = open(CredentialSource.STATIC)) {
            store.put("f/a", new byte[1]);
        }
        variables.keySet().removeAll(Set.of("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"));
        assertThatThrownBy(() -> open(CredentialSource.INSTANCE)).hasMessageContaining("set AWS_REGION");
        assertThat(requests).isEmpty();
    }

    @Test
    void expiringCredentialsAreRenewedWithTheCurrentToken() throws Exception {
        lifetime = Duration.ofSeconds(30);
        try (ObjectStore store = open(CredentialSource.WEB_IDENTITY)) {
            store.put("f/a", new byte[1]);
            Files.writeString(token, "second-token");
            store.put("f/a", new byte[1]);
            assertThat(requests.getFirst()).contains("WebIdentityToken=first-token");
            assertThat(requests.getLast()).contains("WebIdentityToken=second-token");
        }
    }

    @Test
    void aRefusedTokenIsNotShownAndNoOtherSourceIsTried() throws IOException {
        refusing = true;
        variables.putAll(s3.variables());
        try (ObjectStore store = open(CredentialSource.WEB_IDENTITY)) {
            assertThatThrownBy(() -> store.list("f"))
                    .hasMessageContainingAll("cannot get web-identity credentials", "400 InvalidIdentityToken")
                    .hasMessageNotContaining("first-token")
                    .hasNoCause();
            assertThat(requests).hasSize(1);
        }
    }

    @Test
    void aNodeReadsAReplacedAccessKey(@TempDir Path directory) throws Exception {
        Path secret = Files.writeString(directory.resolve("secret"), "expired");
        NodeConfig node = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n1",
                        "node.data-dir",
                        directory.toString(),
                        "cluster.id",
                        "test",
                        "cluster.peers",
                        "n1=127.0.0.1:11001:11000",
                        "node.bind-host",
                        "127.0.0.1",
                        "tier.location",
                        "s3://bucket",
                        "tier.s3.endpoint",
                        s3.endpoint(),
                        "tier.s3.access-key-file",
                        Files.writeString(directory.resolve("id"), "id").toString(),
                        "tier.s3.secret-key-file",
                        secret.toString()));
        try (ObjectStore store = ObjectStores.open(node.tierStore().orElseThrow())) {
            assertThatThrownBy(() -> store.list("f")).hasMessageContaining("403 SignatureDoesNotMatch");
            Files.writeString(secret, LocalS3.SECRET);
            assertThat(store.list("f")).isEmpty();
            assertThat(requests).isEmpty();
        }
    }
}
