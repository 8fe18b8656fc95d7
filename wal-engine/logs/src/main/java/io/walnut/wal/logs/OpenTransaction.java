package io.walnut.wal.logs;

import io.walnut.wal.logs.gaps.OffsetRanges;

/**
 * The part of an open transaction that is in one log.
 *
 * @param offsets the offsets that it has appended there, including trimmed ones; empty if the log has only joined
 */
public record OpenTransaction(ProducerEpoch producer, OffsetRanges offsets) {}
