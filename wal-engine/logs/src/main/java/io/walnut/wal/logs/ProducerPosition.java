package io.walnut.wal.logs;

/** What a log expects next from a producer: this sequence in this epoch, or sequence 0 in a higher epoch. */
public record ProducerPosition(int epoch, long nextSequence) {}
