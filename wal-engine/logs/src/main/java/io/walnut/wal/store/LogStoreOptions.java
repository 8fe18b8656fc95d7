package io.walnut.wal.store;

import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Objects;

/**
 * Options of a {@link LogStore}.
 *
 * @param wal options of the underlying WAL. Its durability policy is that of the store. The first LSN must be 0; the LSNs of
 *     a store are not visible anyway
 * @param upkeepEvery pause between two runs of {@link LogStore#upkeep} by the store's own thread; zero for none
 * @param imageEvery number of commands after which upkeep saves an image of the index, which is also about the most that an
 *     open has to replay. Upkeep saves an image earlier if that frees more space than it takes
 * @param clock source of the timestamps of appends
 * @param producerIdleTime time without appends after which upkeep forgets a producer; zero for never. See {@link
 *     #withProducerIdleTime}
 * @param heapBatches number of batches from which upkeep moves their index from the heap into a file. The first file is written at
 *     four times this number; from then on, versions of Walnut without index files cannot open the store
 */
public record LogStoreOptions(
        WalOptions wal,
        Duration upkeepEvery,
        long imageEvery,
        InstantSource clock,
        Duration producerIdleTime,
        long heapBatches) {
    private static final Duration UPKEEP_EVERY = Duration.ofSeconds(10);
    private static final long IMAGE_EVERY = 1_000_000;

    public LogStoreOptions {
        if (heapBatches < 1) {
            throw new IllegalArgumentException("heapBatches must be at least 1, not " + heapBatches);
        }
        Objects.requireNonNull(wal, "wal");
        Objects.requireNonNull(upkeepEvery, "upkeepEvery");
        Objects.requireNonNull(clock, "clock");
        if (producerIdleTime.isNegative()) {
            throw new IllegalArgumentException("producerIdleTime must not be negative, not " + producerIdleTime);
        }
        // A store without an image replays its WAL from LSN 0. An existing WAL would ignore the option.
        if (wal.firstLsn() != 0) {
            throw new IllegalArgumentException(
                    "the WAL of a store begins at LSN 0, firstLsn must not be " + wal.firstLsn());
        }
        if (upkeepEvery.isNegative() || imageEvery < 1) {
            throw new IllegalArgumentException("upkeepEvery must not be negative and imageEvery at least 1, not "
                    + upkeepEvery + " and " + imageEvery);
        }
    }

    /** Creates options with which idle producers are never forgotten. */
    public LogStoreOptions(WalOptions wal, Duration upkeepEvery, long imageEvery, InstantSource clock) {
        this(wal, upkeepEvery, imageEvery, clock, Duration.ZERO, IndexMaintenance.HEAP_BATCHES);
    }

    /** Returns the defaults: those of the WAL, upkeep every 10 seconds, and an image every million commands. */
    public static LogStoreOptions defaults() {
        return new LogStoreOptions(WalOptions.defaults(), UPKEEP_EVERY, IMAGE_EVERY, InstantSource.system());
    }

    public LogStoreOptions withWal(WalOptions options) {
        return new LogStoreOptions(options, upkeepEvery, imageEvery, clock, producerIdleTime, heapBatches);
    }

    public LogStoreOptions withUpkeepEvery(Duration period) {
        return new LogStoreOptions(wal, period, imageEvery, clock, producerIdleTime, heapBatches);
    }

    public LogStoreOptions withImageEvery(long commands) {
        return new LogStoreOptions(wal, upkeepEvery, commands, clock, producerIdleTime, heapBatches);
    }

    public LogStoreOptions withClock(InstantSource source) {
        return new LogStoreOptions(wal, upkeepEvery, imageEvery, source, producerIdleTime, heapBatches);
    }

    /**
     * Returns these options with a time after which idle producers are forgotten. By default they are kept, because the caller
     * numbers their batches and must be prepared for this: the next append of a forgotten producer is refused as {@code
     * OUT_OF_SEQUENCE}, and must be sent again with sequence 0 in a higher epoch. A retry of an epoch's first batch is recognised only
     * within this time, unless it has an {@linkplain LogAppend#expecting expected offset}.
     */
    public LogStoreOptions withProducerIdleTime(Duration time) {
        return new LogStoreOptions(wal, upkeepEvery, imageEvery, clock, time, heapBatches);
    }

    public LogStoreOptions withHeapBatches(long batches) {
        return new LogStoreOptions(wal, upkeepEvery, imageEvery, clock, producerIdleTime, batches);
    }
}
