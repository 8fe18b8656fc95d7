package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.wal.Batch;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DamagedStartTest {
    private static final WalOptions OPTIONS = WalOptions.defaults().withSizes(64 << 10, 12 << 10, 64 << 10);
    private static final String SEGMENT = "00000000000000000000.seg";

    @TempDir
    Path group;

    private final Damage damage = new Damage("test");

    @BeforeEach
    void fill() throws IOException {
        try (Wal wal = Wal.open(group.resolve("wal"), OPTIONS)) {
            for (int i = 0; i < 2; i++) {
                wal.append(Batch.of(1, ByteBuffer.allocate(1)));
                wal.roll();
            }
        }
    }

    private Wal open(int members) throws IOException {
        SnapshotStore snapshots = new SnapshotStore(group);
        snapshots.open();
        return new DamagedStart(group, OPTIONS, snapshots)
                .open(
                        damage,
                        RaftPeerId.valueOf("n0"),
                        IntStream.range(0, members)
                                .mapToObj(n ->
                                        RaftPeer.newBuilder().setId("n" + n).build())
                                .toList());
    }

    @ParameterizedTest
    @ValueSource(strings = {"MANIFEST", SEGMENT})
    void aNewerFileIsRefusedAndNotRepaired(String name) throws IOException {
        Path file = group.resolve("wal").resolve(name);
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(file))
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(8, 2);
        CRC32C crc = new CRC32C();
        crc.update(bytes.slice(0, 12));
        crc.update(bytes.slice(16, Math.min(bytes.limit(), 4096) - 16));
        Files.write(file, bytes.putInt(12, (int) crc.getValue()).array());

        assertThatThrownBy(() -> open(3)).isInstanceOf(UnsupportedVersionException.class);
        assertThat(file).hasBinaryContent(bytes.array());
    }

    @Test
    void aMissingSegmentIsAHoleUnlessTheNodeIsAlone() throws IOException {
        Files.delete(group.resolve("wal").resolve(SEGMENT));
        assertThatThrownBy(() -> open(1)).isInstanceOf(WalCorruptException.class);
        try (Wal wal = open(3)) {
            assertThat(wal.endLsn()).isEqualTo(2);
        }
        assertThat(damage.entries()).hasToString("[0, 1]");
        assertThat(LostEntryDetector.hasForfeited(group)).isFalse();
    }

    @Test
    void filesThatFormNoLogAreSetAsideAndCostTheVote() throws IOException {
        Files.delete(group.resolve("wal").resolve(SEGMENT));
        Files.delete(group.resolve("wal/MANIFEST"));
        try (Wal wal = open(3)) {
            assertThat(wal.endLsn()).isZero();
        }
        assertThat(LostEntryDetector.hasForfeited(group)).isTrue();
        assertThat(group).isDirectoryRecursivelyContaining("glob:**/damaged-*/wal/*1.seg");
    }
}
