package io.walnut.wal.internal.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.Batch;
import io.walnut.wal.Checkpoint;
import io.walnut.wal.Compression;
import io.walnut.wal.Logs;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.QuietLog;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.RecoveryPolicy;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sealed segments are opened on demand, and an open of the log reads little of them. */
@ExtendWith(QuietLog.class)
class OpenSegmentsTest {
    private static final int LIMIT = 3;
    private static final int SEGMENTS = 30;

    /** The prepared file, the active segment, and one that is opened before another is closed. */
    private static final int OTHER_FILES = 3;

    private static final int FRAMES = 2000;

    private final WalOptions options = Logs.inline().withOpenSegments(LIMIT);
    private final FaultyStorage disk = new FaultyStorage();
    private final CountingFiles storage = new CountingFiles(disk);

    private static final class CountingFiles extends ForwardingStorage {
        final AtomicInteger open = new AtomicInteger();
        final AtomicInteger mostOpen = new AtomicInteger();
        final AtomicInteger reads = new AtomicInteger();
        final AtomicLong bytesRead = new AtomicLong();
        final List<Arena> mappings = new CopyOnWriteArrayList<>();
        volatile int descriptors = Integer.MAX_VALUE;

        CountingFiles(FaultyStorage disk) {
            super(disk);
        }

        long mapped() {
            return mappings.stream().filter(arena -> arena.scope().isAlive()).count();
        }

        @Override
        public StorageFile open(String name, boolean writable) throws IOException {
            if (open.get() >= descriptors) {
                throw new IOException("Too many open files");
            }
            return super.open(name, writable);
        }

        @Override
        protected StorageFile wrap(String name, StorageFile file) {
            mostOpen.accumulateAndGet(open.incrementAndGet(), Math::max);
            return new ForwardingFile(file) {
                private volatile boolean closed;

                @Override
                public int read(ByteBuffer target, long position) throws IOException {
                    int read = super.read(target, position);
                    assertThat(closed).as("%s is closed", name).isFalse();
                    reads.incrementAndGet();
                    bytesRead.addAndGet(read);
                    return read;
                }

                @Override
                public MemorySegment map(Arena arena, long position, long bytes) throws IOException {
                    mappings.add(arena);
                    return super.map(arena, position, bytes);
                }

                @Override
                public void close() {
                    if (!closed) {
                        closed = true;
                        open.decrementAndGet();
                    }
                }
            };
        }
    }

    /** Returns a log in which segment {@code i} has the record {@code i}. */
    private Wal filled() throws WalException {
        Wal wal = Wal.open(storage, options);
        for (int i = 0; i < SEGMENTS; i++) {
            wal.append(Logs.batch("record " + i));
            wal.roll();
        }
        return wal;
    }

    private static void readAll(Wal wal) throws WalException {
        for (long lsn = wal.startLsn(); lsn < SEGMENTS; lsn++) {
            assertThat(Logs.text(wal.read(lsn))).isEqualTo("record " + lsn);
        }
    }

    @Test
    void writingOpeningReadingAdoptingAndMergingStayWithinTheLimit() throws Exception {
        filled().close();
        try (Wal wal = Wal.open(storage, options.withVerification(WalOptions.Verification.FULL))) {
            for (int lsn = 0; lsn < SEGMENTS; lsn++) {
                for (int i = 0; i < 100; i++) { // until it is mapped
                    assertThat(wal.tag(lsn)).isEqualTo(7);
                }
            }
            assertThat(wal.openSegments()).isEqualTo(LIMIT);
            assertThat(storage.mapped()).isEqualTo(LIMIT);

            Checkpoint checkpoint = wal.checkpoint(Path.of("/checkpoint"));
            wal.adopt(
                    checkpoint.segments().stream()
                            .map(Checkpoint.CheckpointSegment::path)
                            .toList(),
                    SEGMENTS);
            readAll(wal);
            assertThat(wal.compact(SEGMENTS, _ -> true, _ -> true).segmentsAfter())
                    .isEqualTo(1);
            readAll(wal);
        }
        assertThat(storage.mostOpen).hasValueLessThanOrEqualTo(LIMIT + OTHER_FILES);
        assertThat(storage.open).hasValue(0);
        assertThat(storage.mapped()).isZero();
    }

    @Test
    void segmentsThatAreReadOnceAreNotMapped() throws Exception {
        try (Wal wal = filled()) {
            storage.mappings.clear();
            readAll(wal);
            assertThat(storage.mappings).isEmpty();
        }
    }

    @Test
    void borrowedRecordsOutliveOtherReadsAndATrim() throws Exception {
        try (Wal wal = filled()) {
            List<Runnable> releases = new ArrayList<>();
            List<ByteBuffer> borrowed = new ArrayList<>();
            for (int lsn = 0; lsn < LIMIT; lsn++) {
                for (int i = 0; i < 100; i++) { // until it is mapped
                    long _ = wal.tag(lsn);
                }
                borrowed.add(wal.borrow(lsn, releases::add));
            }
            assertThat(releases).hasSize(LIMIT);
            readAll(wal);
            wal.trimBefore(1);
            wal.append(Logs.batch("may recycle a file"));
            for (int lsn = 0; lsn < borrowed.size(); lsn++) {
                assertThat(StandardCharsets.UTF_8.decode(borrowed.get(lsn)).toString())
                        .isEqualTo("record " + lsn);
            }
            releases.forEach(Runnable::run);
            assertThat(wal.openSegments()).isLessThanOrEqualTo(LIMIT);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aClosedSegmentThatIsRemovedStaysReadableForItsReader(boolean truncated) throws Exception {
        filled().close();
        Engine engine = Engine.open(storage, options);
        try {
            Segment segment = engine.state.segments.all().get(5);
            assertThat(segment.retain()).isTrue();
            if (truncated) {
                engine.truncateAfter(0);
            } else {
                engine.trimBefore(SEGMENTS);
            }
            assertThat(disk.exists(Segment.name(segment.id()))).isFalse();
            assertThat(segment.frameBytes(5)).isPositive();
            segment.release();
        } finally {
            engine.close();
        }
        assertThat(storage.open).hasValue(0);
    }

    @Test
    void aMissingOrExchangedFileIsDamageThatACopyRepairs() throws Exception {
        try (Wal wal = filled()) {
            FaultyStorage copies = FaultyStorage.of(disk.contents());
            disk.rename(Segment.name(6), Segment.name(5));
            for (int lsn : List.of(5, 6)) {
                assertThatThrownBy(() -> wal.read(lsn)).isInstanceOf(WalCorruptException.class);
                assertThat(wal.sealedFiles().verify(wal.sealedFiles().parts().get(lsn), _ -> {}))
                        .containsExactly(new LsnRange(lsn, lsn + 1));
            }
            wal.repair(new LsnRange(5, 7), copies);
            readAll(wal);
        }
    }

    @Test
    void aProcessWithoutDescriptorsClosesOtherSegments() throws Exception {
        try (Wal wal = filled()) {
            storage.descriptors = storage.open.get();
            readAll(wal);
        }
    }

    @Test
    void readersNeverLoseTheFileThatTheyUse() throws Exception {
        try (Wal wal = filled();
                var threads = Executors.newFixedThreadPool(4)) {
            List<Future<?>> readers = new ArrayList<>();
            for (int seed = 0; seed < 4; seed++) {
                Random random = new Random(seed);
                readers.add(threads.submit(() -> {
                    for (int i = 0; i < 10_000; i++) {
                        int lsn = random.nextInt(LIMIT + 2);
                        assertThat(Logs.text(wal.read(lsn))).isEqualTo("record " + lsn);
                    }
                    return null;
                }));
            }
            for (Future<?> reader : readers) {
                reader.get();
            }
        }
        assertThat(storage.open).hasValue(0);
    }

    /** Returns the files of a log with four large offset tables, followed by more than a million LSNs. */
    private Map<String, byte[]> withOldTables() throws WalException {
        try (Wal wal = Wal.open(disk, large())) {
            for (int i = 1; i <= 4 * FRAMES; i++) {
                wal.stage(Logs.batch("x"));
                if (i % FRAMES == 0) {
                    wal.roll();
                }
            }
            Batch empty = new Batch();
            IntStream.range(0, 1 << 16).forEach(_ -> empty.add(0, ByteBuffer.allocate(0)));
            for (int i = 0; i < 17; i++) {
                wal.append(empty);
            }
        }
        return disk.contents();
    }

    private WalOptions large() {
        return options.withSizes(1 << 20, 800 << 10, 4 << 20).withCompression(Compression.lz4());
    }

    @Test
    void anOpenReadsNoOldTableAndAReadOnlyAFewRows() throws Exception {
        CountingFiles files = new CountingFiles(FaultyStorage.of(withOldTables()));
        try (Wal wal = Wal.open(files, large())) {
            assertThat(files.bytesRead).hasValueLessThan(2L * FRAMES * SegmentTrailer.ROW_BYTES);
            files.reads.set(0);
            assertThat(Logs.text(wal.read(1234))).isEqualTo("x");
            assertThat(files.reads).as("rows, then the frame").hasValue(2);
        }
    }

    @Test
    void damageInAnOldTableIsFoundByReadsScrubsAndRepairingOpens() throws Exception {
        Map<String, byte[]> files = withOldTables();
        byte[] first = Objects.requireNonNull(files.get(Segment.name(0)));
        first[first.length - SegmentTrailer.FOOTER_BYTES - Integer.BYTES] ^= 1;
        try (Wal wal = Wal.open(FaultyStorage.of(files), large())) {
            assertThatThrownBy(() -> wal.read(FRAMES - 1)).isInstanceOf(WalCorruptException.class);
            assertThat(wal.sealedFiles().verify(wal.sealedFiles().parts().getFirst(), _ -> {}))
                    .isNotEmpty();
        }
        assertThatThrownBy(() ->
                        Wal.open(FaultyStorage.of(files), large().withVerification(WalOptions.Verification.TABLES)))
                .isInstanceOf(WalCorruptException.class);
        RecoveryPolicy quarantine = RecoveryPolicy.defaults().withOnCorruption(RecoveryPolicy.OnCorruption.QUARANTINE);
        try (Wal wal = Wal.open(FaultyStorage.of(files), large().withRecovery(quarantine))) {
            assertThat(Logs.text(wal.read(FRAMES - 1))).isEqualTo("x");
        }
    }

    @Test
    void anOpenFindsDamageInEachFieldOfAnOldFooter() throws Exception {
        Map<String, byte[]> files = withOldTables();
        byte[] first = Objects.requireNonNull(files.get(Segment.name(0)));
        for (int field : List.of(0, 8, 16, 24, 32, 40, 48, 55, 56)) {
            first[first.length - SegmentTrailer.FOOTER_BYTES + field] ^= 2;
            assertThatThrownBy(() -> Wal.open(FaultyStorage.of(files), large()), "byte %d", field)
                    .isInstanceOf(WalCorruptException.class);
            first[first.length - SegmentTrailer.FOOTER_BYTES + field] ^= 2;
        }
    }
}
