package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.walnut.node.raft.entry.Entry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexReplyProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;

/**
 * One message between two members. Integers are big-endian.
 *
 * <pre>
 *   bytes   field
 *   4       length of the body
 *   4       kind of the body: its position in {@link #KINDS}
 *   8       call id; an answer has that of its request
 *   4       CRC32C of the body
 *   4       CRC32C of the 20 bytes before
 *   length  body, a Protobuf message
 * </pre>
 *
 * @param entries those of an {@code AppendEntriesRequestProto}. On the wire they are fields of the body
 */
record Frame(long callId, MessageLite body, List<Entry> entries) {
    static final int HEADER_BYTES = 24;
    static final int KIND_AT = 4;
    static final int CALL_AT = 8;
    static final int BODY_CRC_AT = 16;
    static final int HEADER_CRC_AT = 20;

    /** Part of the protocol: add only at the end. Text is a greeting, or the reason why a request was refused. */
    static final List<Parser<? extends MessageLite>> KINDS = List.of(
            StringValue.parser(),
            AppendEntriesRequestProto.parser(),
            AppendEntriesReplyProto.parser(),
            RequestVoteRequestProto.parser(),
            RequestVoteReplyProto.parser(),
            InstallSnapshotRequestProto.parser(),
            InstallSnapshotReplyProto.parser(),
            ReadIndexRequestProto.parser(),
            ReadIndexReplyProto.parser(),
            StartLeaderElectionRequestProto.parser(),
            StartLeaderElectionReplyProto.parser(),
            RaftClientRequestProto.parser(),
            BytesValue.parser());

    private static final int MAX_TEXT_CHARS = 1_000;

    /** Copying this many bytes of entries costs less than passing them to the socket separately. */
    private static final int MAX_COPIED_BYTES = 32 << 10;

    Frame(long callId, MessageLite body) {
        this(callId, body, List.of());
    }

    static Frame ofText(long callId, String text) {
        return new Frame(callId, StringValue.of(text.substring(0, Math.min(text.length(), MAX_TEXT_CHARS))));
    }

    /** Sends this frame, and closes the connection if that fails. */
    void sendTo(Channel channel) {
        try {
            boolean whole = Entry.size(entries) <= MAX_COPIED_BYTES;
            ByteBuf encoded = encode(channel.alloc(), whole);
            if (whole) {
                write(channel, encoded);
            } else {
                writeAroundEntries(channel, encoded);
            }
            channel.flush();
        } catch (IOException | RuntimeException | Error e) { // an Error: a mapped file cannot be read, or no memory
            channel.pipeline().fireExceptionCaught(e);
        }
    }

    /** Lets the socket take each entry from where it is. */
    private void writeAroundEntries(Channel channel, ByteBuf rest) {
        try {
            write(channel, rest.readRetainedSlice(HEADER_BYTES + body.getSerializedSize()));
            for (Entry entry : entries) {
                write(channel, rest.readRetainedSlice(entry.prefixBytes()));
                var _ = channel.write(Unpooled.wrappedBuffer(entry.retain().bytes()))
                        .addListener(written -> {
                            entry.close();
                            if (!written.isSuccess()) {
                                var _ = channel.close();
                            }
                        });
            }
        } finally {
            rest.release();
        }
    }

    private static void write(Channel channel, ByteBuf bytes) {
        var _ = channel.write(bytes, channel.voidPromise());
    }

    /** @param whole if false, the result has only the key and the length of each entry */
    private ByteBuf encode(ByteBufAllocator allocator, boolean whole) throws IOException {
        int length = body.getSerializedSize();
        for (Entry entry : entries) {
            length += entry.prefixBytes() + entry.size();
        }
        int size = HEADER_BYTES + length - (whole ? 0 : Entry.size(entries));
        ByteBuf frame = allocator.directBuffer(size);
        try {
            ByteBuffer bytes = frame.nioBuffer(0, size).position(HEADER_BYTES);
            CodedOutputStream out = CodedOutputStream.newInstance(bytes);
            body.writeTo(out);
            out.flush();
            CRC32C crc = new CRC32C();
            int checked = HEADER_BYTES;
            for (Entry entry : entries) {
                entry.putPrefix(bytes, AppendEntriesRequestProto.ENTRIES_FIELD_NUMBER);
                if (whole) {
                    bytes.put(entry.bytes());
                } else {
                    crc.update(bytes.slice(checked, bytes.position() - checked));
                    crc.update(entry.bytes());
                    checked = bytes.position();
                }
            }
            crc.update(bytes.position(checked));
            bytes.clear()
                    .putInt(length)
                    .putInt(KINDS.indexOf(body.getParserForType()))
                    .putLong(callId)
                    .putInt((int) crc.getValue());
            return frame.setInt(HEADER_CRC_AT, crc(bytes.flip()))
                    .writerIndex(size)
                    .retain();
        } finally {
            frame.release();
        }
    }

    static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
