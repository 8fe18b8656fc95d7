package io.walnut.node.batch;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads the batches that are stored as a Kafka producer sent them. The module {@code walnut-kafka} provides this service. */
public interface KafkaBatchDecoder {
    /**
     * Verifies a batch and translates it. Members compare hashes of the result, so every version must return the same bytes.
     *
     * @param maxBytes the limit for the decompressed records
     */
    PlainBatch decode(ByteBuffer kafkaBatch, int maxBytes) throws IOException;
}
