package io.walnut.wal.store;

import io.walnut.wal.Wal;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.IdleProducers;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The maintenance of a store: applies the settings of the logs, saves images of the index, frees disk space, and makes
 * copies. Runs periodically in a thread of its own, and in the threads of callers that ask for it, one task at a time.
 */
@SuppressWarnings("deprecation") // LogStore
final class StoreRetention {
    private static final Logger LOG = LoggerFactory.getLogger(StoreRetention.class);

    /** A command without effect, because no log has this id. */
    private static final Command NO_OP = new Command.Seal("nothing", Long.MAX_VALUE);

    private final LogStore store;
    private final Wal wal;
    private final ImageFiles images;
    private final LogStateMachine state;
    private final StoreIndexMaintenance indexFiles;
    private final StoreApplier applier;
    private final LogStoreOptions options;
    private final @Nullable ScheduledExecutorService executor;
    private final ReentrantLock running = new ReentrantLock();
    private final IdleProducers idleProducers; // guarded by running
    private long imageLsn; // guarded by running

    StoreRetention(
            LogStore store,
            Wal wal,
            ImageFiles images,
            LogStateMachine state,
            StoreIndexMaintenance indexFiles,
            StoreApplier applier,
            LogStoreOptions options,
            long imageLsn) {
        this.store = store;
        this.wal = wal;
        this.images = images;
        this.state = state;
        this.indexFiles = indexFiles;
        this.applier = applier;
        this.options = options;
        this.imageLsn = imageLsn;
        this.idleProducers = new IdleProducers(TimeUnit.MILLISECONDS.convert(options.producerIdleTime()));
        this.executor = options.upkeepEvery().isZero()
                ? null
                : Executors.newSingleThreadScheduledExecutor(
                        Thread.ofPlatform().daemon().name("log-store-upkeep").factory());
    }

    void start() {
        if (executor != null) {
            long nanos = TimeUnit.NANOSECONDS.convert(options.upkeepEvery());
            Future<?> _ = executor.scheduleWithFixedDelay(this::scheduledRound, nanos, nanos, TimeUnit.NANOSECONDS);
            indexFiles.start(executor);
        }
    }

    private void scheduledRound() {
        try {
            round();
        } catch (IOException | RuntimeException | Error e) { // one that is not caught would end the upkeep
            if (store.isClosed()) {
                return;
            }
            LOG.warn("upkeep failed; the next round will try again: {}", e.toString());
        }
    }

    /** Implements {@link LogStore#upkeep}. */
    void round() throws IOException {
        running.lock();
        try {
            long nowMs = store.nowMs();
            correctTime(nowMs);
            for (Command command : state.retention().due(nowMs)) {
                if (command instanceof Command.Seal seal) {
                    store.sealIfIdle(seal);
                } else {
                    Result _ = store.submit(_ -> command);
                }
            }
            if (IndexMaintenance.needsUpgrade(state, options.heapBatches())) {
                Result _ = store.submit(_ -> new Command.Upgrade(StateVersion.INDEX_FILES));
            }
            try {
                indexFiles.round(nowMs);
            } finally {
                freeSpace(); // may make room for the files
            }
            forgetIdleProducers(nowMs);
        } finally {
            running.unlock();
        }
    }

    private void forgetIdleProducers(long nowMs) throws IOException {
        if (options.producerIdleTime().isZero() || !idleProducers.isDue(nowMs)) {
            return;
        }
        IdleProducers.Found found = idleProducers.search(state, nowMs);
        if (state.version() < IdleProducers.STATE_VERSION) {
            if (!found.isNoticeable(Runtime.getRuntime().maxMemory())) {
                return;
            }
            Result _ = store.submit(_ -> new Command.Upgrade(IdleProducers.STATE_VERSION));
        }
        for (List<Long> step : found.steps()) {
            Result _ = store.submit(timestampMs -> idleProducers.command(timestampMs, step));
        }
    }

    private void correctTime(long nowMs) throws IOException {
        // The clock is read again, because appends since nowMs may have moved the time on.
        if (state.needsRewind(nowMs) && state.needsRewind(store.nowMs())) {
            LOG.warn(
                    "the logs have the time {}, but the clock shows {}; setting their time back",
                    Instant.ofEpochMilli(state.timeMs()),
                    Instant.ofEpochMilli(nowMs));
            Command rewind = new Command.Rewind(nowMs);
            if (state.version() < rewind.stateVersion()) {
                Result _ = store.submit(_ -> new Command.Upgrade(rewind.stateVersion()));
            }
            Result _ = store.submit(Command.Rewind::new);
        } else if (state.needsTick(nowMs)) {
            Result _ = store.submit(_ -> new Command.Expire(nowMs, List.of()));
        }
    }

    /** Implements {@link LogStore#checkpoint}. */
    void checkpoint(Path target) throws IOException {
        running.lock(); // so that upkeep does not trim records that the image needs before they are linked
        try {
            store.checkOpen();
            StoreCheckpoint.make(wal, applier, target);
        } finally {
            running.unlock();
        }
    }

    /** Waits for a running task, makes everything durable, and saves an image so that the next open replays nothing. */
    void end() throws IOException {
        if (executor != null) {
            executor.shutdown();
        }
        running.lock();
        try (indexFiles) {
            if (wal.endLsn() > wal.startLsn()) {
                wal.awaitDurable(wal.endLsn() - 1);
            }
            applier.applyBelow(wal.durableLsn());
            saveImage();
        } finally {
            running.unlock();
        }
    }

    private void saveImage() throws IOException {
        if (applier.checkedLsn() != imageLsn || indexFiles.needsImage()) {
            imageLsn = images.write(applier, (nextLsn, image) -> {
                wal.awaitDurable(nextLsn - 1);
                indexFiles.keep(image.files());
            });
            indexFiles.keep(List.of());
        }
    }

    /**
     * Saves an image if one is due, and trims the records that no log needs any more.
     *
     * <p>Only records below the older of the two images are trimmed, so that the store can be opened from that image and the
     * commands after it if the newer one is damaged. Because images are rare, one is saved early if that frees more space
     * than it takes. A round saves one image at most, so the space is freed in the second round.
     */
    private void freeSpace() throws IOException {
        trim(); // first, because it may make room for the image
        long applied = applier.appliedLsn();
        boolean due = applied - imageLsn >= options.imageEvery() || indexFiles.needsImage();
        if (!due && wal.bytesBelow(Math.min(state.batches().neededLsn(), applied)) <= images.newestBytes()) {
            return;
        }
        if (applied == imageLsn) { // an image at the same LSN would not be a second one
            Result _ = store.submit(_ -> NO_OP);
        }
        saveImage();
        trim();
    }

    private void trim() throws IOException {
        long floor = Math.min(state.batches().neededLsn(), images.olderLsn().orElse(wal.startLsn()));
        if (floor > wal.startLsn()) {
            wal.trimBefore(floor);
        }
    }
}
