package io.walnut.node.raft.snapshot;

import com.google.common.io.ByteArrayDataOutput;
import com.google.common.io.ByteStreams;
import io.walnut.wal.io.DirectIo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a follower's {@link SnapshotReceiver} what it lacks of a snapshot, several files at a time. For one attempt. */
public final class SnapshotPush {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotPush.class);
    private static final int OFFERS = 3;
    /** The number of the image among the files. */
    private static final int IMAGE = 0;
    /** Each has one part in flight. Fewer leave the disks idle, and more lengthen the queue in which appends wait. */
    private static final int FILES_AT_ONCE = 4;

    /** Keeps a leader from sending a damaged file without a pause until it is repaired. */
    private static final Duration AFTER_DAMAGE = Duration.ofSeconds(1);

    /** The way to the follower. */
    @FunctionalInterface
    public interface Link {
        /**
         * Sends a request and waits for its answer.
         *
         * @throws ExecutionException if the follower refuses the request or does not answer it
         * @throws IOException if the transfer must end
         */
        ByteString call(ByteString request) throws IOException, ExecutionException, InterruptedException;
    }

    private final SnapshotSend source;
    private final Link link;
    private final Consumer<Path> suspect;

    /** @param suspect is given each file in which the follower has found damage */
    public SnapshotPush(SnapshotSend source, Link link, Consumer<Path> suspect) {
        this.source = source;
        this.link = link;
        this.suspect = suspect;
    }

    /** Returns true when the follower has all files, verified and durable, and false if it is too old to take them this way. */
    public boolean run() throws IOException, InterruptedException {
        List<SnapshotFile> files = new ArrayList<>();
        for (Path file : source.links()) {
            files.add(SnapshotFile.of(file));
        }
        ByteBuffer there = offer(files);
        if (there == null) {
            return false;
        }
        var _ = Parallel.map(IntStream.range(0, files.size()).boxed().toList(), FILES_AT_ONCE, file -> {
            send(file, there.getLong(file * Long.BYTES), files.get(file).bytes());
            return file;
        });
        check(call(request(SnapshotReceiver.FINISH), ByteString.EMPTY), IMAGE);
        return true;
    }

    private @Nullable ByteBuffer offer(List<SnapshotFile> files) throws IOException, InterruptedException {
        ByteArrayDataOutput offer = request(SnapshotReceiver.OFFER);
        offer.writeLong(source.snapshot.getTerm());
        offer.writeLong(source.snapshot.getIndex());
        offer.writeInt(files.size());
        for (SnapshotFile file : files) {
            offer.writeUTF(file.name());
            offer.writeLong(file.bytes());
            offer.writeUTF(file.stamp());
        }
        // An older node refuses the connection. A single failure may as well be the network's.
        for (int i = 0; i < OFFERS; i++) {
            try {
                ByteString answer = link.call(ByteString.copyFrom(offer.toByteArray()));
                check(answer, IMAGE);
                return answer.substring(1).asReadOnlyByteBuffer().slice();
            } catch (ExecutionException e) {
                LOG.debug("the offer of a snapshot was not answered", e);
            }
        }
        return null;
    }

    private void send(int file, long from, long end) throws IOException, InterruptedException {
        if (from == end && end > 0) {
            return;
        }
        ByteBuffer buffer = DirectIo.buffer(SnapshotFile.PART_BYTES);
        long position = from;
        do {
            ByteArrayDataOutput part = request(SnapshotReceiver.PART);
            part.writeInt(file);
            part.writeLong(position);
            ByteString data = source.read(file, position, buffer);
            check(call(part, data), file);
            position += buffer.capacity();
        } while (position < end);
    }

    private ByteArrayDataOutput request(byte kind) {
        ByteArrayDataOutput request = ByteStreams.newDataOutput();
        request.writeByte(kind);
        request.writeUTF(source.requestId);
        return request;
    }

    private ByteString call(ByteArrayDataOutput head, ByteString data) throws IOException, InterruptedException {
        try {
            return link.call(ByteString.copyFrom(head.toByteArray()).concat(data));
        } catch (ExecutionException e) {
            throw new IOException("the follower did not answer", e.getCause());
        }
    }

    private void check(ByteString answer, int file) throws IOException, InterruptedException {
        if (answer.byteAt(0) == SnapshotReceiver.DAMAGED) {
            suspect.accept(source.snapshot.getFiles().get(file).getPath());
            Thread.sleep(AFTER_DAMAGE);
        }
        if (answer.byteAt(0) != SnapshotReceiver.OK) {
            throw new IOException("the follower did not take the snapshot: "
                    + answer.substring(1).toStringUtf8());
        }
    }
}
