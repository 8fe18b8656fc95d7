package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.wal.Batch;
import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.tool.SegmentFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.protocol.TermIndex;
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

    private void snapshotAt(long index) throws IOException {
        SnapshotStore snapshots = new SnapshotStore(group);
        snapshots.open();
        LogsState state = new LogsState();
        ByteBuffer _ = state.apply(0, new Command.Create(1, "a").encode());
        ByteBuffer _ = state.apply(
                0,
                new Command.Append(1, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1))))
                        .encode());
        try (Wal wal = Wal.open(group.resolve("wal"), OPTIONS)) {
            long tag = EntryTag.of(LogEntryProto.newBuilder()
                    .setTerm(1)
                    .setStateMachineLogEntry(StateMachineLogEntryProto.getDefaultInstance())
                    .build());
            wal.append(Batch.of(tag, ByteBuffer.allocate(1)));
            snapshots.take(TermIndex.valueOf(1, index), ByteBuffer.allocate(0), state, wal);
        }
    }

    @Test
    void aSegmentThatOnlyTheSnapshotHasIsKeptForTheRepair() throws IOException {
        snapshotAt(2);
        Files.delete(group.resolve("wal").resolve(SEGMENT));

        open(3).close();
        open(3).close();

        DurableFiles.deleteTree(group.resolve("snapshots"));
        try (SetAsideFiles files = new SetAsideFiles(group, new LsnRange(0, 1))) {
            assertThat(files.find(0)).hasSize(1);
        }
        assertThat(group.resolve("dropped").toFile().list()).hasSize(1);
    }

    @Test
    void theSpareImageStaysUntilTheOthersAreVerified() throws IOException {
        snapshotAt(2);
        SnapshotFiles files = new SnapshotFiles(group);
        assertThat(files.keepSpare()).isTrue();
        snapshotAt(3);
        Files.writeString(group.resolve("snapshots/1-3/image"), "damaged");

        assertThat(files.keepSpare()).isFalse();

        assertThat(group.resolve("spare/1-2")).exists();
    }

    @Test
    void aSegmentThatAnOutdatedManifestDoesNotKnowIsKept() throws IOException {
        Path manifest = group.resolve("wal/MANIFEST");
        byte[] outdated = Files.readAllBytes(manifest);
        try (Wal wal = Wal.open(group.resolve("wal"), OPTIONS)) {
            assertThat(wal.sealedFiles().replace(new LsnRange(0, 1), lsn -> lsn == 0 ? wal.read(0) : null, null))
                    .isPresent();
        }
        Files.write(manifest, outdated);

        open(3).close();

        try (var kept = Files.newDirectoryStream(group.resolve("wal"), "*.unlisted.quarantined")) {
            assertThat(SegmentFile.verify(kept.iterator().next())).isEqualTo(new LsnRange(0, 1));
        }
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
