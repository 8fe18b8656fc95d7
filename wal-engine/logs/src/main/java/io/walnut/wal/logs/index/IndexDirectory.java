package io.walnut.wal.logs.index;

import static io.walnut.wal.logs.index.IndexFile.BLOCK_BYTES;
import static io.walnut.wal.logs.index.IndexFile.COPY_SUFFIX;

import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.logs.check.Threshold;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores index files. Each is stored twice, as {@code NAME} and {@code NAME.copy}, and a block that is damaged in the first is read
 * from the second. Files are opened on demand. Any thread may read, and may create a file; one at a time may make other changes.
 */
public final class IndexDirectory implements Closeable {
    /** Descriptors that are kept open. A read in progress may add one. */
    public static final int MAX_OPEN = 64;

    private static final Logger LOG = LoggerFactory.getLogger(IndexDirectory.class);
    private static final String TEMPORARY_SUFFIX = ".tmp";
    private static final int BUFFER_BYTES = 64 * BLOCK_BYTES;

    /** A larger sync would hold up those of the WAL on the same disk. */
    private static final int SYNC_BYTES = 16 * BUFFER_BYTES;

    private final Storage storage;
    private final Runnable onDamage;

    /** The least recently used one is the first. Guarded by itself, as are the handles and {@link #closed}. */
    private final SequencedMap<String, Handle> open = new LinkedHashMap<>();

    private boolean closed;

    /** The files of which one of the two instances is missing or wrong. */
    public final Set<IndexFile> damaged = ConcurrentHashMap.newKeySet();

    private static final class Handle {
        final StorageFile file;
        int users = 1; // the map counts as one

        Handle(StorageFile file) {
            this.file = file;
        }
    }

    public IndexDirectory(Storage storage, Runnable onDamage) {
        this.storage = storage;
        this.onDamage = onDamage;
    }

    // ---- reading

    /**
     * Reads a block and verifies it.
     *
     * @throws UncheckedIOException if neither the file nor its copy has it
     */
    public void read(IndexFile file, int number, byte[] block) {
        String problem = tryRead(file.name, file, number, block);
        if (problem == null) {
            return;
        }
        found(file, file.name, problem);
        String second = tryRead(file.name + COPY_SUFFIX, file, number, block);
        if (second != null) {
            throw new UncheckedIOException(new IOException("cannot read the index file " + file.name + " in "
                    + storage.describe() + " (" + problem + "), nor its copy (" + second
                    + "); see 'Damage in an index file' in docs/operate/storage.md"));
        }
    }

    /** Returns what is wrong, or null. */
    private @Nullable String tryRead(String name, IndexFile file, int number, byte[] block) {
        try {
            Handle handle = acquire(name);
            try {
                return handle.file.read(ByteBuffer.wrap(block), (long) number * BLOCK_BYTES) == BLOCK_BYTES
                                && IndexFile.isIntact(block, file.id, number, file.blocks)
                        ? null
                        : "block " + number + " is damaged or missing";
            } finally {
                release(handle);
            }
        } catch (IOException e) {
            return e.toString();
        }
    }

    private void found(IndexFile file, String name, String problem) {
        if (damaged.add(file)) {
            LOG.warn("the index file {} in {} needs a repair: {}", name, storage.describe(), problem);
            onDamage.run();
        }
    }

    /** Checks all blocks of a file and of its copy. Returns whether they are intact; if not, the file counts as damaged. */
    public boolean verify(IndexFile file, IntConsumer pace) {
        for (String name : List.of(file.name, file.name + COPY_SUFFIX)) {
            forget(name); // a descriptor would still read a file that has been deleted or replaced
            String problem = check(name, file, pace);
            if (problem != null) {
                found(file, name, problem);
                return false;
            }
        }
        return true;
    }

    /** Reads a file or its copy, and returns what is wrong with it, or null. */
    public @Nullable String check(String name, IndexFile file, IntConsumer pace) {
        byte[] block = new byte[BLOCK_BYTES];
        String problem = lengthProblem(name, file);
        for (int number = 0; problem == null && number < file.blocks; number++) {
            problem = tryRead(name, file, number, block);
            pace.accept(BLOCK_BYTES);
        }
        return problem;
    }

    /** Returns whether each block is intact in the file or in its copy. */
    public boolean isRepairable(IndexFile file) {
        byte[] block = new byte[BLOCK_BYTES];
        return IntStream.range(0, file.blocks)
                .allMatch(number -> tryRead(file.name, file, number, block) == null
                        || tryRead(file.name + COPY_SUFFIX, file, number, block) == null);
    }

    /** Returns the number of whole blocks in a file, or 0 if it does not exist. */
    public int blocksOf(String name) throws IOException {
        if (!storage.exists(name)) {
            return 0;
        }
        try (StorageFile opened = storage.open(name, false)) {
            return (int) Math.min(Integer.MAX_VALUE, opened.length() / BLOCK_BYTES);
        }
    }

    private @Nullable String lengthProblem(String name, IndexFile file) {
        try (StorageFile opened = storage.open(name, false)) {
            return opened.length() == file.bytes()
                    ? null
                    : "found " + opened.length() + " bytes, expected " + file.bytes();
        } catch (IOException e) {
            return e.toString();
        }
    }

    private Handle acquire(String name) throws IOException {
        synchronized (open) {
            if (closed) {
                throw new UncheckedIOException(new IOException("the index in " + storage.describe() + " is closed"));
            }
            Handle known = open.get(name);
            if (known != null) {
                open.putLast(name, known);
                known.users++;
                return known;
            }
        }
        Handle handle = new Handle(storage.open(name, false));
        Handle evicted = null;
        synchronized (open) {
            if (!closed && open.putIfAbsent(name, handle) == null) {
                handle.users++;
                evicted = open.size() > Threshold.OPEN_INDEX_FILES.or(MAX_OPEN)
                        ? open.pollFirstEntry().getValue()
                        : null;
            }
        }
        release(evicted);
        return handle;
    }

    private void release(@Nullable Handle handle) {
        synchronized (open) {
            if (handle == null || --handle.users > 0) {
                return;
            }
        }
        try {
            handle.file.close();
        } catch (IOException e) {
            LOG.debug("cannot close an index file", e); // it was only read
        }
    }

    private void forget(String name) {
        Handle handle;
        synchronized (open) {
            handle = open.remove(name);
        }
        release(handle);
    }

    // ---- changing

    /** Files that are being written, all with the same blocks. Closing deletes them unless they were finished. */
    public final class Output implements Closeable {
        private final List<String> names;
        private final List<StorageFile> files = new ArrayList<>();
        private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
        private long position;
        private boolean finished;

        private Output(List<String> names) {
            this.names = names;
        }

        public void write(byte[] block) throws IOException {
            if (!buffer.put(block).hasRemaining()) {
                drain((position + BUFFER_BYTES) % SYNC_BYTES == 0);
            }
        }

        private void drain(boolean sync) throws IOException {
            buffer.flip();
            for (StorageFile file : files) {
                file.write(buffer.duplicate(), position);
                if (sync) {
                    file.sync();
                }
            }
            position += buffer.remaining();
            buffer.clear();
        }

        public void finish() throws IOException {
            drain(true);
            storage.syncDirectory();
            finished = true;
        }

        @Override
        public void close() throws IOException {
            while (!files.isEmpty()) {
                files.removeLast().close();
            }
            if (!finished) {
                for (String name : names) {
                    delete(name);
                }
            }
        }
    }

    public Output create(List<String> names) throws IOException {
        Output output = new Output(names);
        try {
            for (String name : names) {
                delete(name);
                output.files.add(storage.create(name));
            }
            return output;
        } catch (IOException | RuntimeException e) {
            try (output) {
                throw e;
            }
        }
    }

    /**
     * Writes a file and its copy anew from the good blocks of both. They are replaced, not overwritten, because snapshots may link
     * to them.
     *
     * @throws UncheckedIOException if a block is damaged in both
     */
    public void repair(IndexFile file) throws IOException {
        rewrite(file, List.of(file.name, file.name + COPY_SUFFIX));
        damaged.remove(file);
        LOG.info("repaired the index file {} in {}", file.name, storage.describe());
    }

    public boolean hasCopy(IndexFile file) throws IOException {
        return storage.exists(file.name + COPY_SUFFIX);
    }

    /** Writes the copy of a file that has come from a snapshot. */
    public void copy(IndexFile file) throws IOException {
        rewrite(file, List.of(file.name + COPY_SUFFIX));
    }

    /** Writes the blocks of a file to temporary files, and renames those to {@code names}. */
    private void rewrite(IndexFile file, List<String> names) throws IOException {
        byte[] block = new byte[BLOCK_BYTES];
        try (Output output =
                create(names.stream().map(name -> name + TEMPORARY_SUFFIX).toList())) {
            for (int number = 0; number < file.blocks; number++) {
                read(file, number, block);
                output.write(block);
            }
            output.finish();
        }
        for (String name : names) {
            storage.rename(name + TEMPORARY_SUFFIX, name);
            forget(name);
        }
        storage.syncDirectory();
    }

    /** Links a file in from another directory unless it is here. If it is in neither, or has the wrong length, it is damaged. */
    public void adopt(IndexFile file, @Nullable Path from) throws IOException {
        if (from != null && !storage.exists(file.name)) {
            try {
                storage.linkIn(from.resolve(file.name), file.name);
            } catch (IOException e) {
                LOG.warn("cannot take the index file {} from {}: {}", file.name, from, e.toString());
            }
        }
        String problem = lengthProblem(file.name, file);
        if (problem != null) {
            found(file, file.name, problem);
        }
    }

    public void linkOut(IndexFile file, Path directory) throws IOException {
        try {
            storage.linkOut(file.name, directory.resolve(file.name));
        } catch (IOException e) {
            if (!storage.exists(file.name)) {
                found(file, file.name, "it is missing");
            }
            throw e;
        }
    }

    /** Deletes all index files, their copies and their temporary files, except the files and copies that are in use. */
    public void deleteAllBut(Predicate<String> inUse) throws IOException {
        for (String found : storage.list()) {
            String name = IndexFile.nameIn(found);
            if (name != null && (!inUse.test(name) || found.endsWith(TEMPORARY_SUFFIX))) {
                delete(found);
            }
        }
    }

    private void delete(String name) throws IOException {
        forget(name);
        if (storage.exists(name)) {
            storage.delete(name);
        }
    }

    /** Closes the descriptors, but not the storage. */
    @Override
    public void close() {
        List<Handle> all;
        synchronized (open) {
            closed = true;
            all = List.copyOf(open.values());
            open.clear();
        }
        all.forEach(this::release);
    }
}
