package io.walnut.wal.store;

/**
 * The result of a successful append.
 *
 * @param nextOffset offset after the last record of the batch
 * @param timestampMs time of the append in milliseconds since the epoch; never decreases within a store
 * @param duplicate whether the same producer had already appended the batch; offsets and time are then those of the first
 *     append
 * @param durable whether the batch is on the device. If false, the durability policy of the store has left it to the
 *     operating system to write it later
 */
public record Appended(
        String log, long firstOffset, long nextOffset, long timestampMs, boolean duplicate, boolean durable) {}
