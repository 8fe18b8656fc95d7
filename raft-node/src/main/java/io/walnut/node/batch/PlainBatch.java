package io.walnut.node.batch;

import java.nio.ByteBuffer;

/** An encoded {@code RecordBatch} without compression, and the CRC32C that it must have. */
public record PlainBatch(ByteBuffer records, int crc32c) {}
