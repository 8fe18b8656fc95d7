package io.walnut.node.objects;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.config.S3Config;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EncryptedObjectStoreTest {
    private static final byte[] TEXT = "a confidential record".getBytes(UTF_8);

    @TempDir
    Path directory;

    private Path keyFile;
    private EncryptionKeys keys;
    private ObjectStore store;

    @BeforeEach
    void createKeys() throws IOException {
        keyFile = directory.resolve("keys.json");
        keys = EncryptionKeys.create(keyFile);
        store = open(keyFile, false);
    }

    private ObjectStore open(@Nullable Path file, boolean readUnencrypted) throws IOException {
        S3Config unused = S3Config.of(S3Config.CredentialSource.STATIC, true, Duration.ofMinutes(1));
        return ObjectStores.open(
                new ObjectStoreConfig(directory.toString(), unused, Optional.ofNullable(file), readUnencrypted));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 4039, 4040, 4041, 8120, 8121, 20_000})
    void rangesAtTheEdgesOfSegmentsAreRead(int size) throws IOException {
        byte[] bytes = new byte[size];
        new Random(size).nextBytes(bytes);
        store.put("a", bytes);
        assertThat(store.get("a")).contains(bytes);
        int[] edges = {0, 1, 4039, 4040, 4041, 8119, 8120, 8121, size - 1, size, size + 1};
        for (int from : edges) {
            for (int to : edges) {
                if (from < to && from <= size) {
                    assertThat(store.get("a", from, to - from))
                            .as("%d to %d", from, to)
                            .isEqualTo(Arrays.copyOfRange(bytes, from, Math.min(size, to)));
                }
            }
        }
    }

    @Test
    void aRangeFetchesLittleMoreThanItself() throws IOException {
        try (LocalS3 s3 = new LocalS3();
                ObjectStore remote = ObjectStores.encrypted(LocalS3.open("s3://bucket", s3.variables()), keys)) {
            remote.put("a", new byte[1 << 20]);
            assertThat(remote.get("a", 500_000, 20_000)).hasSize(20_000);
            assertThat(s3.sentBytes.get()).isBetween(20_000L, 20_000L + 8192);
        }
    }

    @Test
    void everyChangedByteAndEveryCutIsDetected() throws IOException {
        store.put("a", TEXT);
        byte[] stored = Files.readAllBytes(directory.resolve("a"));
        assertThat(new String(stored, UTF_8)).doesNotContain("confidential");
        for (int at = 0; at < stored.length; at++) {
            byte[] changed = stored.clone();
            changed[at] ^= 1;
            for (byte[] damaged : List.of(changed, Arrays.copyOf(stored, at))) {
                Files.write(directory.resolve("a"), damaged);
                assertThatThrownBy(() -> store.get("a")).isInstanceOf(CorruptObjectException.class);
                assertThatThrownBy(() -> store.get("a", 2, 5)).isInstanceOf(CorruptObjectException.class);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 10})
    void anObjectCanBeMovedButNotRenamed(int size) throws IOException {
        store.put("f/a", new byte[size]);
        Files.copy(directory.resolve("f/a"), directory.resolve("a"));
        Files.copy(directory.resolve("f/a"), directory.resolve("f/b"));
        assertThat(store.get("a")).contains(new byte[size]);
        assertThatThrownBy(() -> store.get("f/b")).isInstanceOf(CorruptObjectException.class);
    }

    @Test
    void aRotationTakesEffectWithoutReopeningAndKeepsOldObjectsReadable() throws IOException {
        Path outdated = Files.copy(keyFile, directory.resolve("outdated.json"));
        EncryptionKeys staged = keys.add(false);
        store.put("old", TEXT);
        String id = staged.use(staged.ids().getLast()).primaryId();
        store.put("new", TEXT);

        assertThat(open(outdated, false).get("old")).contains(TEXT);
        assertThatThrownBy(() -> open(outdated, false).get("new", 0, 1))
                .isNotInstanceOf(CorruptObjectException.class)
                .hasMessageContainingAll("encrypted with key " + id, outdated.toString(), keys.primaryId());
        assertThatThrownBy(() -> open(null, false).get("new", 100, 1))
                .hasMessageContainingAll(id, "set tier.encryption.key-file");

        Files.writeString(keyFile, "half-written");
        assertThat(store.get("old")).contains(TEXT);
        assertThat(store.get("new")).contains(TEXT);
        assertThatThrownBy(() -> open(keyFile, false))
                .hasMessageContaining("is not a key file")
                .hasMessageNotContaining("half-written");
    }

    @Test
    void theKeyFileIsPrivateKeepsItsPermissionsAndIsNeverOverwritten() throws IOException {
        assertThat(Files.getPosixFilePermissions(keyFile)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
        Files.setPosixFilePermissions(keyFile, PosixFilePermissions.fromString("r--r-----"));
        List<String> ids = keys.add(true).ids();
        assertThat(Files.getPosixFilePermissions(keyFile)).isEqualTo(PosixFilePermissions.fromString("r--r-----"));
        assertThatThrownBy(() -> EncryptionKeys.create(keyFile)).hasMessageContaining("would lose its keys");
        assertThat(EncryptionKeys.read(keyFile).ids()).isEqualTo(ids).hasSize(2);
    }

    /** These files must never be generated again. */
    @Test
    void anObjectOfFormat1StaysReadable() throws IOException {
        Path golden = Path.of("src/test/resources/encrypted-object-v1");
        assertThat(ObjectStores.encrypted(
                                new DirectoryObjectStore(golden), EncryptionKeys.read(golden.resolve("test-keys.json")))
                        .get("object"))
                .contains(TEXT);
    }

    @Test
    void plaintextIsReadOnlyIfAllowed() throws IOException {
        open(null, false).put("a", TEXT);
        assertThatThrownBy(() -> store.get("a", 0, 100)).hasMessageContaining("tier.encryption.read-unencrypted");
        assertThat(open(keyFile, true).get("a", 0, 100)).isEqualTo(TEXT);
    }

    @Test
    void anObjectThatAnotherProcessStoredAgainIsRead() throws IOException {
        for (int round = 0; round < 2; round++) {
            open(keyFile, false).put("a", new byte[10_000]);
            assertThat(store.get("a", 9000, 10)).isEqualTo(new byte[10]);
        }
    }
}
