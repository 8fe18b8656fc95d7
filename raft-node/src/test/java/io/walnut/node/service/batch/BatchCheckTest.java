package io.walnut.node.service.batch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.walnut.bytes.Checksums;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.Batches;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.Header;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.text.DueHeader;
import io.walnut.wal.logs.LogPolicy;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class BatchCheckTest {
    private static final EncodedBatch GOOD = Batches.of("a", "b");

    private final BatchCheck checker = new BatchCheck(new NodeConfig.Limits(1000, 3000, 4000, 10_000), LogPolicy.NONE);

    /** Passes the records in the middle of a larger array, as they are in a request. */
    private void check(EncodedBatch batch) throws ServiceException {
        byte[] request = new byte[batch.getRecords().size() + 8];
        batch.getRecords().copyTo(request, 5);
        ByteBuffer records =
                ByteBuffer.wrap(request).slice(2, request.length - 5).position(3);
        checker.check(records, batch.getCount(), batch.getCrc32C());
    }

    @Test
    void goodBatchPasses() {
        RecordBatch batch = RecordBatch.newBuilder()
                .addRecords(Record.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setValue(ByteString.copyFromUtf8("v"))
                        .addHeaders(Header.newBuilder().setName("n").setValue(ByteString.copyFromUtf8("x"))))
                .addRecords(Record.getDefaultInstance())
                .build();

        assertThatCode(() -> check(Batches.of(batch.toByteString(), 2))).doesNotThrowAnyException();
    }

    /** What the encoding adds does not count: the writer of a record knows nothing of it. */
    @Test
    void recordOfExactlyTheLimitPassesAndOneByteMoreIsRefusedWithItsOwnSize() {
        assertThatCode(() -> check(Batches.of("a", "x".repeat(1000)))).doesNotThrowAnyException();
        assertThatCode(() -> check(Batches.of(keyAndHeader(985), 1))).doesNotThrowAnyException();
        assertThatThrownBy(() -> check(Batches.of("a", "x".repeat(1001))))
                .hasMessageContaining("record 2 of the batch has 1001 bytes; the limit of this cluster is 1000 ");
        assertThatThrownBy(() -> check(Batches.of(keyAndHeader(986), 1)))
                .hasMessageContaining("record 1 of the batch has 1001 bytes; the limit of this cluster is 1000 ")
                .hasMessageContaining("includes the headers");
    }

    /** 15 bytes of key, name and value of a header, and a value. */
    private static ByteString keyAndHeader(int valueBytes) {
        return RecordBatch.newBuilder()
                .addRecords(Record.newBuilder()
                        .setKey(ByteString.copyFromUtf8("12345"))
                        .setValue(ByteString.copyFrom(new byte[valueBytes]))
                        .addHeaders(Header.newBuilder().setName("12345").setValue(ByteString.copyFromUtf8("12345"))))
                .build()
                .toByteString();
    }

    @Test
    void unknownFieldsCountSoThatNobodyGetsAroundTheLimit() {
        UnknownFieldSet.Field large = UnknownFieldSet.Field.newBuilder()
                .addLengthDelimited(ByteString.copyFrom(new byte[1000]))
                .build();
        ByteString batch = RecordBatch.newBuilder()
                .addRecords(Record.newBuilder()
                        .setUnknownFields(
                                UnknownFieldSet.newBuilder().addField(99, large).build()))
                .build()
                .toByteString();

        assertThatThrownBy(() -> check(Batches.of(batch, 1))).hasMessageContaining("limits.record-size");
    }

    static List<Arguments> badBatches() {
        return List.of(
                Arguments.of(
                        "flipped bit",
                        GOOD.toBuilder().setCrc32C(GOOD.getCrc32C() ^ 1).build(),
                        Code.CHECKSUM_MISMATCH,
                        "CRC32C"),
                Arguments.of(
                        "wrong count",
                        GOOD.toBuilder().setCount(3).build(),
                        Code.INVALID_ARGUMENT,
                        "has 2 records, but its count is 3"),
                Arguments.of("empty", Batches.of(), Code.INVALID_ARGUMENT, "at least one record"),
                Arguments.of(
                        "record too large",
                        Batches.of("a", "x".repeat(1001)),
                        Code.RECORD_TOO_LARGE,
                        "limits.record-size"),
                Arguments.of(
                        "batch too large",
                        Batches.of("x".repeat(900), "x".repeat(900), "x".repeat(900), "x".repeat(900)),
                        Code.RECORD_TOO_LARGE,
                        "limits.batch-size"),
                Arguments.of(
                        "no protobuf",
                        Batches.of(ByteString.copyFrom(new byte[] {10, 5, 1}), 1),
                        Code.INVALID_ARGUMENT,
                        "not a RecordBatch"),
                Arguments.of(
                        "field of the wrong type",
                        Batches.of(ByteString.copyFrom(new byte[] {10, 2, 16, 1}), 1),
                        Code.INVALID_ARGUMENT,
                        "wrong type"),
                Arguments.of(
                        "negative length",
                        Batches.of(ByteString.copyFrom(new byte[] {10, -1, -1, -1, -1, 15}), 1),
                        Code.INVALID_ARGUMENT,
                        "negative length"),
                Arguments.of(
                        "header whose name is no text",
                        Batches.of(ByteString.copyFrom(new byte[] {10, 5, 26, 3, 10, 1, -1}), 1),
                        Code.INVALID_ARGUMENT,
                        "not UTF-8"));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("badBatches")
    void badBatchIsRefused(String name, EncodedBatch batch, Code code, String message) {
        assertThatThrownBy(() -> check(batch))
                .isInstanceOfSatisfying(
                        ServiceException.class, e -> assertThat(e.code()).isEqualTo(code))
                .hasMessageContaining(message);
    }

    @Test
    void stampsThatTheIndexOfTheLogsWouldCallMalformedAreRefused() {
        assertThatCode(() -> BatchCheck.check(stamp(-1, -1, Long.MAX_VALUE - 2), 2))
                .doesNotThrowAnyException();
        for (NewBatch.Stamp bad : List.of(
                stamp(0, 1, 0),
                stamp(7, 1, -1),
                stamp(7, 1, Long.MIN_VALUE),
                stamp(7, 1, Long.MAX_VALUE),
                stamp(7, 1, Long.MAX_VALUE - 1))) {
            assertThatThrownBy(() -> BatchCheck.check(bad, 2))
                    .isInstanceOfSatisfying(
                            ServiceException.class, e -> assertThat(e.code()).isEqualTo(Code.INVALID_ARGUMENT));
        }
    }

    private static NewBatch.Stamp stamp(long producerId, int epoch, long sequence) {
        return new NewBatch.Stamp(producerId, epoch, sequence, OptionalLong.empty());
    }

    @Test
    void aDeleteNeedsAKeyAndNoValue() {
        Record delete = Record.newBuilder().setDelete(true).build();
        ByteString text = ByteString.copyFromUtf8("x");
        for (Record bad :
                List.of(delete, delete.toBuilder().setKey(text).setValue(text).build())) {
            ByteString bytes = RecordBatch.newBuilder().addRecords(bad).build().toByteString();
            assertThatThrownBy(() -> check(EncodedBatch.newBuilder()
                            .setRecords(bytes)
                            .setCount(1)
                            .setCrc32C(Checksums.crc32c(bytes))
                            .build()))
                    .hasMessageContainingAll("record 1", "must have a key and no value");
        }
    }

    @Test
    void onlyAWholeDeadLetterMayHaveAMalformedDueTime() {
        List<Header> description = Stream.of("log", "offset", "group", "attempts", "error", "complete")
                .map(field -> header("walnut-dead-letter-" + field, "1"))
                .toList();
        List<Header> due = List.of(header("walnut-due", "tomorrow"));
        Record letter = Record.newBuilder()
                .addAllHeaders(due)
                .addAllHeaders(description)
                .build();

        assertThatCode(() -> check(letter)).doesNotThrowAnyException();
        for (Record.Builder other : List.of(
                Record.newBuilder().addAllHeaders(due).addHeaders(header("walnut-dead-letter-x", "1")),
                Record.newBuilder().addAllHeaders(due).addAllHeaders(Collections.nCopies(6, description.getFirst())),
                letter.toBuilder().removeHeaders(3),
                letter.toBuilder().addAllHeaders(due))) {
            assertThatThrownBy(() -> check(letter, other.build())).hasMessageContainingAll("record 2", "tomorrow");
        }
    }

    @Test
    void theWholeValueOfADueTimeCounts() {
        String padded = "2026-01-31T09:30:00Z" + " ".repeat(500);

        assertThatCode(() -> check(withHeader("walnut-due", padded))).doesNotThrowAnyException();
        assertThatThrownBy(() -> check(withHeader("walnut-due", padded + "+ 1 day")))
                .hasMessageContaining("expected a time")
                .message()
                .hasSizeLessThan(250);
    }

    /** An append compares the bytes of a name, and a queue its text. */
    @Test
    void exactlyTheHeadersThatAQueueReadsAreChecked() {
        List<String> edges = List.of("", " ", "\t\n", "\u00a0", "\u3000 ", "\0", "\u00e9", "x", "-in");
        for (String core : List.of("walnut-due", "WALNUT-Due", "walnut\rdue", "walnut_due", "walnut-du", "")) {
            for (String before : edges) {
                for (String after : edges) {
                    String name = before + core + after;
                    assertThat(catchThrowable(() -> check(withHeader(name, "tomorrow"))) != null)
                            .as(name)
                            .isEqualTo(DueHeader.isNamed(name));
                }
            }
        }
    }

    private void check(Record... records) throws ServiceException {
        check(Batches.of(
                RecordBatch.newBuilder().addAllRecords(List.of(records)).build().toByteString(), records.length));
    }

    private static Record withHeader(String name, String value) {
        return Record.newBuilder().addHeaders(header(name, value)).build();
    }

    private static Header header(String name, String value) {
        return Header.newBuilder()
                .setName(name)
                .setValue(ByteString.copyFromUtf8(value))
                .build();
    }

    @Test
    void aRecordMayHaveOnlySoManyHeadersEvenIfTheyAreEmpty() {
        assertThatCode(() -> check(emptyHeaders(1024))).doesNotThrowAnyException();
        assertThatThrownBy(() -> check(emptyHeaders(1025)))
                .hasMessageContaining(
                        "record 1 of the batch has 1025 headers; the limit for the headers of a record is 1024");
    }

    private static EncodedBatch emptyHeaders(int count) {
        Record.Builder record =
                Record.newBuilder().addAllHeaders(Collections.nCopies(count, Header.getDefaultInstance()));
        return Batches.of(RecordBatch.newBuilder().addRecords(record).build().toByteString(), 1);
    }

    @Test
    void aBatchAboveTheLimitIsTooLargeWhateverElseIsWrongWithIt() {
        assertThatThrownBy(() -> check(Batches.of(ByteString.copyFrom(new byte[3001]), 1)))
                .hasMessageContaining("limits.batch-size");
    }
}
