package io.walnut.wal.store;

import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.IndexPage;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the maintenance of a store's index files: in each round of {@link StoreRetention}, and in between as soon as there is work, if the
 * store has a thread. The callers run one at a time.
 */
final class StoreIndexMaintenance implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(StoreIndexMaintenance.class);
    private static final Duration VERIFY_EVERY = Duration.ofHours(24);
    private static final Duration REBUILD_EVERY = Duration.ofMinutes(10);

    private final ImageFiles images;
    private final IndexMaintenance maintenance;
    private final Queue<String> unverified = new ArrayDeque<>();
    private long verifiedMs;
    private List<String> notRebuilt = List.of();
    private long rebuildTriedMs;

    private final AtomicBoolean scheduled = new AtomicBoolean();
    private volatile boolean failed; // then only the next round tries again
    private volatile @Nullable Executor executor;

    StoreIndexMaintenance(LogStateMachine state, Storage storage, ImageFiles images, LogStoreOptions options)
            throws IOException {
        this.images = images;
        this.verifiedMs = options.clock().millis();
        Set<String> named = images.indexFiles();
        this.maintenance = new IndexMaintenance(state, storage, null, options.heapBatches(), this::wake);
        maintenance.keep(named);
    }

    void start(Executor thread) {
        executor = thread;
        wake();
    }

    private void wake() {
        Executor thread = executor;
        if (thread != null && !failed && !scheduled.get() && scheduled.compareAndSet(false, true)) {
            try {
                thread.execute(() -> {
                    scheduled.set(false);
                    if (tryStep()) {
                        wake(); // after any round that has become due
                    }
                });
            } catch (RejectedExecutionException e) {
                LOG.debug("the store is being closed", e);
            }
        }
    }

    /** Makes a step unless one has failed since the last round. Returns whether there may be more to do. */
    boolean tryStep() {
        try {
            return !failed && maintenance.step(Long.MAX_VALUE);
        } catch (IOException | RuntimeException e) {
            failed = true;
            LOG.warn("cannot write the index files; the next round of upkeep will try again: {}", e.toString());
            return false;
        }
    }

    /** Verifies a file if that is due, and does all work. */
    void round(long nowMs) throws IOException {
        if (unverified.isEmpty() && Math.abs(nowMs - verifiedMs) >= VERIFY_EVERY.toMillis()) {
            verifiedMs = nowMs;
            unverified.addAll(maintenance.files());
        }
        if (!unverified.isEmpty()) {
            maintenance.verify(unverified.remove(), _ -> {});
        }
        do {
            rebuildLost(nowMs);
        } while (maintenance.step(Long.MAX_VALUE));
        failed = false;
    }

    /** Without a replica, this succeeds once the unreadable batches have been trimmed or deleted. */
    private void rebuildLost(long nowMs) {
        List<String> lost = maintenance.lostFiles();
        if (lost.isEmpty()
                || (lost.equals(notRebuilt) && Math.abs(nowMs - rebuildTriedMs) < REBUILD_EVERY.toMillis())) {
            return;
        }
        for (String name : lost) {
            try {
                maintenance.rebuild(name, new NoReplicas());
            } catch (IOException e) {
                LOG.error("cannot rebuild the index file {}: {}", name, e.getMessage());
            }
        }
        notRebuilt = maintenance.lostFiles();
        rebuildTriedMs = nowMs;
    }

    private static final class NoReplicas implements IndexMaintenance.Replicas {
        @Override
        public IndexPage read(IndexPage.Request request) throws IOException {
            throw new IOException("a block is damaged in both the file and its copy. " + IndexMaintenance.ADVICE);
        }

        @Override
        public void awaitApplied(long lsn) {
            // All pages came from the index itself.
        }
    }

    /** See {@link IndexMaintenance#needsImage}. */
    boolean needsImage() {
        return maintenance.needsImage();
    }

    /** Keeps the files that the saved images name, and those of an image that is about to be saved. */
    void keep(Collection<String> ofNextImage) throws IOException {
        Set<String> names = new HashSet<>(images.indexFiles());
        names.addAll(ofNextImage);
        maintenance.keep(names);
    }

    @Override
    public void close() throws IOException {
        maintenance.close();
    }
}
