package io.walnut.wal;

import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.io.Backend;
import io.walnut.wal.recovery.RecoveryPolicy;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The options of a log. Start from {@link #defaults()}.
 *
 * <p>Each sealed segment has a cost, whether it is open or not: about 250 bytes of heap, 45 µs when the log is opened (a few disk reads
 * if its header and footer are not cached), one hard link in a checkpoint, and 32 bytes in the manifest. The manifest is rewritten at
 * each roll and trim, and appends wait for that unless a full segment caused the roll. On a two-core virtual machine, reading a cached
 * record took about 2 µs from a mapped segment and 15 µs from a closed one.
 *
 * <p>If writes bypass the page cache, the last 1 MiB is still served from memory while a reader follows the end. If they do not, new
 * segments are reserved instead of filled with zeros (on Linux, with native access), and the backend is always the portable one.
 *
 * @param segmentBytes size of a segment file; a multiple of 4096
 * @param segmentAge age at which a segment with records is sealed, whether the log is idle or not; zero for no limit
 * @param durability when an append returns
 * @param maxBytesInFlight bytes that may wait in memory for the disk. Appends that would exceed it block
 * @param maxBatchBytes largest batch: the size of its encoded records (payload and 12 bytes each) without compression
 * @param firstLsn first LSN of a new log; an existing log keeps its own
 * @param spareSegments files of trimmed segments that are kept for reuse. They need disk space, and make new segments cheaper
 * @param writesInFlight number of parallel durable writes, if there is enough to write
 * @param pastPageCache whether durable writes bypass the page cache, if the file system allows it. Appends are faster then, and
 *     reads of recent records slower
 * @param compression how batches are compressed, if that makes them smaller
 * @param backend how durable writes reach the disk. The system property {@code walnut.wal.backend} and the environment
 *     variable {@code WALNUT_WAL_BACKEND} take precedence
 * @param verification what an open reads of sealed segments
 * @param recovery how an open handles damage
 * @param scrubbing whether sealed segments are verified in the background
 * @param backgroundWork which thread prepares and seals segments
 * @param observer is notified of what the log does and how long it takes
 * @param identity creates the UUID of a new log
 * @param salts creates the salt of a segment, which differs from one segment to the next, so that an old frame is not taken for a
 *     new one
 * @param nanoClock time for ages and statistics, like {@link System#nanoTime()}
 * @param openSegments sealed segments that are kept open, each with one file descriptor and at most one memory mapping. Others are
 *     opened when they are read. The number is exceeded only while more segments than that are being read at once
 */
public record WalOptions(
        long segmentBytes,
        Duration segmentAge,
        Durability durability,
        long maxBytesInFlight,
        int maxBatchBytes,
        long firstLsn,
        int spareSegments,
        int writesInFlight,
        boolean pastPageCache,
        Compression compression,
        Backend backend,
        Verification verification,
        RecoveryPolicy recovery,
        Scrubbing scrubbing,
        BackgroundWork backgroundWork,
        WalObserver observer,
        Supplier<UUID> identity,
        IntSupplier salts,
        LongSupplier nanoClock,
        int openSegments) {
    /** The default of {@link #openSegments}. */
    public static final int DEFAULT_OPEN_SEGMENTS = 512;

    private static final int BLOCK = 4096;
    private static final long MAX_SEGMENT_BYTES = 1L << 30;
    private static final int MAX_BATCH_BYTES = FrameFormat.MAX_RECORDS_BYTES;
    private static final long MAX_BYTES_IN_FLIGHT = 1L << 30;

    /** What an open reads of sealed segments. */
    public enum Verification {
        /** Header, footer and offset table of each segment. */
        TABLES,
        /** Every frame. */
        FULL,
        /**
         * Header and footer of each segment, small offset tables, and the tables of the last million LSNs. Damage in another table is
         * found by a read or a scrub. With a {@link RecoveryPolicy} that may repair damage, this is the same as {@link #TABLES}.
         */
        RECENT_TABLES
    }

    public WalOptions {
        // Checked here, because a missing durability would be taken for the weakest one.
        Objects.requireNonNull(segmentAge, "segmentAge");
        Objects.requireNonNull(durability, "durability");
        Objects.requireNonNull(compression, "compression");
        Objects.requireNonNull(backend, "backend");
        Objects.requireNonNull(verification, "verification");
        Objects.requireNonNull(recovery, "recovery");
        Objects.requireNonNull(scrubbing, "scrubbing");
        Objects.requireNonNull(backgroundWork, "backgroundWork");
        Objects.requireNonNull(observer, "observer");
        Objects.requireNonNull(identity, "identity");
        Objects.requireNonNull(salts, "salts");
        Objects.requireNonNull(nanoClock, "nanoClock");
        check(
                segmentBytes >= 2 * BLOCK && segmentBytes <= MAX_SEGMENT_BYTES && segmentBytes % BLOCK == 0,
                "segmentBytes must be a multiple of 4096 between 8192 and 1 GiB, not " + segmentBytes);
        check(!segmentAge.isNegative(), "segmentAge must not be negative: " + segmentAge);
        check(
                maxBatchBytes > 0 && maxBatchBytes <= MAX_BATCH_BYTES,
                "maxBatchBytes must lie between 1 and 256 MiB, not " + maxBatchBytes);
        check(
                segmentBytes >= SegmentHeader.BYTES + FrameFormat.paddedBytes(maxBatchBytes),
                "a segment of " + segmentBytes + " bytes cannot hold a batch of maxBatchBytes " + maxBatchBytes
                        + ": raise segmentBytes or lower maxBatchBytes");
        check(
                maxBytesInFlight <= MAX_BYTES_IN_FLIGHT
                        && maxBytesInFlight / 2 >= SegmentHeader.BYTES + FrameFormat.paddedBytes(maxBatchBytes),
                "maxBytesInFlight must lie between "
                        + 2 * (SegmentHeader.BYTES + FrameFormat.paddedBytes(maxBatchBytes))
                        + " bytes (two batches of maxBatchBytes " + maxBatchBytes + ") and 1 GiB, not "
                        + maxBytesInFlight);
        check(
                spareSegments >= 0 && spareSegments <= 1_000,
                "spareSegments must lie between 0 and 1,000, not " + spareSegments);
        check(
                writesInFlight >= 1 && writesInFlight <= 64,
                "writesInFlight must lie between 1 and 64, not " + writesInFlight);
        check(firstLsn >= 0, "firstLsn must not be negative: " + firstLsn);
        check(openSegments >= 1, "openSegments must be at least 1, not " + openSegments);
    }

    /** Creates options with the default of {@link #openSegments}. */
    public WalOptions(
            long segmentBytes,
            Duration segmentAge,
            Durability durability,
            long maxBytesInFlight,
            int maxBatchBytes,
            long firstLsn,
            int spareSegments,
            int writesInFlight,
            boolean pastPageCache,
            Compression compression,
            Backend backend,
            Verification verification,
            RecoveryPolicy recovery,
            Scrubbing scrubbing,
            BackgroundWork backgroundWork,
            WalObserver observer,
            Supplier<UUID> identity,
            IntSupplier salts,
            LongSupplier nanoClock) {
        this(
                segmentBytes,
                segmentAge,
                durability,
                maxBytesInFlight,
                maxBatchBytes,
                firstLsn,
                spareSegments,
                writesInFlight,
                pastPageCache,
                compression,
                backend,
                verification,
                recovery,
                scrubbing,
                backgroundWork,
                observer,
                identity,
                salts,
                nanoClock,
                DEFAULT_OPEN_SEGMENTS);
    }

    private static void check(boolean holds, String message) {
        if (!holds) {
            throw new IllegalArgumentException(message);
        }
    }

    /** Segments of 64 MiB without an age limit, sync durability, 48 MiB in flight, batches up to 16 MiB, first LSN 0. */
    public static WalOptions defaults() {
        return new WalOptions(
                64L << 20,
                Duration.ZERO,
                Durability.sync(),
                48L << 20,
                16 << 20,
                0,
                2,
                4,
                true,
                Compression.none(),
                Backend.AUTO,
                Verification.RECENT_TABLES,
                RecoveryPolicy.defaults(),
                Scrubbing.off(),
                BackgroundWork.THREADS,
                WalObserver.NONE,
                UUID::randomUUID,
                RandomSalts.INSTANCE,
                System::nanoTime);
    }

    public WalOptions withSegmentBytes(long bytes) {
        return with(draft -> draft.segmentBytes = bytes);
    }

    /** Sets sizes that depend on each other together. */
    public WalOptions withSizes(long segment, int maxBatch, long inFlight) {
        return with(draft -> {
            draft.segmentBytes = segment;
            draft.maxBatchBytes = maxBatch;
            draft.maxBytesInFlight = inFlight;
        });
    }

    public WalOptions withSegmentAge(Duration age) {
        return with(draft -> draft.segmentAge = age);
    }

    public WalOptions withDurability(Durability policy) {
        return with(draft -> draft.durability = policy);
    }

    public WalOptions withMaxBytesInFlight(long bytes) {
        return with(draft -> draft.maxBytesInFlight = bytes);
    }

    public WalOptions withMaxBatchBytes(int bytes) {
        return with(draft -> draft.maxBatchBytes = bytes);
    }

    public WalOptions withFirstLsn(long lsn) {
        return with(draft -> draft.firstLsn = lsn);
    }

    public WalOptions withSpareSegments(int files) {
        return with(draft -> draft.spareSegments = files);
    }

    public WalOptions withOpenSegments(int segments) {
        return with(draft -> draft.openSegments = segments);
    }

    public WalOptions withWritesInFlight(int writes) {
        return with(draft -> draft.writesInFlight = writes);
    }

    public WalOptions withPastPageCache(boolean past) {
        return with(draft -> draft.pastPageCache = past);
    }

    public WalOptions withCompression(Compression value) {
        return with(draft -> draft.compression = value);
    }

    public WalOptions withBackend(Backend wanted) {
        return with(draft -> draft.backend = wanted);
    }

    public WalOptions withVerification(Verification value) {
        return with(draft -> draft.verification = value);
    }

    public WalOptions withRecovery(RecoveryPolicy policy) {
        return with(draft -> draft.recovery = policy);
    }

    public WalOptions withScrubbing(Scrubbing value) {
        return with(draft -> draft.scrubbing = value);
    }

    public WalOptions withBackgroundWork(BackgroundWork value) {
        return with(draft -> draft.backgroundWork = value);
    }

    public WalOptions withObserver(WalObserver value) {
        return with(draft -> draft.observer = value);
    }

    public WalOptions withIdentity(Supplier<UUID> uuids) {
        return with(draft -> draft.identity = uuids);
    }

    public WalOptions withSalts(IntSupplier source) {
        return with(draft -> draft.salts = source);
    }

    public WalOptions withNanoClock(LongSupplier clock) {
        return with(draft -> draft.nanoClock = clock);
    }

    private WalOptions with(Consumer<Draft> change) {
        Draft draft = new Draft(this);
        change.accept(draft);
        return draft.finish();
    }

    /** A mutable copy of the options, while some of them change. */
    private static final class Draft {
        private long segmentBytes;
        private Duration segmentAge;
        private Durability durability;
        private long maxBytesInFlight;
        private int maxBatchBytes;
        private long firstLsn;
        private int spareSegments;
        private int writesInFlight;
        private boolean pastPageCache;
        private Compression compression;
        private Backend backend;
        private Verification verification;
        private RecoveryPolicy recovery;
        private Scrubbing scrubbing;
        private BackgroundWork backgroundWork;
        private WalObserver observer;
        private Supplier<UUID> identity;
        private IntSupplier salts;
        private LongSupplier nanoClock;
        private int openSegments;

        Draft(WalOptions from) {
            segmentBytes = from.segmentBytes;
            segmentAge = from.segmentAge;
            durability = from.durability;
            maxBytesInFlight = from.maxBytesInFlight;
            maxBatchBytes = from.maxBatchBytes;
            firstLsn = from.firstLsn;
            spareSegments = from.spareSegments;
            writesInFlight = from.writesInFlight;
            pastPageCache = from.pastPageCache;
            compression = from.compression;
            backend = from.backend;
            verification = from.verification;
            recovery = from.recovery;
            scrubbing = from.scrubbing;
            backgroundWork = from.backgroundWork;
            observer = from.observer;
            identity = from.identity;
            salts = from.salts;
            nanoClock = from.nanoClock;
            openSegments = from.openSegments;
        }

        WalOptions finish() {
            return new WalOptions(
                    segmentBytes,
                    segmentAge,
                    durability,
                    maxBytesInFlight,
                    maxBatchBytes,
                    firstLsn,
                    spareSegments,
                    writesInFlight,
                    pastPageCache,
                    compression,
                    backend,
                    verification,
                    recovery,
                    scrubbing,
                    backgroundWork,
                    observer,
                    identity,
                    salts,
                    nanoClock,
                    openSegments);
        }
    }
}
