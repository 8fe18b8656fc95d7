package io.walnut.wal.internal.uring;

import io.walnut.wal.io.Backend;
import io.walnut.wal.io.BackendInUse;
import io.walnut.wal.io.DurableWrites;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A directory of the file system whose queued durable writes bypass the page cache through io_uring. All other calls go
 * through {@link FileChannelStorage}, and so do queued writes if no ring can be created.
 */
final class UringStorage extends ForwardingStorage {
    private static final Logger LOG = LoggerFactory.getLogger(UringStorage.class);

    private final FileChannelStorage files;
    private final Path directory;
    private final SystemCalls calls;
    private final String reason;

    /**
     * Creates a storage.
     *
     * @param files the same directory; its durable writes bypass the page cache too
     */
    UringStorage(FileChannelStorage files, Path directory, SystemCalls calls, String reason) {
        super(files);
        this.files = files;
        this.directory = directory;
        this.calls = calls;
        this.reason = reason;
    }

    @Override
    protected StorageFile wrap(String name, StorageFile file) {
        return new UringFile(file, directory.resolve(name), calls);
    }

    @Override
    public DurableWrites durableWrites(int depth) throws IOException {
        DurableWrites sequential = files.durableWrites(depth);
        try {
            return new UringWrites(calls, sequential, depth);
        } catch (IOException e) {
            LOG.warn(
                    "cannot create an io_uring with {} entries for {}; using the portable backend: {}",
                    depth,
                    directory,
                    e.getMessage());
            return sequential;
        }
    }

    @Override
    public BackendInUse backend() {
        return new BackendInUse(Backend.IO_URING, reason);
    }
}
