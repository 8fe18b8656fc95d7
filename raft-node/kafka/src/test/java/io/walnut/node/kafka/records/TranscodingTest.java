package io.walnut.node.kafka.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import com.google.common.collect.Streams;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class TranscodingTest {
    private static final int LIMIT = 1 << 20;
    private static final KafkaBatchReader.Rules RULES = new KafkaBatchReader.Rules(true, false, true, LIMIT);
    private static final int HEADER = DefaultRecordBatch.RECORD_BATCH_OVERHEAD;

    private final long seed = Long.getLong("walnut.seed", System.nanoTime());
    private final Random random = new Random(seed);

    @BeforeEach
    void printSeed() {
        System.out.println("-Dwalnut.seed=" + seed);
    }

    @ParameterizedTest
    @EnumSource
    void randomRecordsSurviveBothConversions(CompressionType codec) throws Exception {
        for (int round = 0; round < 100; round++) {
            SimpleRecord[] sent = randomRecords();
            var stored = reader(encode(codec, sent)).transcode();
            MemoryRecords served = serve(stored.records(), sent.length, stored.crc32c());
            served.firstBatch().ensureValid();
            assertThat(served.firstBatch().nextOffset()).isEqualTo(7 + sent.length);
            assertThat(Streams.stream(served.records()).map(SimpleRecord::new)).containsExactly(sent);
            assertThat(io.walnut.protocol.v1.RecordBatch.parseFrom(stored.records())
                            .toByteString()
                            .asReadOnlyByteBuffer())
                    .isEqualTo(stored.records());
        }
    }

    /** Members compare hashes of these bytes. */
    @Test
    void theConversionNeverChanges() throws Exception {
        Header[] headers = {new RecordHeader("h", null), new RecordHeader("", new byte[] {9})};
        ByteBuffer batch = encode(
                CompressionType.GZIP,
                new SimpleRecord(5, new byte[] {1}, new byte[] {2}, headers),
                new SimpleRecord(6, new byte[0], null),
                new SimpleRecord(-1, (byte[]) null, null),
                new SimpleRecord(0, new byte[0]));
        assertThat(HexFormat.of()
                        .formatHex(Utils.toArray(new KafkaBatchReader.Decoder()
                                .decode(batch, LIMIT)
                                .records())))
                .isEqualTo("0a14" + "0a0101" + "120102" + "1a050a01681801" + "1a03120109" + "2005" + "0a060a0020062801"
                        + "0a023801" + "0a022000");
    }

    @ParameterizedTest
    @EnumSource
    void aMutatedBatchIsRefusedOrMeansTheSameToKafka(CompressionType codec) throws Exception {
        for (int round = 0; round < 300; round++) {
            ByteBuffer batch = encode(codec, randomRecords());
            int at = random.nextInt(HEADER - Integer.BYTES, batch.limit());
            batch.put(at, (byte) (batch.get(at) ^ random.nextInt(1, 256)));
            assertRefused(batch, ServiceException.Code.CHECKSUM_MISMATCH);
            try {
                var stored = reader(withChecksum(batch)).transcode();
                var sent = Streams.stream(KafkaBatchReader.header(batch))
                        .map(each -> Arrays.asList(each.key(), each.value()))
                        .toList();
                assertThat(Streams.stream(serve(stored.records(), sent.size(), stored.crc32c())
                                        .records())
                                .map(each -> Arrays.asList(each.key(), each.value()))
                                .toList())
                        .isEqualTo(sent);
            } catch (ServiceException e) {
                assertThat(e.code())
                        .isIn(ServiceException.Code.INVALID_ARGUMENT, ServiceException.Code.RECORD_TOO_LARGE);
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    void aBatchThatExpandsBeyondTheLimitIsRefused(CompressionType codec) {
        assertRefused(encode(codec, new SimpleRecord(new byte[LIMIT])), ServiceException.Code.RECORD_TOO_LARGE);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 20})
    void aSnappyBlockThatAnnouncesTwoGigabytesIsRefused(int blockAt) {
        ByteBuffer batch = encode(CompressionType.SNAPPY, new SimpleRecord(new byte[100]));
        assertRefused(
                withChecksum(batch.put(HEADER + blockAt, HexFormat.of().parseHex("80ffffff07"))),
                ServiceException.Code.RECORD_TOO_LARGE);
    }

    @Test
    void tooManyHeadersAreRefused() {
        Header[] headers = Collections.nCopies(1025, new RecordHeader("", null)).toArray(Header[]::new);
        assertRefused(
                encode(CompressionType.NONE, new SimpleRecord(1, new byte[3], null, headers)),
                ServiceException.Code.RECORD_TOO_LARGE);
    }

    @Test
    void damagedBatchesAreNotServed() throws Exception {
        ByteBuffer batch = encode(CompressionType.LZ4, new SimpleRecord(new byte[5]));
        var stored = reader(batch).transcode();
        assertThatThrownBy(() -> serve(stored.records().put(5, (byte) 1), 1, stored.crc32c()))
                .hasMessageContaining("checksum");
        ByteBuffer asSent = BatchCompression.markKafkaBatch(batch.put(HEADER, (byte) 0));
        assertThatThrownBy(() -> serve(asSent, 1, stored.crc32c())).hasMessageContaining("checksum");
        assertThatThrownBy(() -> BatchCompression.expand(asSent, stored.crc32c()))
                .hasMessageContaining("CRC32C");
        ByteBuffer mapped = storedOffHeap(encode(CompressionType.NONE, new SimpleRecord(new byte[50_000])));
        assertThatThrownBy(() -> serve(mapped.put(1000, (byte) 1), 1, 0)).hasMessageContaining("checksum");
    }

    @ParameterizedTest
    @EnumSource
    void theSummaryOfABatchAgreesWithItsRecords(CompressionType codec) throws Exception {
        for (int round = 0; round < 100; round++) {
            SimpleRecord[] sent = afterALargeRecord(randomRecords());
            var reader = reader(encode(codec, sent));
            var summary = Objects.requireNonNull(reader.inspect());
            assertThat(summary.times())
                    .isEqualTo(new RecordTimes(
                            Stream.of(sent)
                                    .mapToLong(SimpleRecord::timestamp)
                                    .max()
                                    .orElseThrow(),
                            true));
            assertThat(summary.largestRecordBytes())
                    .isEqualTo(Stream.of(sent)
                            .mapToInt(TranscodingTest::contentBytes)
                            .max()
                            .orElseThrow());
            assertThat(summary.plainBytes())
                    .isGreaterThanOrEqualTo(reader.transcode().records().remaining());
        }
    }

    /** A batch that is stored as it was sent must be readable for ever, by both kinds of clients. */
    @Test
    void aMutatedBatchPassesTheInspectionOnlyIfItCanBeRead() throws Exception {
        int passed = 0;
        for (int round = 0; round < 3000; round++) {
            ByteBuffer batch = encode(CompressionType.NONE, afterALargeRecord(randomRecords()));
            int at = random.nextBoolean() ? random.nextInt(21, HEADER + 8) : random.nextInt(4096, batch.limit());
            withChecksum(batch.put(at, (byte) (batch.get(at) ^ random.nextInt(1, 256))));
            try {
                assertThat(reader(batch).inspect()).isNotNull();
            } catch (ServiceException e) {
                assertRefused(batch, e.code());
                continue;
            }
            passed++;
            var translation = BatchCompression.expand(BatchCompression.markKafkaBatch(batch), 0);
            assertThat(io.walnut.protocol.v1.RecordBatch.parseFrom(translation.records())
                            .getRecordsCount())
                    .isEqualTo(Iterables.size(KafkaBatchReader.header(batch)));
        }
        assertThat(passed).isBetween(300, 2900);
    }

    @Test
    void largeBatchesInMappedSegmentsAreNotCopied() throws Exception {
        SimpleRecord large = new SimpleRecord(1, new byte[50_000]);
        SimpleRecord small = new SimpleRecord(2, new byte[5_000]);
        List<RecordPage.Run> runs = new ArrayList<>();
        for (SimpleRecord record : List.of(large, small, large, large)) {
            runs.add(new RecordPage.Run(runs.size(), 1, 99, storedOffHeap(encode(CompressionType.NONE, record)), 0));
        }
        var writer = new KafkaBatchWriter(12, BufferSupplier.NO_CACHING);

        assertThat(writer.write(new RecordPage(runs, OffsetRanges.NONE, 4), 120_000))
                .isEqualTo(3);
        assertThat(writer.viewBytes()).isBetween(100_000, 100_200);
        assertThat(recordsOf(writer).batches()).allMatch(each -> each.isValid());
        assertThat(recordsOf(writer).records())
                .extracting(each -> each.offset())
                .containsExactly(0L, 1L, 2L);
        assertThat(Streams.stream(recordsOf(writer).records()).map(SimpleRecord::new))
                .containsExactly(large, small, large);
    }

    @Test
    void aRecordWithAnUnknownGroupIsServed() throws Exception {
        ByteBuffer records = ByteBuffer.wrap(HexFormat.of().parseHex("0a05" + "120141" + "7b7c"));
        MemoryRecords served = serve(records, 1, crc32c(records.duplicate()));
        assertThat(served.records())
                .extracting(each -> Utils.utf8(each.value()))
                .containsExactly("A");
    }

    private static void assertRefused(ByteBuffer batch, ServiceException.Code code) {
        assertThatThrownBy(() -> reader(batch).transcode())
                .isInstanceOfSatisfying(
                        ServiceException.class, e -> assertThat(e.code()).isEqualTo(code));
    }

    private static MemoryRecords serve(ByteBuffer stored, int count, int crc32c) throws IOException {
        var writer = new KafkaBatchWriter(12, BufferSupplier.NO_CACHING);
        writer.write(
                new RecordPage(List.of(new RecordPage.Run(7, count, 99, stored, crc32c)), OffsetRanges.NONE, 7 + count),
                LIMIT);
        return recordsOf(writer);
    }

    private static MemoryRecords recordsOf(KafkaBatchWriter writer) {
        ByteBuffer all = ByteBuffer.allocate(writer.size());
        writer.parts().forEach(part -> all.put(part.duplicate()));
        return MemoryRecords.readableRecords(all.flip());
    }

    private static KafkaBatchReader reader(ByteBuffer batch) {
        return new KafkaBatchReader(batch, RULES, _ -> {});
    }

    private static ByteBuffer storedOffHeap(ByteBuffer batch) {
        return ByteBuffer.allocateDirect(batch.remaining())
                .put(BatchCompression.markKafkaBatch(batch))
                .flip();
    }

    /** The added record has no time, and makes the batch large enough to be stored as it was sent. */
    private static SimpleRecord[] afterALargeRecord(SimpleRecord[] records) {
        return Stream.concat(Stream.of(new SimpleRecord(-1, new byte[4096])), Stream.of(records))
                .toArray(SimpleRecord[]::new);
    }

    private static int contentBytes(SimpleRecord record) {
        return (record.key() == null ? 0 : record.key().remaining())
                + (record.value() == null ? 0 : record.value().remaining())
                + Stream.of(record.headers())
                        .mapToInt(
                                each -> Utils.utf8Length(each.key()) + (each.value() == null ? 0 : each.value().length))
                        .sum();
    }

    private static ByteBuffer encode(CompressionType codec, SimpleRecord... records) {
        return MemoryRecords.withRecords(Compression.of(codec).build(), records).buffer();
    }

    private static ByteBuffer withChecksum(ByteBuffer batch) {
        return batch.putInt(
                DefaultRecordBatch.CRC_OFFSET, crc32c(batch.duplicate().position(DefaultRecordBatch.CRC_OFFSET + 4)));
    }

    private static int crc32c(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }

    private SimpleRecord[] randomRecords() {
        return Stream.generate(() -> new SimpleRecord(
                        random.nextLong() >>> random.nextInt(1, 64),
                        randomBytes(),
                        randomBytes(),
                        Stream.generate(() -> new RecordHeader("é".repeat(random.nextInt(3)), randomBytes()))
                                .limit(random.nextInt(4))
                                .toArray(Header[]::new)))
                .limit(random.nextInt(1, 8))
                .toArray(SimpleRecord[]::new);
    }

    private byte @Nullable [] randomBytes() {
        byte[] bytes = new byte[random.nextInt(1 << random.nextInt(12))];
        random.nextBytes(bytes);
        return random.nextInt(4) == 0 ? null : bytes;
    }
}
