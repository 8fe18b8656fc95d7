package io.walnut.client;

import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * One named log, in a cluster or in a local directory. Code that uses it does not need to know which:
 *
 * <pre>{@code
 * Walnut walnut = EmbeddedWalnut.open(Path.of("data")); // or Walnut.connect("host1,host2,host3")
 * Log orders = walnut.log("orders");
 * }</pre>
 *
 * <p>Each method has the guarantees and the exceptions of its counterpart in {@link Walnut}. A log is thread-safe, holds no
 * resources, and works until its {@code Walnut} is closed.
 */
public interface Log {
    /** Returns the name of the log. */
    String name();

    /** Creates the log unless it exists. An existing log keeps its settings. */
    LogInfo createIfAbsent(LogSettings settings);

    /** Appends records as one atomic batch, and waits until they are durable. */
    default Appended append(Record... records) {
        return append(AppendCondition.NONE, records);
    }

    /** Appends records only if a condition holds. */
    Appended append(AppendCondition condition, Record... records);

    /** Appends records without waiting for the disk. Batches are appended in the order of the calls. */
    default CompletableFuture<Appended> appendAsync(Record... records) {
        return appendAsync(AppendCondition.NONE, records);
    }

    /** Appends records without waiting for the disk, but only if a condition holds. */
    CompletableFuture<Appended> appendAsync(AppendCondition condition, Record... records);

    /** Opens an appender, which gathers a stream of records into batches. */
    Appender appender(AppenderOptions options);

    /** Opens an appender that continues where the last one of this producer stopped. */
    Appender resume(String producer);

    /** Returns the newest record of a key, if the log is compacted by key. */
    default Optional<StoredRecord> get(byte[] key) {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement get");
    }

    /** Reads records up to the current end. */
    LogReader read(ReadOptions options);

    /** Reads records and then waits for new ones, until the log is sealed. */
    LogReader tail(ReadOptions options);

    /** Returns the offset of the first record appended at that time or later, or the end of the log. */
    long offsetAt(Instant time);

    /** Returns the position that was last stored under this name, if there is one. */
    OptionalLong cursor(String cursor);

    /** Stores a named position. */
    void commitCursor(String cursor, long offset);

    /** Returns the bounds of the log, including every append that was acknowledged before the call. */
    LogInfo describe();

    /** Changes the settings. */
    LogDetails alter(LogSettings settings);

    /** Refuses appends with a lower writer epoch from now on. */
    LogInfo fence(long writerEpoch);

    /** Removes all records below an offset. */
    LogInfo trim(long beforeOffset);

    /** Refuses all appends from now on. */
    LogInfo seal();
}
