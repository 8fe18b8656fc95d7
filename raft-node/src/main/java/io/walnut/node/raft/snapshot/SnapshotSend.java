package io.walnut.node.raft.snapshot;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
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
 * Creates the messages that send a snapshot to a follower, without copying the files into the heap.
 *
 * <p>All files are mapped at the beginning, so that they can be deleted when a newer snapshot replaces this one.
 *
 * <p>The chunks have the format that {@code org.apache.ratis.server.storage.SnapshotManager} expects.
 */
public final class SnapshotSend implements Iterable<InstallSnapshotRequestProto> {
    private record Mapped(String name, ByteBuffer bytes) {}

    private final SnapshotInfo snapshot;
    private final String requestId;
    private final int chunkBytes;
    private final Function<SnapshotChunkProto, InstallSnapshotRequestProto> envelope;
    private final List<Mapped> files = new ArrayList<>();
    private long totalBytes;

    /**
     * Maps the files of a snapshot.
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
        for (FileInfo file : snapshot.getFiles()) {
            Path name = Path.of(RaftStorageDirectory.STATE_MACHINE_DIR_NAME)
                    .resolve(directory.toAbsolutePath().relativize(file.getPath()));
            try (FileChannel channel = FileChannel.open(file.getPath(), StandardOpenOption.READ)) {
                files.add(new Mapped(name.toString(), channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size())));
                totalBytes += channel.size();
            }
        }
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
            Mapped from = files.get(file);
            int length = Math.min(chunkBytes, from.bytes.limit() - position);
            ByteBuffer data = from.bytes.slice(position, length);
            md5.update(data.duplicate());
            boolean lastOfFile = position + length == from.bytes.limit();
            FileChunkProto chunk = FileChunkProto.newBuilder()
                    .setFilename(from.name)
                    .setOffset(position)
                    .setChunkIndex(chunkOfFile)
                    .setDone(lastOfFile)
                    .setData(UnsafeByteOperations.unsafeWrap(data))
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
            return envelope.apply(SnapshotChunkProto.newBuilder()
                    .setRequestId(requestId)
                    .setRequestIndex(request++)
                    .setTermIndex(snapshot.getTermIndex().toProto())
                    .addFileChunks(chunk)
                    .setTotalSize(totalBytes)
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
