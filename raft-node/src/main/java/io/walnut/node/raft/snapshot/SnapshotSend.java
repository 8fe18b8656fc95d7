package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.io.DirectIo;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.function.Function;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * Creates the messages with which Ratis installs a snapshot. Usually there are two, {@link #announcement} and {@link #completion},
 * and a {@link SnapshotPush} sends the files in between. An older follower gets the files in the messages of {@link #iterator}.
 *
 * <p>The files are read through hard links in {@code sending/REQUEST}, which exist until {@link #close}. A newer snapshot can
 * therefore replace this one during the transfer. A file is open only while a part of it is being read.
 *
 * <p>The chunks have the format that {@code org.apache.ratis.server.storage.SnapshotManager} expects.
 */
public final class SnapshotSend implements Iterable<InstallSnapshotRequestProto>, Closeable {
    /** The directory for the links of all transfers, beside that of the snapshots. */
    static final String LINKS = "sending";

    private record Linked(String name, Path link, long bytes) {}

    final SnapshotInfo snapshot;
    final String requestId;
    private final int chunkBytes;
    private final Function<SnapshotChunkProto, InstallSnapshotRequestProto> envelope;
    private final Path links;
    private final DirectIo pastCache;
    private final List<Linked> files = new ArrayList<>();
    private long totalBytes;

    /**
     * Links the files of a snapshot.
     *
     * @param directory the directory with all snapshots; file names in the messages are relative to it
     * @param envelope wraps a chunk into a request, see {@link #envelope}
     */
    public SnapshotSend(
            SnapshotInfo snapshot,
            Path directory,
            String requestId,
            int chunkBytes,
            Function<SnapshotChunkProto, InstallSnapshotRequestProto> envelope)
            throws IOException {
        this.snapshot = snapshot;
        this.requestId = requestId;
        this.chunkBytes = chunkBytes;
        this.envelope = envelope;
        this.pastCache = new DirectIo(directory);
        this.links = directory.resolveSibling(LINKS).resolve(requestId);
        try {
            for (FileInfo file : snapshot.getFiles()) {
                add(file.getPath(), directory.toAbsolutePath().relativize(file.getPath()));
            }
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private void add(Path file, Path relative) throws IOException {
        Path link = links.resolve(relative);
        Path parent = Objects.requireNonNull(link.getParent());
        if (!Files.isDirectory(parent)) {
            Files.createDirectories(parent);
        }
        long bytes = Files.size(DurableFiles.link(file, link));
        Path name = Path.of(RaftStorageDirectory.STATE_MACHINE_DIR_NAME).resolve(relative);
        files.add(new Linked(name.toString(), link, bytes));
        totalBytes += bytes;
    }

    /** Returns the links to the files, in the snapshot's order. Each has the name of its file. */
    List<Path> links() {
        return files.stream().map(Linked::link).toList();
    }

    /** Has the follower check the leader's term, and say whether it needs the snapshot. */
    public InstallSnapshotRequestProto announcement() {
        return envelope.apply(message().build());
    }

    /**
     * Has the follower install the files that it has received. Ratis would also install an empty directory, as it finds one after a
     * restart. So this appends no bytes to the image, which fails if that is missing. Ratis needs a new file before that.
     */
    public InstallSnapshotRequestProto completion() {
        String root = RaftStorageDirectory.STATE_MACHINE_DIR_NAME + "/";
        return envelope.apply(message()
                .addFileChunks(FileChunkProto.newBuilder().setFilename(root + SnapshotReceiver.VERIFIED))
                .addFileChunks(FileChunkProto.newBuilder()
                        .setFilename(
                                root + snapshot.getTerm() + "-" + snapshot.getIndex() + "/" + SnapshotImage.FILE_NAME)
                        .setOffset(files.getFirst().bytes))
                .setDone(true)
                .build());
    }

    private SnapshotChunkProto.Builder message() {
        return SnapshotChunkProto.newBuilder()
                .setRequestId(requestId)
                .setTermIndex(snapshot.getTermIndex().toProto())
                .setTotalSize(totalBytes);
    }

    /** Returns a view of {@code buffer}, filled from a file. Its size and the position must be aligned. Thread-safe. */
    ByteString read(int file, long position, ByteBuffer buffer) throws IOException {
        try (FileChannel channel = pastCache.open(files.get(file).link)) {
            return UnsafeByteOperations.unsafeWrap(SnapshotFile.read(channel, position, buffer));
        }
    }

    @Override
    public void close() throws IOException {
        DurableFiles.deleteTree(links);
    }

    /** Returns a function that wraps a chunk into a request from {@code leader} to {@code follower}, as Ratis does. */
    public static Function<SnapshotChunkProto, InstallSnapshotRequestProto> envelope(
            RaftServer.Division leader, long term, RaftPeerId follower) {
        return chunk -> {
            RaftConfiguration configuration = leader.getRaftConf();
            return InstallSnapshotRequestProto.newBuilder()
                    .setServerRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(leader.getMemberId(), follower))
                    .setLeaderTerm(term)
                    .setLastRaftConfigurationLogEntryProto(
                            LogProtoUtils.toLogEntryProto(configuration, null, configuration.getLogEntryIndex()))
                    .setSnapshotChunk(chunk)
                    .build();
        };
    }

    @Override
    public Iterator<InstallSnapshotRequestProto> iterator() {
        return new Chunks();
    }

    private final class Chunks implements Iterator<InstallSnapshotRequestProto> {
        private final MessageDigest md5 = md5();
        private int request;
        private int file;
        private int chunkOfFile;
        private int position;

        @Override
        public boolean hasNext() {
            return file < files.size();
        }

        @Override
        public InstallSnapshotRequestProto next() {
            if (!hasNext()) {
                throw new NoSuchElementException("there are only " + request + " chunks");
            }
            Linked from = files.get(file);
            int length = (int) Math.min(chunkBytes, from.bytes - position);
            ByteString data;
            try {
                int before = position % DirectIo.ALIGNMENT;
                int aligned = Math.ceilDiv(before + length, DirectIo.ALIGNMENT) * DirectIo.ALIGNMENT;
                data = read(file, position - before, ByteBuffer.allocate(aligned))
                        .substring(before, before + length);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            md5.update(data.asReadOnlyByteBuffer());
            boolean lastOfFile = position + length == from.bytes;
            FileChunkProto chunk = FileChunkProto.newBuilder()
                    .setFilename(from.name)
                    .setOffset(position)
                    .setChunkIndex(chunkOfFile)
                    .setDone(lastOfFile)
                    .setData(data)
                    .setFileDigest(lastOfFile ? ByteString.copyFrom(md5.digest()) : ByteString.EMPTY)
                    .build();
            if (lastOfFile) {
                file++;
                chunkOfFile = 0;
                position = 0;
            } else {
                chunkOfFile++;
                position += length;
            }
            return envelope.apply(message()
                    .setRequestIndex(request++)
                    .addFileChunks(chunk)
                    .setDone(!hasNext())
                    .build());
        }

        private static MessageDigest md5() {
            try {
                return MessageDigest.getInstance("MD5");
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("this JDK lacks MD5, which every JDK must have", e);
            }
        }
    }
}
