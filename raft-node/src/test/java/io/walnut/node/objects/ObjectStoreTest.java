package io.walnut.node.objects;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.config.S3Config;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The contract of {@link ObjectStore}, and what S3 adds to it. */
class ObjectStoreTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource({"directory, false", "directory, true", "s3://bucket/prefix, false", "s3://bucket, true"})
    void everyStoreKeepsTheContract(String location, boolean encrypted) throws IOException {
        byte[] bytes = new byte[600_000];
        new Random(1).nextBytes(bytes);
        try (LocalS3 s3 = new LocalS3();
                ObjectStore plain = LocalS3.open(location.replace("directory", directory + "/new"), s3.variables())) {
            ObjectStore store =
                    encrypted ? ObjectStores.encrypted(plain, EncryptionKeys.create(directory.resolve("keys"))) : plain;
            ByteBuffer part = ByteBuffer.allocateDirect(100)
                    .put(bytes, 0, 100)
                    .position(10)
                    .limit(20);
            store.put("f/whole", bytes);
            store.put("f/part", part);
            store.put("f/empty", new byte[0]);
            store.put("f/deeper/object", new byte[1]);

            assertThat(part.position()).isEqualTo(10);
            assertThat(store.get("f/whole")).contains(bytes);
            assertThat(store.get("f/part")).contains(Arrays.copyOfRange(bytes, 10, 20));
            assertThat(store.get("f/empty")).contains(new byte[0]);
            assertThat(store.get("f/whole", 5000, 300_000)).isEqualTo(Arrays.copyOfRange(bytes, 5000, 305_000));
            assertThat(store.get("f/whole", 599_990, 100)).isEqualTo(Arrays.copyOfRange(bytes, 599_990, 600_000));
            assertThat(store.get("f/whole", 600_000, 1)).isEmpty();
            assertThat(store.list("f")).containsExactlyInAnyOrder("whole", "part", "empty");

            store.delete("f/whole");
            assertThat(store.get("f/whole")).isEmpty();
            assertThatThrownBy(() -> store.get("f/whole", 0, 1)).isInstanceOf(MissingObjectException.class);
            assertThatThrownBy(() -> store.get("f/../keys")).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void aDirectorySaysWhenAnObjectWasStored() throws IOException {
        try (ObjectStore store = ObjectStores.encrypted(
                new DirectoryObjectStore(directory), EncryptionKeys.create(directory.resolve("keys")))) {
            assertThat(store.lastModified("f/a")).isEmpty();
            store.put("f/a", new byte[1]);
            Files.setLastModifiedTime(directory.resolve("f/a"), FileTime.fromMillis(5_000));
            assertThat(store.lastModified("f/a")).contains(Instant.ofEpochSecond(5));
        }
    }

    @Test
    void aStoreThatIgnoresRangesGivesNoWrongBytes() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = LocalS3.open("s3://bucket", s3.variables())) {
            store.put("f/a", new byte[] {1, 2, 3});
            s3.ignoresRanges = true;
            assertThatThrownBy(() -> store.get("f/a", 1, 3)).hasMessageContaining("support ranges");
        }
    }

    @Test
    void anotherDocumentIsNotTakenForAnEmptyList() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = LocalS3.open("s3://bucket", s3.variables())) {
            s3.listing = "<html><body>Welcome</body></html>";
            assertThatThrownBy(() -> store.list("f")).hasMessageContaining("did not answer with a list");
        }
    }

    @Test
    @Tag("full")
    void aRequestIsTriedFiveTimes() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = LocalS3.open("s3://bucket", s3.variables())) {
            s3.failures.addAll(Collections.nCopies(6, 503));
            assertThatThrownBy(() -> store.get("f/a"))
                    .hasMessageContaining("answered 503")
                    .hasMessageNotContaining("credentials");
            assertThat(s3.failures).hasSize(1);
        }
    }

    @Test
    @Tag("full")
    void aCommandWaitsOutThrottling() throws IOException {
        S3Config config = S3Config.of(S3Config.CredentialSource.STATIC, true, Duration.ofMinutes(1));
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = ObjectStores.openUnencrypted(
                        new ObjectStoreConfig("s3://bucket", config, Optional.empty(), false),
                        s3.variables(),
                        ThrottleWait.TEN_MINUTES)) {
            s3.failures.addAll(Collections.nCopies(6, 503));

            store.put("f/a", new byte[] {7});

            assertThat(store.get("f/a")).contains(new byte[] {7});
        }
    }

    @Test
    void theWaitForAThrottlingStoreEnds() {
        AtomicLong millis = new AtomicLong();
        var wait = new ThrottleWait(Duration.ofMinutes(10), () -> millis.get() * 1_000_000, millis::addAndGet);

        assertThatThrownBy(() -> wait.run(() -> {
                    throw new ThrottledException("slow down");
                }))
                .hasMessageContainingAll("slow down", "after 10 minutes");
        assertThat(millis).hasValueBetween(600_000, 620_000);
    }

    @Test
    @Tag("full")
    void aSilentStoreEndsInATimeout() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = LocalS3.open(
                        "s3://bucket", s3.variables(), S3Config.CredentialSource.STATIC, Duration.ofMillis(100))) {
            s3.hanging = ".*";
            assertThatThrownBy(() -> store.get("f/a"))
                    .hasMessageContainingAll("no answer from " + s3.endpoint(), "longer than 100ms");
        }
    }

    @Test
    void anInterruptEndsARequestAndStaysSet() throws Exception {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore store = LocalS3.open("s3://bucket", s3.variables())) {
            s3.hanging = ".*";
            FutureTask<Boolean> request = new FutureTask<>(() -> {
                assertThatThrownBy(() -> store.get("f/a")).isInstanceOf(InterruptedIOException.class);
                return Thread.interrupted();
            });
            Thread thread = Thread.ofPlatform().start(request);
            s3.hung.acquire();
            thread.interrupt();
            assertThat(request.get()).isTrue();
        }
    }

    /** As in a service that embeds a node. */
    @Test
    void aDirectoryNeedsNoOptionalLibrary() throws Exception {
        List<URL> classPath = new ArrayList<>();
        for (Class<?> each : List.of(ObjectStores.class, ObjectStoreTest.class)) {
            classPath.add(each.getProtectionDomain().getCodeSource().getLocation());
        }
        try (var loader = new URLClassLoader(classPath.toArray(URL[]::new), new WithoutOptionalLibraries())) {
            Method use =
                    loader.loadClass(EmbeddingService.class.getName()).getMethod("use", String.class, Optional.class);
            assertThat(use.invoke(null, directory.toString(), Optional.empty())).isEqualTo(new byte[] {2});
            assertThatThrownBy(() -> use.invoke(null, directory.toString(), Optional.of(directory)))
                    .cause()
                    .hasMessageContaining("add the dependencies");
            assertThatThrownBy(() -> use.invoke(null, "s3://bucket", Optional.empty()))
                    .cause()
                    .hasMessageContaining("add the dependencies");
        }
    }

    private static final class WithoutOptionalLibraries extends ClassLoader {
        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (Stream.of("software.amazon.", "com.google.crypto.", "io.walnut.node.objects.")
                    .anyMatch(name::startsWith)) {
                throw new ClassNotFoundException(name);
            }
            return super.loadClass(name, resolve);
        }
    }

    public static final class EmbeddingService {
        private EmbeddingService() {}

        public static byte[] use(String location, Optional<Path> keyFile) throws IOException {
            S3Config s3 = S3Config.of(S3Config.CredentialSource.STATIC, true, Duration.ofSeconds(1));
            ObjectStoreConfig config = new ObjectStoreConfig(location, s3, keyFile, false);
            try (ObjectStore store = ObjectStores.open(config)) {
                assertThat(config.isS3()).isFalse();
                store.put("f/a", new byte[] {1, 2});
                return store.get("f/a", 1, 1);
            }
        }
    }

    @Test
    void aVersionedBucketKeepsADeleteMarkerOnlyIfItRefusesToDeleteTheVersion() throws IOException {
        try (var bucket = new LocalS3();
                ObjectStore store = LocalS3.open("s3://bucket", bucket.variables())) {
            for (String name : List.of("plain", "versioned", "locked")) {
                store.put(name, ByteBuffer.allocate(0));
            }
            store.deleteWithoutTrace("plain");
            bucket.versioned = true;
            store.deleteWithoutTrace("versioned");
            store.deleteWithoutTrace("missing");
            bucket.objectLock = true;
            store.deleteWithoutTrace("locked");
            assertThat(bucket.objects).isEmpty();
            assertThat(bucket.deleteMarkers).containsExactly("locked");
        }
    }
}
