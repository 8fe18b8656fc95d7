package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import io.grpc.Drainable;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.walnut.node.batch.RecordPage;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.StoredBatch;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * A {@link ReadResponse} whose batches are still in their segments. Protobuf would first copy them to the heap.
 *
 * @param runs valid until gRPC has taken the message
 * @param rest all fields but the batches
 */
record PageMessage(List<RecordPage.Run> runs, ReadResponse rest) {
    /** gRPC takes only arrays. This one is small enough to stay in the processor's cache. */
    private static final int BUFFER_BYTES = 16 << 10;

    /** Returns a batch with a copy of the records. */
    static StoredBatch copyOf(RecordPage.Run run) {
        return place(run).toBuilder()
                .setBatch(countAndChecksum(run).toBuilder()
                        .setRecords(ByteString.copyFrom(run.bytes().duplicate())))
                .build();
    }

    private static StoredBatch place(RecordPage.Run run) {
        return StoredBatch.newBuilder()
                .setBaseOffset(run.baseOffset())
                .setTimestampMs(run.timestampMs())
                .build();
    }

    private static EncodedBatch countAndChecksum(RecordPage.Run run) {
        return EncodedBatch.newBuilder()
                .setCount(run.count())
                .setCrc32C(run.crc32c())
                .build();
    }

    /** @param hasSocket whether gRPC drains a message at once. Inside one process, the client gets it later */
    record Marshaller(boolean hasSocket) implements MethodDescriptor.Marshaller<PageMessage> {
        @Override
        public InputStream stream(PageMessage page) {
            return hasSocket
                    ? new Encoder(page)
                    : LogServiceGrpc.getReadMethod()
                            .streamResponse(page.rest.toBuilder()
                                    .addAllBatches(page.runs.stream()
                                            .map(PageMessage::copyOf)
                                            .toList())
                                    .build());
        }

        @Override
        public PageMessage parse(InputStream stream) {
            throw new UnsupportedOperationException("a server does not parse responses");
        }
    }

    /** A batch as three nested fields around its records. */
    private record Batch(StoredBatch place, EncodedBatch countAndChecksum, ByteBuffer records) {
        int encodedBytes() {
            return fieldBytes(EncodedBatch.RECORDS_FIELD_NUMBER, records.remaining())
                    + countAndChecksum.getSerializedSize();
        }

        int storedBytes() {
            return place.getSerializedSize() + fieldBytes(StoredBatch.BATCH_FIELD_NUMBER, encodedBytes());
        }

        void writeTo(CodedOutputStream out) throws IOException {
            beginField(out, ReadResponse.BATCHES_FIELD_NUMBER, storedBytes());
            place.writeTo(out);
            beginField(out, StoredBatch.BATCH_FIELD_NUMBER, encodedBytes());
            out.writeByteBuffer(EncodedBatch.RECORDS_FIELD_NUMBER, records.slice());
            countAndChecksum.writeTo(out);
        }
    }

    private static int fieldBytes(int number, int length) {
        return CodedOutputStream.computeUInt32Size(number, length) + length;
    }

    private static void beginField(CodedOutputStream out, int number, int length) throws IOException {
        out.writeTag(number, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        out.writeUInt32NoTag(length);
    }

    @SuppressWarnings("InputStreamSlowMultibyteRead") // it is only drained
    private static final class Encoder extends InputStream implements Drainable, KnownLength {
        private final List<Batch> batches;
        private final ReadResponse rest;
        private final int size;

        Encoder(PageMessage page) {
            batches = page.runs.stream()
                    .map(run -> new Batch(place(run), countAndChecksum(run), run.bytes()))
                    .toList();
            rest = page.rest;
            size = rest.getSerializedSize()
                    + batches.stream()
                            .mapToInt(batch -> fieldBytes(ReadResponse.BATCHES_FIELD_NUMBER, batch.storedBytes()))
                            .sum();
        }

        @Override
        public int available() {
            return size;
        }

        @Override
        public int drainTo(OutputStream target) throws IOException {
            CodedOutputStream out = CodedOutputStream.newInstance(target, Math.min(size, BUFFER_BYTES));
            for (Batch batch : batches) {
                batch.writeTo(out);
            }
            rest.writeTo(out);
            out.flush();
            return size;
        }

        @Override
        public int read() throws IOException {
            throw new IOException("a page can only be drained");
        }
    }
}
