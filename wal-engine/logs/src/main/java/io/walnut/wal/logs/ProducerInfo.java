package io.walnut.wal.logs;

/**
 * A producer that a log remembers.
 *
 * @param lastAppendMs -1 if it has not appended in this epoch
 */
public record ProducerInfo(ProducerEpoch producer, long nextSequence, long lastAppendMs) {}
