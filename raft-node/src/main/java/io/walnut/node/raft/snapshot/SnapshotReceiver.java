package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.io.DirectIo;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.AutoCloseableLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the files that a {@link SnapshotPush} sends, without any lock of Ratis. A file grows as {@code STAMP.part}, and is renamed
 * to {@code STAMP} when it is verified and durable. Both survive a restart, and serve any later snapshot that has the same file.
 *
 * <p>A request is its kind (u8), the id of the transfer, and the following. Numbers and texts are those of {@link DataInputStream}.
 *
 * <pre>
 *   OFFER   term, index, count u32, then each file: name, bytes, stamp    answer: for each file, the bytes that are here
 *   PART    number of the file u32, position, data
 *   FINISH                                                                links the files to where Ratis expects them
 * </pre>
 *
 * An answer begins with OK, or is FAILED or DAMAGED and a text. Requests may be repeated and come late. Thread-safe.
 */
public final class SnapshotReceiver {
    /** The name of the requests, with the version of their format. */
    public static final String REQUESTS = "snapshot-1";

    /** An empty file beside a snapshot that came this way. */
    static final String VERIFIED = "verified";

    static final byte OFFER = 1;
    static final byte PART = 2;
    static final byte FINISH = 3;
    static final byte OK = 0;
    static final byte FAILED = 1;
    static final byte DAMAGED = 2;
    static final Duration ABANDONED = Duration.ofMinutes(10);

    private static final Logger LOG = LoggerFactory.getLogger(SnapshotReceiver.class);
    private static final String UNFINISHED = ".part";

    private record Transfer(UUID id, long term, long index, List<SnapshotFile> files) {}

    private final Path directory;
    private final Path incoming;
    private final LongSupplier nanoClock;

    /** Parts share this lock; all else takes it alone. */
    private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();

    private volatile @Nullable Transfer transfer;
    private volatile long lastNanos;

    SnapshotReceiver(Path directory, Path incoming, LongSupplier nanoClock) {
        this.directory = directory;
        this.incoming = incoming;
        this.nanoClock = nanoClock;
        this.lastNanos = nanoClock.getAsLong();
    }

    /** Failures are answers, so that the sender can tell them from a node that does not know these requests. */
    public ByteString answer(ByteString request) {
        lastNanos = nanoClock.getAsLong();
        try (DataInputStream in = new DataInputStream(request.newInput())) {
            byte kind = in.readByte();
            UUID id = UUID.fromString(in.readUTF());
            try (var _ = AutoCloseableLock.acquire(kind == PART ? lock.readLock() : lock.writeLock())) {
                return switch (kind) {
                    case OFFER -> offer(id, in);
                    case PART ->
                        write(
                                current(id).files.get(in.readInt()),
                                in.readLong(),
                                request.substring(request.size() - in.available()));
                    case FINISH -> finish(current(id));
                    default -> throw new IOException("found a request of kind " + kind + ", expected 1 to 3");
                };
            }
        } catch (WalCorruptException e) {
            return reply(DAMAGED, String.valueOf(e.getMessage()));
        } catch (IOException | RuntimeException e) {
            return reply(FAILED, e.toString());
        }
    }

    private ByteString offer(UUID id, DataInputStream in) throws IOException {
        // Ratis has made this directory if the sender is the leader.
        if (!Files.isDirectory(target(id))) {
            throw new IOException("the transfer was not announced");
        }
        long term = in.readLong();
        long index = in.readLong();
        List<SnapshotFile> files = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            files.add(new SnapshotFile(in.readUTF(), in.readLong(), in.readUTF()));
        }
        Set<String> stamps = files.stream().map(SnapshotFile::stamp).collect(Collectors.toSet());
        try (Stream<Path> found = Files.list(Files.createDirectories(directory))) {
            for (Path path : found.toList()) {
                if (!stamps.contains(path.getFileName().toString().replace(UNFINISHED, ""))) {
                    DurableFiles.deleteTree(path);
                }
            }
        }
        ByteBuffer answer = ByteBuffer.allocate(1 + Long.BYTES * files.size()).put(OK);
        long here = 0;
        for (SnapshotFile file : files) {
            long bytes = bytesHere(file);
            answer.putLong(bytes);
            here += bytes;
        }
        Transfer before = transfer;
        transfer = new Transfer(id, term, index, files);
        if (before == null || before.index != index) {
            LOG.info(
                    "snapshot={}-{}: receiving files={} bytes={} resumedBytes={}",
                    term,
                    index,
                    files.size(),
                    files.stream().mapToLong(SnapshotFile::bytes).sum(),
                    here);
        }
        return ByteString.copyFrom(answer.flip());
    }

    /** Counts all bytes only for a verified file, so that the last part of any other is sent again. */
    private long bytesHere(SnapshotFile file) throws IOException {
        if (Files.exists(finished(file)) && Files.size(finished(file)) == file.bytes()) {
            return file.bytes();
        }
        Files.deleteIfExists(finished(file));
        long bytes = Files.exists(unfinished(file)) ? Math.min(Files.size(unfinished(file)), file.bytes() - 1) : 0;
        return bytes - bytes % SnapshotFile.PART_BYTES;
    }

    private ByteString write(SnapshotFile file, long position, ByteString data) throws IOException {
        long end = position + data.size();
        synchronized (file) {
            if (Files.exists(finished(file))) {
                return reply(OK, "");
            }
            try (FileChannel out =
                    FileChannel.open(unfinished(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                if (position > out.size() || end > file.bytes()) {
                    throw new IOException(file.name() + ": found bytes " + position + " to " + end + ", but "
                            + out.size() + " of " + file.bytes() + " are here");
                }
                for (ByteBuffer bytes = data.asReadOnlyByteBuffer(); bytes.hasRemaining(); ) {
                    out.write(bytes, end - bytes.remaining());
                }
                // Each part goes to the disk at once, because a larger sync would hold up others on the same disk.
                if (end == file.bytes() || !DirectIo.writeOut(unfinished(file))) {
                    sync(file, out);
                }
            }
            return end == file.bytes() ? complete(file) : reply(OK, "");
        }
    }

    private void sync(SnapshotFile file, FileChannel out) throws IOException {
        try {
            out.force(false);
        } catch (IOException e) {
            Files.delete(unfinished(file)); // another sync would succeed without having written the bytes
            throw e;
        }
    }

    private ByteString complete(SnapshotFile file) throws IOException {
        try {
            LsnRange _ = file.verify(unfinished(file));
        } catch (IOException e) {
            Files.delete(unfinished(file));
            return reply(
                    e instanceof WalCorruptException ? DAMAGED : FAILED,
                    "its copy of " + file.name() + " is not usable: " + e.getMessage());
        }
        DirectIo.forget(unfinished(file));
        Files.move(unfinished(file), finished(file), StandardCopyOption.ATOMIC_MOVE);
        return reply(OK, "");
    }

    private ByteString finish(Transfer done) throws IOException {
        Path target = target(done.id).resolve(done.term + "-" + done.index);
        if (!Files.exists(target)) {
            Path links = Files.createDirectory(directory.resolve(done.id.toString()));
            for (SnapshotFile file : done.files) {
                Path _ = DurableFiles.link(finished(file), links.resolve(file.name()));
            }
            SnapshotImage.readHeader(links.resolve(SnapshotImage.FILE_NAME)).requireCoveredIn(links);
            DurableFiles.syncDirectory(links);
            Files.move(links, target, StandardCopyOption.ATOMIC_MOVE);
        }
        return reply(OK, "");
    }

    /** Deletes the files once the member has applied what they hold, in whatever way, or no leader has sent any for long. */
    void dropUseless(long appliedIndex) throws IOException {
        if (!lock.writeLock().tryLock()) {
            return;
        }
        try {
            Transfer last = transfer;
            boolean reached = last != null && last.index <= appliedIndex;
            if (reached || nanoClock.getAsLong() - lastNanos > ABANDONED.toNanos()) {
                DurableFiles.deleteTree(directory);
            }
            if (last != null && reached) {
                DurableFiles.deleteTree(target(last.id));
                transfer = null;
            }
        } finally {
            lock.writeLock().unlock();
        }
    }

    private Transfer current(UUID id) throws IOException {
        Transfer current = transfer;
        if (current == null || !current.id.equals(id)) {
            throw new IOException("the transfer has ended");
        }
        return current;
    }

    private Path target(UUID id) {
        return incoming.resolve("snapshot-" + id);
    }

    private Path finished(SnapshotFile file) {
        return directory.resolve(file.stamp());
    }

    private Path unfinished(SnapshotFile file) {
        return directory.resolve(file.stamp() + UNFINISHED);
    }

    private static ByteString reply(byte result, String text) {
        return ByteString.copyFrom(new byte[] {result}).concat(ByteString.copyFromUtf8(text));
    }
}
