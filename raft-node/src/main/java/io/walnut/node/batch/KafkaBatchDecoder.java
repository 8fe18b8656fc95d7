package io.walnut.node.batch;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads the batches that are stored as a Kafka producer sent them. The module {@code walnut-kafka} provides this service. */
public interface KafkaBatchDecoder {
    /**
     * Returns the records as an encoded {@code RecordBatch}. The stored checksum covers the result, so every version must return the
     * same bytes.
     */
    ByteBuffer decode(ByteBuffer kafkaBatch, int maxBytes) throws IOException;
}
