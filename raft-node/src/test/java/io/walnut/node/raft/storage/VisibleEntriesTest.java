package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.entry.RefCount;
import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FaultyStorage;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VisibleEntriesTest {
    private static final long TERM = 3;
    private static final long TAG = TERM << 8 | 3;
    private static final int ROUNDS = 200_000;

    /**
     * What is told of the last entry decides whom the others vote for, and the thread of an election asks without a lock. The reader
     * here meets bounds whose last entries the WAL does not have: as one that saw them before these were cut off, and was held up.
     */
    @Test
    void theTermOfAnEntryThatWasCutOffMeanwhileIsNotMadeUp() throws Exception {
        try (Wal wal = Wal.open(new FaultyStorage(), WalOptions.defaults().withSizes(8 << 20, 2 << 20, 8 << 20))) {
            for (int index = 0; index < 7; index++) {
                assertThat(wal.append(Batch.of(TAG, ByteBuffer.allocate(10)))).isEqualTo(index);
            }
            VisibleEntries visible = new VisibleEntries("test", wal, new Damage("test"), System::nanoTime);
            visible.setBounds(new Bounds(0, 6, null));
            AtomicBoolean end = new AtomicBoolean();
            CompletableFuture<Long> highestTerm = CompletableFuture.supplyAsync(
                    () -> highestTerm(visible, end),
                    task -> Thread.ofPlatform().daemon().start(task));
            for (int round = 0; round < ROUNDS && !highestTerm.isDone(); round++) {
                visible.setBounds(new Bounds(0, 9, null));
                Thread.onSpinWait();
                visible.setBounds(new Bounds(0, 6, null));
            }
            end.set(true);
            assertThat(highestTerm.get(10, TimeUnit.SECONDS)).isEqualTo(TERM);
            assertThat(visible.lastTermIndex()).isEqualTo(TermIndex.valueOf(TERM, 6));
        }
    }

    private static LogEntryProto entry(long index, int bytes) {
        return LogEntryProto.newBuilder()
                .setTerm(TERM)
                .setIndex(index)
                .setStateMachineLogEntry(
                        StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFromUtf8("x".repeat(bytes))))
                .build();
    }

    @Test
    void theCacheHoldsAnEntryUntilItIsCutOffOrTheLogCloses() throws Exception {
        try (Wal wal = Wal.open(new FaultyStorage(), WalOptions.defaults().withSizes(8 << 20, 2 << 20, 8 << 20))) {
            VisibleEntries visible = new VisibleEntries("test", wal, new Damage("test"), System::nanoTime);
            List<Long> freed = new ArrayList<>();
            for (long index : List.of(0L, 1L, 2L)) {
                try (Entry entry = Entry.at(
                        ByteBuffer.wrap(entry(index, 10).toByteArray()), new RefCount(() -> freed.add(index)))) {
                    visible.append(entry, new Batch(), false);
                }
            }
            assertThat(freed).isEmpty();

            try (Entry beingSent = Objects.requireNonNull(visible.serialized(2, false))) {
                visible.setBounds(new Bounds(0, 0, null));
                assertThat(freed).containsExactly(1L);
                assertThat(beingSent.parse()).isEqualTo(entry(2, 10));
            }
            visible.close();
            assertThat(freed).containsExactly(1L, 2L, 0L);
        }
    }

    @Test
    @Tag("full")
    void writesBypassThePageCacheWhileReadersFindTheirEntriesInMemory() throws Exception {
        try (Wal wal = Wal.open(new FaultyStorage(), WalOptions.defaults().withSizes(8 << 20, 2 << 20, 8 << 20))) {
            var now = new AtomicLong();
            VisibleEntries visible = new VisibleEntries("test", wal, new Damage("test"), now::get);
            long last = RecentEntries.MAX_APPLIED_ENTRIES + 1;
            for (long index = 0; index <= last; index++) {
                try (Entry entry = Entry.of(entry(index, 10))) {
                    visible.append(entry, new Batch(), false);
                }
                wal.awaitDurable(index);
                visible.applied(index);
            }
            ByteBuffer bytes = ByteBuffer.wrap(entry(1, 10).toByteArray());
            assertThat(visible.copyIfBypassed(1, 0, Integer.MAX_VALUE))
                    .as("the page cache has it")
                    .isEmpty();

            assertThat(visible.bypass.tryBypass()).isTrue();
            assertThat(visible.copyIfBypassed(1, 0, Integer.MAX_VALUE)).contains(bytes);
            assertThat(visible.copyIfBypassed(1, 3, 5)).contains(bytes.slice(3, 5));
            assertThat(visible.bypass.tryBypass()).isTrue();

            assertThat(visible.copyIfBypassed(0, 0, Integer.MAX_VALUE))
                    .as("too old")
                    .isEmpty();
            assertThat(visible.bypass.tryBypass()).isFalse();
            assertThat(visible.copyIfBypassed(1, 0, Integer.MAX_VALUE))
                    .as("still not in the page cache")
                    .contains(bytes);

            now.addAndGet(PageCacheBypass.AFTER_MISS.toNanos());
            assertThat(visible.copyIfBypassed(1, 0, Integer.MAX_VALUE)).isEmpty();
            assertThat(visible.bypass.tryBypass()).as("that reader has kept up").isTrue();

            Objects.requireNonNull(visible.serialized(0, false)).close();
            assertThat(visible.bypass.tryBypass())
                    .as("a follower has fallen behind")
                    .isFalse();
            visible.close();
        }
    }

    @Test
    void aCachedEntryKeepsOnlyItsBytes() throws Exception {
        var recent = new RecentEntries(8, 1000, 100, 0);
        List<LogEntryProto> entries =
                LongStream.range(0, 4).mapToObj(index -> entry(index, 20)).toList();
        for (LogEntryProto parsed : entries) {
            recent.applied(parsed.getIndex() - 2);
            try (Entry entry = Entry.of(parsed)) {
                recent.put(entry);
            }
        }
        assertThat(recent.get(0)).as("three entries fit").isNull();
        try (Entry applied = Objects.requireNonNull(recent.get(1));
                Entry waiting = Objects.requireNonNull(recent.get(2))) {
            assertThat(applied.parse()).isEqualTo(entries.get(1)).isNotSameAs(entries.get(1));
            assertThat(waiting.parse()).isEqualTo(entries.get(2)).isNotSameAs(entries.get(2));
        }
        recent.reset(0);
    }

    @Test
    void onlyACommittedEntryIsSentFromItsMappedSegment(@TempDir Path directory) throws Exception {
        WalOptions options = WalOptions.defaults().withSizes(1 << 20, 256 << 10, 1 << 20);
        try (Wal wal = Wal.open(directory, options)) {
            for (int index = 0; index < 30; index++) {
                assertThat(wal.append(Batch.of(
                                TAG, ByteBuffer.wrap(entry(index, 100_000).toByteArray()))))
                        .isEqualTo(index);
            }
            assertThat(wal.append(Batch.of(EntryTag.ACCEPTED_LOSS, ByteBuffer.allocate(0))))
                    .isEqualTo(30);
        }
        try (Wal wal = Wal.open(directory, options)) {
            VisibleEntries visible = new VisibleEntries("test", wal, new Damage("test"), System::nanoTime);
            visible.setBounds(new Bounds(0, 30, null));
            for (boolean committed : List.of(true, false)) {
                try (Entry entry = Objects.requireNonNull(visible.serialized(3, committed))) {
                    assertThat(entry.bytes().isDirect()).isEqualTo(committed);
                    assertThat(entry.parse()).isEqualTo(entry(3, 100_000));
                }
            }
            assertThatThrownBy(() -> visible.serialized(30, true))
                    .isInstanceOf(WalCorruptException.class)
                    .hasMessageContaining("is lost");
            assertThat(visible.serialized(31, true)).isNull();
        }
    }

    private static long highestTerm(VisibleEntries visible, AtomicBoolean end) {
        long highest = 0;
        while (highest <= TERM && !end.get()) {
            highest = Math.max(
                    highest, Objects.requireNonNull(visible.lastTermIndex()).getTerm());
            for (LogEntryHeader header : visible.headers(5, 20)) {
                highest = Math.max(highest, header.getTerm());
            }
        }
        return highest;
    }
}
