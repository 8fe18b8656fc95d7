package io.walnut.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.certs.DevAuthority;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.objects.LocalS3;
import io.walnut.node.objects.ObjectStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class LocationTest {
    private static final byte[] BYTES = {1, 2, 3};

    @ParameterizedTest
    @ValueSource(strings = {"directory", "s3://bucket", "s3://bucket/some/prefix/"})
    void objectsAreStoredReplacedListedAndDeleted(String text, @TempDir Path directory) throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore location = LocalS3.open(text.replace("directory", directory + "/new"), s3.variables())) {
            assertThat(location.list("f")).isEmpty();
            for (String name : List.of("a", "b", "c", "d")) {
                location.put("f/" + name, new byte[9]);
            }
            location.put("f/a", BYTES);
            location.put("f2/e", BYTES);
            location.delete("f/b");
            location.delete("f/b");
            assertThat(location.get("f/a")).contains(BYTES);
            assertThat(location.get("f/b")).isEmpty();
            assertThat(location.list("f")).containsExactlyInAnyOrder("a", "c", "d");
        }
    }

    @Test
    void passingFailuresAreRetriedAndRedirectsAreNotFollowed() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore location = LocalS3.open("s3://bucket", s3.variables())) {
            s3.failures.addAll(List.of(503, 0));
            location.put("f/a", BYTES);
            assertThat(location.get("f/a")).contains(BYTES);
            s3.failures.add(307);
            assertThatThrownBy(() -> location.get("f/a")).hasMessageContaining("answered 307");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {408, 429, 500, 502, 503, 504})
    void aTemporaryErrorOfTheStoreIsRetried(int status) throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore location = LocalS3.open("s3://bucket", s3.variables())) {
            s3.failures.add(status);
            location.put("f/a", BYTES);
            assertThat(location.get("f/a")).contains(BYTES);
        }
    }

    @Test
    void aBucketWithObjectLockAcceptsUploads() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore location = LocalS3.open("s3://bucket", s3.variables())) {
            s3.objectLock = true;
            location.put("f/a", BYTES);
            assertThat(location.get("f/a")).contains(BYTES);
        }
    }

    @Test
    void theEndpointForS3TakesPrecedenceOverTheGeneralOne() throws IOException {
        try (LocalS3 general = new LocalS3();
                LocalS3 specific = new LocalS3()) {
            Map<String, String> variables = general.variables();
            variables.put("AWS_ENDPOINT_URL_S3", specific.endpoint());
            try (ObjectStore location = LocalS3.open("s3://bucket", variables)) {
                location.put("f/specific", BYTES);
            }
            variables.put("AWS_ENDPOINT_URL_S3", "");
            try (ObjectStore location = LocalS3.open("s3://bucket", variables)) {
                location.put("f/general", BYTES);
                assertThat(location.list("f")).containsExactly("general");
            }
            try (ObjectStore location = LocalS3.open("s3://bucket", specific.variables())) {
                assertThat(location.list("f")).containsExactly("specific");
            }
            variables.put("AWS_ENDPOINT_URL_S3", "127.0.0.1");
            assertThatThrownBy(() -> LocalS3.open("s3://bucket", variables))
                    .hasMessageStartingWith("AWS_ENDPOINT_URL_S3 must look like");
        }
    }

    @Test
    void aPrivateCaIsTrustedOnlyIfItIsInTheBundle(@TempDir Path directory) throws Exception {
        Path identity = DevAuthority.at(directory.resolve("ours"))
                .issue(directory.resolve("store"), "node:store", DevAuthority.LOOPBACK);

        DevAuthority _ = DevAuthority.at(directory.resolve("other"));
        Path bundle = Files.copy(directory.resolve("other/ca.crt"), directory.resolve("bundle.pem"));
        try (LocalS3 s3 = LocalS3.withTls(identity)) {
            Map<String, String> variables = s3.variables();
            for (String untrusting : List.of("", bundle.toString())) {
                variables.put("AWS_CA_BUNDLE", untrusting);
                try (ObjectStore location = LocalS3.open("s3://bucket", variables)) {
                    assertThatThrownBy(() -> location.list("f"))
                            .hasMessageContainingAll("is not trusted", "set AWS_CA_BUNDLE");
                }
            }
            Files.writeString(bundle, Files.readString(directory.resolve("ours/ca.crt")), StandardOpenOption.APPEND);
            try (ObjectStore location = LocalS3.open("s3://bucket", variables)) {
                location.put("f/a", BYTES);
                assertThat(location.get("f/a")).contains(BYTES);
            }
            Files.delete(bundle);
            assertThatThrownBy(() -> LocalS3.open("s3://bucket", variables))
                    .hasMessageContainingAll("AWS_CA_BUNDLE", "does not exist");
        }
    }

    @Test
    void credentialsComeFromVariablesOrFiles(@TempDir Path directory) throws IOException {
        try (LocalS3 s3 = new LocalS3()) {
            Map<String, String> variables = s3.variables();
            String secret = variables.remove("AWS_SECRET_ACCESS_KEY");
            assertThatThrownBy(() -> LocalS3.open("s3://bucket", variables))
                    .hasMessageContaining("found no credentials");

            variables.put("AWS_SECRET_ACCESS_KEY", "mistyped");
            try (ObjectStore location = LocalS3.open("s3://bucket", variables)) {
                assertThatThrownBy(() -> location.list("f")).hasMessageContaining("403 SignatureDoesNotMatch");
            }
            variables.put(
                    "AWS_SECRET_ACCESS_KEY_FILE",
                    Files.writeString(directory.resolve("key"), secret + "\n").toString());
            variables.put("AWS_SESSION_TOKEN", "token");
            try (ObjectStore location = LocalS3.open("s3://other", variables)) {
                assertThatThrownBy(() -> location.get("f/a")).hasMessageContaining("404 NoSuchBucket");
            }
        }
    }

    @Test
    void aPruneWaitsForABackupUntilThatHasGivenUp(@TempDir Path directory) throws IOException {
        ObjectStore location = new DirectoryObjectStore(directory);
        AtomicLong minutes = new AtomicLong();
        InstantSource clock = () -> Instant.ofEpochSecond(60 * minutes.get());
        try (ArchiveLock backup = new ArchiveLock(location, ArchiveLock.CREATE, clock)) {
            while (minutes.addAndGet(15) < 120) {
                backup.keep();
            }
            assertThatThrownBy(() -> new ArchiveLock(location, ArchiveLock.PRUNE, clock))
                    .hasMessageContaining("'backup create' is running");
            minutes.addAndGet(60);
            try (var _ = new ArchiveLock(location, ArchiveLock.PRUNE, clock)) {
                assertThatThrownBy(backup::keep).hasMessageContaining("has expired");
                assertThatThrownBy(() -> new ArchiveLock(location, ArchiveLock.CREATE, clock))
                        .hasMessageContaining("'backup prune' is running");
            }
        }
        assertThat(location.list("locks")).isEmpty();
    }
}
