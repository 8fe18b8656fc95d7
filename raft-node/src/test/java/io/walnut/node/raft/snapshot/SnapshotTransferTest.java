package io.walnut.node.raft.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.hash.Hashing;
import io.walnut.node.raft.RecordingState;
import io.walnut.wal.Batch;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sender and receiver without Raft between them, and the snapshots that backups hold. */
@Tag("full")
class SnapshotTransferTest {
    private static final int SEGMENTS = 4;

    private final RecordingState state = new RecordingState();
    private final AtomicLong clock = new AtomicLong();
    private final AtomicInteger parts = new AtomicInteger();
    private Path directory;
    private Wal wal;
    private SnapshotStore store;
    private SnapshotReceiver receiver;

    /** Each segment has three parts, and the image has one. */
    @BeforeEach
    void takeASnapshot(@TempDir Path temporary) throws IOException {
        directory = temporary;
        wal = Wal.open(directory.resolve("wal"), WalOptions.defaults().withSizes(4 << 20, 2 << 20, 8 << 20));
        store = new SnapshotStore(directory);
        store.open();
        for (int i = 0; i < SEGMENTS; i++) {
            addSegment();
        }
        take();
        receiver = restarted();
    }

    @AfterEach
    void close() throws IOException {
        wal.close();
    }

    private void addSegment() throws IOException {
        wal.append(Batch.of(1, ByteBuffer.allocate(5 * SnapshotFile.PART_BYTES / 2)));
        wal.roll();
    }

    private void take() throws IOException {
        store.take(TermIndex.valueOf(1, wal.endLsn() - 1), ByteBuffer.allocate(0), state, wal);
    }

    private SnapshotReceiver restarted() {
        return new SnapshotReceiver(directory.resolve("received"), directory.resolve("incoming"), clock::get);
    }

    private Path file(int number) {
        return Objects.requireNonNull(store.getLatestSnapshot())
                .getFiles()
                .get(number)
                .getPath();
    }

    private ByteString deliver(ByteString request) {
        parts.addAndGet(request.byteAt(0) == SnapshotReceiver.PART ? 1 : 0);
        return receiver.answer(request);
    }

    /** Sends the latest snapshot, and compares what has arrived. */
    private void push(SnapshotPush.Link link) throws Exception {
        String id = UUID.randomUUID().toString();
        Path incoming = Files.createDirectories(directory.resolve("incoming/snapshot-" + id));
        SnapshotInfo snapshot = Objects.requireNonNull(store.getLatestSnapshot());
        parts.set(0);
        try (var send = new SnapshotSend(
                snapshot,
                store.getSnapshotDir().toPath(),
                id,
                1,
                _ -> InstallSnapshotRequestProto.getDefaultInstance())) {
            assertThat(new SnapshotPush(send, link, store::suspectFile).run()).isTrue();
        }
        for (FileInfo file : snapshot.getFiles()) {
            assertThat(Files.mismatch(
                            file.getPath(),
                            incoming.resolve("1-" + snapshot.getIndex())
                                    .resolve(file.getPath().getFileName())))
                    .isEqualTo(-1);
        }
    }

    private void breakOffAfter(int delivered) {
        AtomicInteger left = new AtomicInteger(delivered);
        assertThatThrownBy(() -> push(request -> {
                    synchronized (left) { // so that no write is interrupted
                        if (request.byteAt(0) != SnapshotReceiver.OFFER && left.getAndDecrement() <= 0) {
                            throw new IOException("cut");
                        }
                        return deliver(request);
                    }
                }))
                .hasMessage("cut");
        receiver = restarted();
    }

    private static void flip(Path file, int position) throws IOException {
        try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
            bytes.seek(position);
            int old = bytes.read();
            bytes.seek(position);
            bytes.write(old ^ 1);
        }
    }

    @Test
    void fourFilesTravelAtOnceAndRequestsMayComeTwice() throws Exception {
        CountDownLatch together = new CountDownLatch(4);
        push(request -> {
            if (request.byteAt(0) == SnapshotReceiver.PART) {
                together.countDown();
                assertThat(together.await(60, TimeUnit.SECONDS)).isTrue();
            }
            deliver(request);
            return deliver(request);
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 7, 13})
    void noPartIsSentAgainAfterARestart(int delivered) throws Exception {
        breakOffAfter(delivered);
        push(this::deliver);
        assertThat(parts).hasValue(3 * SEGMENTS + 1 - delivered);
    }

    @Test
    void aNewerSnapshotNeedsOnlyItsNewFiles() throws Exception {
        push(this::deliver);
        addSegment();
        state.needOnlyFrom(2);
        take();
        push(this::deliver);
        assertThat(parts).hasValue(3 + 1);
        assertThat(directory.resolve("received").toFile().list()).hasSize(3 + 1);
    }

    @Test
    void aDamagedSegmentIsRefusedAndItsRepairIsTaken() throws Exception {
        flip(file(2), 100_000);
        assertThatThrownBy(() -> push(this::deliver))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(file(2).getFileName() + " is not usable");
        flip(file(2), 100_000);
        push(this::deliver);
    }

    @Test
    void aDamagedImageIsReplacedAtTheSameIndex() throws Exception {
        flip(file(0), 9);
        assertThatThrownBy(() -> push(this::deliver)).hasMessageContaining("image is not usable");
        take();
        push(this::deliver);
        assertThat(store.getSnapshotDir().list()).hasSize(1);
        assertThat(store.isOutdated()).isFalse();
    }

    @Test
    void aNewerImageIsRefusedAsNewerAndKept() throws Exception {
        ByteBuffer image = ByteBuffer.wrap(Files.readAllBytes(file(0))).put(3, (byte) '4');
        int end = image.limit() - Integer.BYTES;
        Files.write(
                file(0),
                image.putInt(
                                end,
                                Hashing.crc32c()
                                        .hashBytes(image.array(), 0, end)
                                        .asInt())
                        .array());

        assertThatThrownBy(() -> push(this::deliver)).hasMessageContaining("use a newer Walnut");
        assertThat(store.isOutdated()).isFalse();
        assertThatThrownBy(new SnapshotStore(directory)::open)
                .isInstanceOf(UnsupportedVersionException.class)
                .hasMessageContaining("version 4");
        assertThat(file(0)).exists();
    }

    @Test
    void aSnapshotThatLacksASegmentIsRefused() throws Exception {
        wal.trimBefore(1);
        addSegment();
        take();
        assertThatThrownBy(() -> push(this::deliver)).hasMessageContaining("lacks entry 0");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void receivedFilesGoWhenTheyAreAppliedOrAbandoned() throws Exception {
        Path received = directory.resolve("received");
        push(this::deliver);
        assertThat(SnapshotSendTest.openOrMapped()).doesNotContain(received.toString());
        receiver.dropUseless(SEGMENTS - 2);
        assertThat(received).isNotEmptyDirectory();
        receiver.dropUseless(SEGMENTS - 1);
        assertThat(received).doesNotExist();

        breakOffAfter(3);
        receiver.dropUseless(0);
        assertThat(received).isNotEmptyDirectory();
        clock.addAndGet(SnapshotReceiver.ABANDONED.toNanos() + 1);
        receiver.dropUseless(0);
        assertThat(received).doesNotExist();
    }

    @Test
    void aHeldSnapshotOutlivesItsSegmentsButNotItsReader() throws Exception {
        HeldSnapshots held = new HeldSnapshots(directory.resolve("held"), clock::get);
        for (int id = 0; id <= HeldSnapshots.MOST; id++) {
            held.hold(id, store, wal);
        }
        assertThat(held.use(0)).isEmpty();
        addSegment();
        state.needOnlyFrom(SEGMENTS);
        take();
        store.keepLatest();
        wal.trimBefore(SEGMENTS);

        clock.addAndGet(HeldSnapshots.UNREAD.toNanos());
        assertThat(held.use(1).orElseThrow().read(1, 0).remaining()).isEqualTo(SnapshotFile.PART_BYTES);
        clock.incrementAndGet();
        held.dropAbandoned();
        assertThat(directory.resolve("held").toFile().list()).containsExactly("1");
    }
}
