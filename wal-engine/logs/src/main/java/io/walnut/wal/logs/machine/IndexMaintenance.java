package io.walnut.wal.logs.machine;

import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.index.BatchIndex;
import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexDirectory;
import io.walnut.wal.logs.index.IndexFile;
import io.walnut.wal.logs.index.IndexFileCursor;
import io.walnut.wal.logs.index.IndexFileWriter;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.IndexMerge;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.SearchKey;
import io.walnut.wal.logs.state.LogState;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the index files of a {@link LogStateMachine}: moves batches from the heap into files, counts what commands have removed from them,
 * and merges, repairs and deletes them. It has no thread; the owner of the state calls {@link #step}. Nothing here delays a command
 * for longer than it takes to update one log in memory. Thread-safe. See ADR 37.
 */
public final class IndexMaintenance implements Closeable {
    /** The default for the number of batches from which they are moved out of the heap. They take about 4 MB. */
    public static final long HEAP_BATCHES = 500_000;

    /** What to do about a lost file if there is no other replica. */
    public static final String ADVICE =
            "Restore a backup. If the WAL still begins at LSN 0 and has no gaps, the index can"
                    + " be rebuilt from it instead; see 'Damage in an index file' in docs/operate/storage.md";

    /** Files need version 3 of the state. It counts as needed when the heap has this many times the limit. */
    private static final int UPGRADE_FACTOR = 4;

    private static final Logger LOG = LoggerFactory.getLogger(IndexMaintenance.class);

    private final LogStateMachine state;
    private final IndexDirectory directory;
    private final long heapBatches;
    private final Runnable wake;
    private final AtomicLong repaired = new AtomicLong();

    /** Files with a block that is damaged in both instances. */
    private final Set<IndexFile> lost = ConcurrentHashMap.newKeySet();

    private volatile Set<String> kept = Set.of();
    private volatile boolean mayDelete = true;

    private final ReentrantLock lock = new ReentrantLock();

    // Guarded by lock.
    private final List<IndexFiles> replaced = new ArrayList<>();
    private final Queue<IndexFile> withoutCopy = new ArrayDeque<>();
    private @Nullable IndexMerge merge;
    private @Nullable IndexFileWriter rebuilding;
    private List<IndexFile> layers = List.of(); // when unused files were last deleted
    private long addedLayers; // at the same time
    private boolean closed;

    /** The other indexes that apply the same commands. */
    public interface Replicas {
        /** Returns a page of one of them. */
        IndexPage read(IndexPage.Request request) throws IOException;

        /** Blocks until the command at this LSN has been applied to the state that is being repaired. */
        void awaitApplied(long lsn) throws IOException;
    }

    /**
     * Gives a state a directory for its files. Must be called before a state that has files is read, because it also loads the logs that are in layers. Changes nothing in the directory, except
     * that it links files into it; the first step deletes the index files that are not needed.
     *
     * @param storage stays open when this object is closed. It may also contain other files
     * @param snapshot the directory from which to take the files that the state names and the storage lacks, or null
     * @param heapBatches see {@link #HEAP_BATCHES}
     * @param wake called from any thread, often with a lock held, when there is work for {@link #step}
     */
    public IndexMaintenance(
            LogStateMachine state, Storage storage, @Nullable Path snapshot, long heapBatches, Runnable wake)
            throws IOException {
        if (heapBatches < 1) {
            throw new IllegalArgumentException("heapBatches must be at least 1, not " + heapBatches);
        }
        this.state = state;
        this.directory = new IndexDirectory(storage, wake);
        this.heapBatches = heapBatches;
        this.wake = wake;
        IndexFiles loaded = state.index.files();
        try {
            for (IndexFile file : allFiles(state)) {
                directory.adopt(file, snapshot);
                if (!directory.hasCopy(file)) {
                    withoutCopy.add(file);
                }
            }
            state.attach(new IndexFiles(directory, loaded.list, loaded.endLsn), heapBatches, wake);
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    /** Returns the files of batches, and then the layers. */
    private static List<IndexFile> allFiles(LogStateMachine state) {
        return Stream.concat(state.index.files().list.stream(), state.images.layers.files().stream())
                .toList();
    }

    /** Returns whether so many batches are in the heap that the state should be switched to the version that has files. */
    public static boolean needsUpgrade(LogStateMachine state, long heapBatches) {
        return state.version() < StateVersion.INDEX_FILES && state.batches().inHeap() / UPGRADE_FACTOR >= heapBatches;
    }

    /** Sets which files must not be deleted although the state no longer uses them, because a saved image names them. */
    public void keep(Collection<String> names) {
        kept = Set.copyOf(names);
        mayDelete = true;
        wake.run();
    }

    /**
     * Does the most urgent piece of work. A step reads or writes a few megabytes, or one file if it repairs or copies it.
     *
     * @param freeBytes the disk space that may be used. A merge is not begun unless it needs less than half of that
     * @return whether there may be more to do at once
     * @throws IOException if a file cannot be written or read. Nothing is lost, and the next step tries again
     */
    public boolean step(long freeBytes) throws IOException {
        lock.lock();
        try {
            if (closed) {
                return false;
            }
            // Deleting comes first, because it may make room. Counting is not held up by a failure to write.
            deleteUnused();
            boolean counted = countRemovals();
            return flush() || repair() || counted || copy() || merge(freeBytes);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } finally {
            lock.unlock();
        }
    }

    // ---- from the heap into a file

    private boolean flush() throws IOException {
        IndexFiles before = state.index.files();
        long endLsn = state.nextLsn();
        if (state.version() < StateVersion.INDEX_FILES
                || state.batches().inHeap() < heapBatches
                || endLsn <= before.endLsn) {
            return false;
        }
        List<LogState> logs = new ArrayList<>();
        List<IndexFile> files = new ArrayList<>(before.list);
        try (var writer = new IndexFileWriter(directory, before.endLsn, endLsn)) {
            for (Iterator<LogState> all = state.byId.storedInOrder(0); all.hasNext(); ) {
                LogState log = all.next();
                BatchIndex batches = log.copyIfInHeap();
                if (batches != null) {
                    logs.add(log);
                    batches.visitHeap(SearchKey.OFFSET, 0, batch -> batch.lsn < endLsn && add(writer, log.id, batch));
                }
            }
            IndexFile file = writer.finish();
            if (file != null) {
                files.add(file);
            }
        }
        publish(files, endLsn);
        logs.forEach(log -> state.index.moveToFiles(log, endLsn));
        return true;
    }

    private static boolean add(IndexFileWriter writer, long logId, Chunk batch) {
        try {
            writer.add(logId, batch.batch());
            return true;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void publish(List<IndexFile> files, long endLsn) {
        IndexFiles before = state.index.files();
        state.replaceFiles(new IndexFiles(directory, files, endLsn));
        replaced.add(before);
        mayDelete = true;
    }

    // ---- removed batches

    /** Makes a step for each of some logs. A log whose files cannot be read waits for their repair. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // only the holder of the lock writes deadBatches
    private boolean countRemovals() {
        boolean progress = false;
        long[] read = {0};
        for (int left = state.index.withRemovals.size(); left > 0 && read[0] < 1 << 16; left--) {
            LogState log = state.index.withRemovals.poll();
            if (log == null) {
                break;
            }
            try {
                FiledBatches.Counted counted = log.batches(state.index.files()).countRemoved((file, batch) -> {
                    read[0]++;
                    file.deadBatches++;
                    state.listeners.removed(batch);
                });
                read[0] += 64; // for the search
                progress = true;
                state.index.counted(log, counted);
            } catch (UncheckedIOException e) {
                if (!lost.isEmpty() && recount(log)) {
                    progress = true;
                } else {
                    state.index.withRemovals.add(log);
                }
            }
        }
        return progress;
    }

    /** Without this, a log would keep the WAL for good even after its batches in a lost block have been removed. */
    private boolean recount(LogState log) {
        try {
            return state.index.recount(log);
        } catch (UncheckedIOException e) {
            return false; // the log still needs the block
        }
    }

    /**
     * Corrects the number of dead batches in a file. It is too low if the state was saved before a removal had been counted, and the
     * file would then never be rewritten.
     */
    private void countDead(IndexFile file, IntConsumer pace) {
        var cursor = new IndexFileCursor(directory, file);
        long logId = 0;
        LiveOffsets live = null;
        long read = 0;
        long dead = 0;
        for (Chunk batch = cursor.seek(0, SearchKey.OFFSET, 0); batch != null; batch = cursor.next()) {
            if (cursor.logId() != logId) {
                logId = cursor.logId();
                live = offsetsToKeep(logId);
            }
            dead += live != null && batch.isLiveIn(live) ? 0 : 1;
            if (++read % (1 << 16) == 0) {
                pace.accept(0); // the blocks have just been read, but the caller may want to stop
            }
        }
        lock.lock();
        try {
            file.deadBatches = Math.max(file.deadBatches, dead);
        } finally {
            lock.unlock();
        }
    }

    private void deleteUnused() throws IOException {
        IndexFiles current = state.index.files();
        int unneeded = IndexFiles.firstEndingAbove(current.list, state.batches().neededLsn());
        if (unneeded > 0) {
            List<IndexFile> dropped = current.list.subList(0, unneeded);
            if (merge != null && merge.inputs.stream().anyMatch(dropped::contains)) {
                abandonMerge();
            }
            publish(current.list.subList(unneeded, current.list.size()), current.endLsn);
        }
        if (replaced.removeIf(IndexFiles::retire)) {
            mayDelete = true;
        }
        long added = state.images.layers.addedCount();
        if (!state.images.isCapturing() && (added != addedLayers || !layers.equals(state.images.layers.files()))) {
            addedLayers = added;
            layers = state.images.layers.files();
            mayDelete = true;
        }
        if (mayDelete) {
            mayDelete = false;
            Set<String> names = new HashSet<>();
            state.index.files().list.forEach(file -> names.add(file.name));
            replaced.forEach(files -> files.list.forEach(file -> names.add(file.name)));
            if (merge != null) {
                names.add(merge.output.name);
            }
            if (rebuilding != null) {
                names.add(rebuilding.name);
            }
            try {
                // A capture may begin or end meanwhile. It is open until its files are kept, so the order of the checks
                // matters.
                directory.deleteAllBut(name -> names.contains(name) || state.usesLayer(name) || kept.contains(name));
            } catch (IOException e) {
                mayDelete = true;
                throw e;
            }
        }
    }

    // ---- merging

    private boolean merge(long freeBytes) throws IOException {
        IndexFiles current = state.index.files();
        IndexMerge running = merge;
        if (running == null) {
            List<IndexFile> inputs = IndexMerge.choose(
                    current.list,
                    files -> 2 * files.stream().mapToLong(IndexFile::bytes).sum() <= freeBytes / 2
                            && files.stream().noneMatch(lost::contains));
            if (inputs.isEmpty()) {
                return false;
            }
            running = new IndexMerge(directory, inputs, this::offsetsToKeep);
            merge = running;
        }
        try {
            if (!running.step()) {
                replace(running.inputs, running.finish());
                abandonMerge();
            }
            return true;
        } catch (IOException | RuntimeException | Error e) {
            abandonMerge();
            throw e;
        }
    }

    private void replace(List<IndexFile> old, @Nullable IndexFile file) {
        publish(replacing(old, file), state.index.files().endLsn);
    }

    private List<IndexFile> replacing(List<IndexFile> old, @Nullable IndexFile file) {
        List<IndexFile> files = new ArrayList<>(state.index.files().list);
        int at = files.indexOf(old.getFirst());
        files.subList(at, at + old.size()).clear();
        if (file != null) {
            files.add(at, file);
        }
        return files;
    }

    private @Nullable LiveOffsets offsetsToKeep(long logId) {
        LogState log = state.byId.stored(logId);
        return log == null ? null : log.uncountedOffsets();
    }

    private void abandonMerge() throws IOException {
        IndexMerge running = merge;
        merge = null;
        if (running != null) {
            running.close();
        }
    }

    // ---- damage

    private boolean copy() throws IOException {
        IndexFile file = withoutCopy.peek();
        if (file == null) {
            return false;
        }
        try {
            if (allFiles(state).contains(file) && !directory.hasCopy(file)) {
                directory.copy(file);
            }
        } catch (UncheckedIOException e) {
            LOG.debug("the repair of {} decides", file.name, e);
        }
        withoutCopy.remove();
        return true;
    }

    private boolean repair() throws IOException {
        if (directory.damaged.isEmpty()) {
            return false;
        }
        Set<IndexFile> current = Set.copyOf(allFiles(state));
        directory.damaged.retainAll(current);
        lost.retainAll(current);
        for (IndexFile file : directory.damaged) {
            if (!lost.contains(file)) {
                try {
                    directory.repair(file);
                    repaired.incrementAndGet();
                } catch (UncheckedIOException e) {
                    lose(file, e);
                }
                return true;
            }
        }
        return false;
    }

    private void lose(IndexFile file, UncheckedIOException cause) {
        if (IndexFile.isLayer(file.name)) {
            state.images.layers.lose(file);
            repaired.incrementAndGet();
            LOG.warn("the next image replaces the index file {}: {}", file.name, cause.getMessage());
        } else {
            lost.add(file);
            LOG.error("batches from LSN {} to {} may be unreadable: {}", file.fromLsn, file.toLsn, cause.getMessage());
        }
    }

    /** Returns whether the saved images name a file that can no longer be loaded, and that only a new image replaces. */
    public boolean needsImage() {
        return state.images.layers.hasLost();
    }

    /** Repairs all files that are known to be damaged, or adds them to the {@link #lostFiles}, without waiting for a step. */
    public void repairFromCopies() throws IOException {
        lock.lock();
        try {
            while (!closed && repair()) {}
        } finally {
            lock.unlock();
        }
    }

    /**
     * Replaces one of the {@link #lostFiles} with a new file, which has another name. The replicas are asked only where the old file
     * cannot be read. Steps continue meanwhile. One thread at a time may call this.
     *
     * @throws IOException if the file stays lost
     */
    public void rebuild(String name, Replicas replicas) throws IOException {
        IndexFile old = state.index.files().list.stream()
                .filter(file -> file.name.equals(name))
                .findFirst()
                .orElse(null);
        if (old == null) {
            return;
        }
        try (Closeable _ = this::endRebuild) {
            locked(() -> rebuilding = new IndexFileWriter(directory, old.fromLsn, old.toLsn));
            long lastLsn = -1;
            for (var at = IndexPage.Position.START; !at.equals(IndexPage.Position.END); ) {
                var request = new IndexPage.Request(old.fromLsn, old.toLsn, at);
                IndexPage own = IndexPage.read(state, request);
                boolean readable = own.advances(request);
                IndexPage page = readable ? own : replicas.read(request);
                if (!page.advances(request)) {
                    throw new IOException("found a page that ends at " + page.next() + ", expected one after " + at);
                }
                lastLsn = readable ? lastLsn : Math.max(lastLsn, page.lastLsn());
                locked(() -> write(page));
                at = page.next();
            }
            replicas.awaitApplied(lastLsn); // a replica that is ahead has left out batches that are still live here
            locked(() -> swap(old, Objects.requireNonNull(rebuilding).finish()));
        }
    }

    private interface Change {
        void run() throws IOException;
    }

    private void locked(Change change) throws IOException {
        lock.lock();
        try {
            if (closed) {
                throw new IOException("the index was closed meanwhile");
            }
            change.run();
        } finally {
            lock.unlock();
        }
    }

    private void write(IndexPage page) throws IOException {
        IndexFileWriter writer = Objects.requireNonNull(rebuilding);
        for (IndexPage.Entry entry : page.entries()) {
            LiveOffsets keep = offsetsToKeep(entry.logId());
            BatchLocation batch = entry.batch();
            try {
                if (keep != null && keep.next(batch.baseOffset()) < batch.endOffset()) {
                    writer.add(entry.logId(), batch);
                }
            } catch (IllegalArgumentException e) {
                throw new IOException(e.getMessage(), e);
            }
        }
    }

    private void swap(IndexFile old, @Nullable IndexFile file) throws IOException {
        if (!state.index.files().list.contains(old)) {
            return;
        }
        var candidate = new IndexFiles(directory, replacing(List.of(old), file), state.index.files().endLsn);
        List<LogState> logs = new ArrayList<>();
        for (Iterator<LogState> all = state.byId.storedInOrder(0); all.hasNext(); ) {
            LogState log = all.next();
            if (log.overlaps(old.fromLsn, old.toLsn)) {
                requireNoHole(log.batches(candidate), old);
                logs.add(log);
            }
        }
        if (merge != null && merge.inputs.contains(old)) {
            abandonMerge();
        }
        logs.forEach(LogState::recountIfPending); // first, so that no image counts the old removals in the new file
        publish(candidate.list, candidate.endLsn);
        directory.damaged.remove(old);
        lost.remove(old);
        repaired.incrementAndGet();
        LOG.info("rebuilt the index file {} as {}", old.name, file == null ? "nothing" : file.name);
    }

    private static void requireNoHole(LogBatches log, IndexFile range) throws IOException {
        try {
            OptionalLong hole = log.findHole(range.fromLsn, range.toLsn);
            if (hole.isPresent()) {
                throw new IOException("the new file would lack offset " + hole.getAsLong() + " of log '"
                        + log.info().name() + "'");
            }
        } catch (UncheckedIOException e) {
            // Two adjacent lost files must not wait for each other. The second one is checked against the first.
            LOG.debug("cannot compare a rebuilt index file with its neighbours", e);
        }
    }

    private void endRebuild() throws IOException {
        lock.lock();
        try (IndexFileWriter _ = rebuilding) {
            rebuilding = null;
            mayDelete = true;
            wake.run();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the names of the current files. */
    public List<String> files() {
        return allFiles(state).stream().map(file -> file.name).toList();
    }

    /** Returns the disk space of the current files and their copies. */
    public long bytesOnDisk() {
        return 2 * allFiles(state).stream().mapToLong(IndexFile::bytes).sum();
    }

    /** Returns the number of repairs and rebuilds so far. After each, links to the file that were made earlier lead to the damaged one. */
    public long repairs() {
        return repaired.get();
    }

    /** Returns the names of the files that could not be repaired from their copies. */
    public List<String> lostFiles() {
        return currentLost().map(file -> file.name).toList();
    }

    /** Describes each of the {@link #lostFiles} by its first LSN and the one after its last. */
    public <T> List<T> lostRanges(BiFunction<Long, Long, T> range) {
        return currentLost().map(file -> range.apply(file.fromLsn, file.toLsn)).toList();
    }

    private Stream<IndexFile> currentLost() {
        return lost.isEmpty()
                ? Stream.empty()
                : state.index.files().list.stream().filter(lost::contains);
    }

    /**
     * Verifies one of the {@link #files} and its copy, unless it has been replaced meanwhile. Damage is repaired by a later step,
     * and one that has failed before is tried again. Also counts the dead batches of an intact file.
     *
     * @param pace is told the number of bytes after each read, and may block or throw
     */
    public void verify(String name, IntConsumer pace) {
        try (IndexFiles pinned = state.index.pinFiles()) {
            for (IndexFile layer : state.images.layers.files()) {
                if (layer.name.equals(name) && !directory.verify(layer, pace)) {
                    wake.run();
                }
            }
            for (IndexFile file : pinned.list) {
                if (!file.name.equals(name)) {
                    continue;
                }
                if (!directory.verify(file, pace) || lost.contains(file)) {
                    lost.remove(file);
                } else {
                    countDead(file, pace);
                }
                wake.run();
            }
        }
    }

    /** Verifies the files of a state that was loaded from an image and is not in use. Describes the worst damage, if there is any. */
    public static Optional<String> findDamage(LogStateMachine loaded, Storage storage) throws IOException {
        Optional<String> found = Optional.empty();
        try (var directory = new IndexDirectory(storage, () -> {})) {
            for (IndexFile file : allFiles(loaded)) {
                String name = file.name;
                String problem = directory.check(name, file, _ -> {});
                if (problem == null && directory.hasCopy(file)) { // a checkpoint has no copies
                    name += IndexFile.COPY_SUFFIX;
                    problem = directory.check(name, file, _ -> {});
                }
                if (problem != null) {
                    String what =
                            "the index file " + name + " in " + storage.describe() + " is damaged (" + problem + ")";
                    if (!directory.isRepairable(file)) {
                        return Optional.of(what + ", and so is its copy. " + ADVICE);
                    }
                    found = Optional.of(what + ". Nothing is lost, because the file is stored twice; an open store"
                            + " repairs it when it reads the damage, or in its daily check");
                }
            }
        }
        return found;
    }

    /** Returns whether this is the name of an index file without which an image cannot be loaded: one of its layers. */
    public static boolean isLoadedWithImage(String name) {
        return isFileName(name) && IndexFile.isLayer(name);
    }

    /** Returns whether each block of a layer is intact in the file or in its copy. */
    public static boolean isLoadable(String name, Storage storage) throws IOException {
        long id = Objects.requireNonNull(IndexFile.idIn(name), name);
        try (var directory = new IndexDirectory(storage, () -> {})) {
            // Either of the two may have the wrong length. Only the true last block is marked as such.
            for (String instance : List.of(name, name + IndexFile.COPY_SUFFIX)) {
                int blocks = directory.blocksOf(instance);
                if (blocks > 0 && directory.isRepairable(IndexFile.layer(id, blocks, 0))) {
                    return true;
                }
            }
            return false;
        }
    }

    /** Returns whether this is the name of an index file. The name of a copy is not. */
    public static boolean isFileName(String name) {
        return IndexFile.idIn(name) != null;
    }

    /**
     * Verifies an index file that does not belong to an open index.
     *
     * @param name the name that the file had when it was written
     * @throws MalformedException if it is damaged or incomplete
     */
    public static void verify(String name, StorageFile file) throws IOException, MalformedException {
        Long id = IndexFile.idIn(name);
        long length = file.length();
        if (id == null || length == 0 || length % IndexFile.BLOCK_BYTES != 0) {
            throw new MalformedException("found " + name + " with " + length
                    + " bytes, expected an index file with whole blocks of " + IndexFile.BLOCK_BYTES);
        }
        int blocks = Math.toIntExact(length / IndexFile.BLOCK_BYTES);
        byte[] block = new byte[IndexFile.BLOCK_BYTES];
        for (int number = 0; number < blocks; number++) {
            if (file.read(ByteBuffer.wrap(block), (long) number * block.length) != block.length
                    || !IndexFile.isIntact(block, id, number, blocks)) {
                throw new MalformedException("block " + number + " of the index file " + name + " is damaged");
            }
        }
    }

    /** Waits for a step in progress, and closes the files. Reads of batches in files fail from then on. */
    @Override
    public void close() throws IOException {
        lock.lock();
        try (directory;
                IndexFileWriter _ = rebuilding) {
            closed = true;
            rebuilding = null;
            abandonMerge();
        } finally {
            lock.unlock();
        }
    }
}
