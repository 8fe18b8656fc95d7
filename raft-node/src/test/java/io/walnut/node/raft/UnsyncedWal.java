package io.walnut.node.raft;

import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.BackgroundWork;
import io.walnut.wal.Batch;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongPredicate;

/** A WAL in real files that are never synced, and the named logs of its commands. Counts the open files. */
public final class UnsyncedWal implements AutoCloseable {
    public final LogsState state = new LogsState();
    public final Damage damage = new Damage("test");
    public final AtomicInteger mostOpenFiles = new AtomicInteger();
    private final AtomicInteger openFiles = new AtomicInteger();
    private final Path directory;
    private final int segmentBytes;
    public Wal wal;

    public UnsyncedWal(Path directory, int segmentBytes) throws IOException {
        this.directory = directory.resolve("wal");
        this.segmentBytes = segmentBytes;
        this.wal = open();
    }

    private Wal open() throws IOException {
        return Wal.open(
                new UnsyncedStorage(),
                WalOptions.defaults()
                        .withSizes(segmentBytes, 8 << 10, 64 << 10)
                        .withSpareSegments(0)
                        .withBackgroundWork(BackgroundWork.INLINE));
    }

    public void reopen() throws IOException {
        wal.close();
        wal = open();
    }

    /** Writes and applies a command, and returns its LSN. */
    public long apply(Command command) throws IOException {
        long lsn = wal.append(Batch.of(1, command.encode()));
        ByteBuffer _ = state.apply(lsn, command.encode());
        return lsn;
    }

    /** Creates logs, which get the ids 1, 2 and so on. */
    public void create(String... logs) throws IOException {
        for (String log : logs) {
            apply(new Command.Create(0, log, LogSettings.KEEP_ALL));
        }
    }

    public long append(long logId, int bytes) throws IOException {
        return apply(new Command.Append(
                0, List.of(new Command.AppendItem(logId, 0, 0, 0, 1, 0, ByteBuffer.allocate(bytes)))));
    }

    public List<Part> parts() {
        return wal.sealedFiles().parts();
    }

    /** Writes a segment again, with gaps in place of the entries that are not kept. */
    public void rewrite(LsnRange segment, LongPredicate keep) throws IOException {
        long _ = wal.sealedFiles()
                .replace(
                        segment,
                        from -> {
                            for (long lsn = from; lsn < segment.to(); lsn++) {
                                if (keep.test(lsn)) {
                                    return wal.read(lsn);
                                }
                            }
                            return null;
                        },
                        null)
                .orElseThrow();
    }

    @Override
    public void close() throws IOException {
        wal.close();
    }

    private final class UnsyncedStorage extends ForwardingStorage {
        UnsyncedStorage() throws IOException {
            super(FileChannelStorage.at(directory, false));
        }

        @Override
        public void syncDirectory() {}

        /** Deletes the target first, because ext4 writes a file to the disk when it replaces another. */
        @Override
        public void rename(String from, String to) throws IOException {
            if (exists(to)) {
                delete(to);
            }
            super.rename(from, to);
        }

        @Override
        protected StorageFile wrap(String name, StorageFile file) {
            mostOpenFiles.accumulateAndGet(openFiles.incrementAndGet(), Math::max);
            AtomicBoolean closed = new AtomicBoolean();
            return new ForwardingFile(file) {
                @Override
                public void sync() {}

                @Override
                public void close() throws IOException {
                    if (!closed.getAndSet(true)) {
                        openFiles.decrementAndGet();
                    }
                    super.close();
                }
            };
        }
    }
}
