package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.SeaweedFs;
import io.walnut.cli.local.LocalCluster;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.testing.Prerequisites;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

/** Archive and backups in a real S3 server, each with keys of its own. The bucket of the backups has Object Lock. */
@Tag("full")
@ExtendWith(QuickStart.class)
class S3BackupTest {
    private static final String BACKUPS = "s3://locked/prod";

    @TempDir
    Path directory;

    private SeaweedFs s3;

    @BeforeEach
    void start() throws Exception {
        s3 = SeaweedFs.program().isPresent()
                ? SeaweedFs.start(directory.resolve("s3"))
                : Prerequisites.missing(SeaweedFs.MISSING);
    }

    @AfterEach
    void stop() {
        if (s3 != null) {
            s3.close();
        }
    }

    @Test
    void anArchivedLogReturnsFromALockedAndEncryptedBackup() throws Exception {
        request(SdkHttpMethod.PUT, "/locked");
        var settings = LocalCluster.Settings.ofNodes(1)
                .with("tier.interval", "20ms")
                .with("tier.max-delay", "50ms")
                .with("tier.encryption.key-file", keyFile("tier.json"));
        for (Map.Entry<String, String> setting : s3.tierSettings().entrySet()) {
            settings = settings.with(setting.getKey(), setting.getValue());
        }
        String keys = "--key-file=" + keyFile("backup.json");
        byte[] value = new byte[500_000];
        new Random(1).nextBytes(value);

        try (LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), settings);
                Walnut walnut = BackupUnderLoadTest.started(cluster)) {
            String at = "--endpoints=" + cluster.endpoints();
            walnut.createLog("orders", LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
            walnut.append("orders", Record.of(value));
            await("the archived record", () -> walnut.details("orders").archivedEndOffset() == 1);

            run("backup", "create", BACKUPS, keys, at, "--lock-for=1d");
            run("backup", "create", BACKUPS, keys, at, "--lock-for=10d");
            run("backup", "create", BACKUPS, keys, at, "--lock-for=2d");
            // All three backups share the pack.
            String shared = elements("Key", request(SdkHttpMethod.GET, "/locked?list-type=2&prefix=prod/archived/"))
                    .getFirst();
            String until = elements("RetainUntilDate", request(SdkHttpMethod.GET, "/locked/" + shared + "?retention="))
                    .getFirst();
            assertThat(Instant.parse(until)).isAfter(Instant.now().plus(Duration.ofDays(9)));

            run("backup", "prune", BACKUPS, keys, "--keep=1");
            walnut.delete("orders");
            run("backup", "restore-log", BACKUPS, "orders", "--as=again", keys, at);
            await(
                    "the restored record in the archive",
                    () -> walnut.details("again").archivedEndOffset() == 1);
            try (var reader = walnut.read("again", 0)) {
                assertThat(Objects.requireNonNull(reader.next()).value()).isEqualTo(value);
            }
        }
    }

    private String keyFile(String name) {
        String file = directory.resolve(name).toString();
        InlineProgram.run(List.of("key-file", "create", file)).expect(0);
        return file;
    }

    private void run(String... arguments) throws Exception {
        Program.start(List.of(arguments), s3.variables())
                .await(Duration.ofMinutes(2))
                .expect(0);
    }

    /** Sends a request without a body. A bucket that it creates has Object Lock. */
    private String request(SdkHttpMethod method, String path) throws Exception {
        URI url = URI.create(s3.endpoint() + path);
        SdkHttpRequest signed = AwsV4HttpSigner.create()
                .sign(request -> request.identity(AwsCredentialsIdentity.create(SeaweedFs.ACCESS_KEY, s3.secretKey()))
                        .request(SdkHttpRequest.builder()
                                .method(method)
                                .uri(url)
                                .putHeader("x-amz-bucket-object-lock-enabled", "true")
                                .build())
                        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                        .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"))
                .request();
        HttpRequest.Builder request = HttpRequest.newBuilder(url)
                .timeout(Duration.ofMinutes(1))
                .method(method.name(), HttpRequest.BodyPublishers.noBody());
        signed.toBuilder()
                .removeHeader("Host")
                .forEachHeader((name, values) -> request.header(name, values.getFirst()));
        try (HttpClient http = HttpClient.newHttpClient()) {
            HttpResponse<String> response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
            assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
            return response.body();
        }
    }

    private static List<String> elements(String name, String xml) {
        return Pattern.compile("<" + name + "(?: [^>]*)?>([^<]*)")
                .matcher(xml)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
