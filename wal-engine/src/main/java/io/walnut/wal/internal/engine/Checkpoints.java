package io.walnut.wal.internal.engine;

import io.walnut.wal.Checkpoint;
import io.walnut.wal.Checkpoint.CheckpointSegment;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.StorageFullException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The checkpoints whose files are being linked. A checkpoint notes the segments during a change, and links them afterwards without
 * the log's mutex. If another change is about to cut or remove one of these segments, it links that one first. Nothing therefore
 * waits for a whole checkpoint, except for the closing of the log.
 */
final class Checkpoints {
    private final EngineState state;
    private final List<Linking> running = new CopyOnWriteArrayList<>();

    Checkpoints(EngineState state) {
        this.state = state;
    }

    /** Notes the segments, which must all be sealed. Part of a change. {@link #forget} must follow. */
    Linking begin(Path directory, Set<String> linked) {
        Linking linking = new Linking(directory, linked);
        running.add(linking);
        return linking;
    }

    void forget(Linking linking) {
        running.remove(linking);
    }

    /** To be called before a segment is cut, or its file is deleted, recycled or renamed. Part of a change. */
    void preserve(Segment segment) {
        running.forEach(linking -> linking.preserve(segment));
    }

    /** Completes the running checkpoints, because they must not use the directory after the log has released it. */
    void close() {
        running.forEach(Linking::complete);
    }

    /** One checkpoint. */
    final class Linking {
        private final Path directory;
        private final Set<String> linked; // before this checkpoint
        private final List<Segment> segments = state.segments.all();
        private final long startLsn = state.segments.startLsn();
        private final long endLsn = state.tail.endLsn();

        /** Held for each link. Fair, so that a change waits for one link and not for all of them. */
        private final ReentrantLock lock = new ReentrantLock(true);

        private final @Nullable CheckpointSegment[] links = new CheckpointSegment[segments.size()];
        private volatile @Nullable Exception failure;
        private boolean ended; // guarded by this

        private Linking(Path directory, Set<String> linked) {
            this.directory = directory;
            this.linked = linked;
        }

        /** Links the remaining files and makes the links durable, or removes them and fails. Called without the mutex. */
        Checkpoint finish() throws WalException {
            complete();
            String what = "a checkpoint in " + state.storage.describe();
            return switch (failure) {
                case null ->
                    new Checkpoint(
                            startLsn,
                            endLsn,
                            Arrays.stream(links).map(Objects::requireNonNull).toList());
                case StorageFullException e ->
                    throw new WalStorageFullException(
                            what + " failed for lack of disk space; the log is as it was: " + e.getMessage(), e);
                case Exception e -> throw new WalIoException(what + " failed; the log is as it was: " + e, e);
            };
        }

        private void complete() {
            for (int i = 0; i < links.length; i++) {
                link(i);
            }
            end();
        }

        private void preserve(Segment segment) {
            int at = Collections.binarySearch(segments, segment, Comparator.comparingLong(Segment::baseLsn));
            if (at >= 0) {
                link(at);
            }
        }

        private void link(int at) {
            lock.lock();
            try {
                if (failure == null && links[at] == null) {
                    Segment segment = segments.get(at);
                    String name = Segment.name(segment.id());
                    Path target = directory.resolve(name);
                    if (!linked.contains(name)) {
                        state.storage.linkOut(name, target);
                    }
                    links[at] = new CheckpointSegment(target, segment.baseLsn(), segment.endLsn(), segment.fileBytes());
                }
            } catch (IOException | RuntimeException e) {
                failure = e;
            } finally {
                lock.unlock();
            }
        }

        /** Does not take the lock, so that a change does not wait for the sync. No more links are made at this point. */
        private synchronized void end() {
            if (ended) {
                return;
            }
            ended = true;
            Exception failed = failure;
            try {
                if (failed == null) {
                    state.storage.syncOutside(directory);
                }
            } catch (IOException | RuntimeException e) {
                failed = e;
                failure = e;
            }
            if (failed != null) {
                removeLinks(failed);
            }
        }

        private void removeLinks(Exception reason) {
            for (CheckpointSegment link : links) {
                try {
                    if (link != null) {
                        state.storage.deleteOutside(link.path());
                    }
                } catch (IOException e) {
                    reason.addSuppressed(e);
                }
            }
        }
    }
}
