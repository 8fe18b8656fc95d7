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

    /** The key of a field that holds an entry: its number, and the wire type of a message. */
    private static final int ENTRY_KEY = AppendEntriesRequestProto.ENTRIES_FIELD_NUMBER << 3 | 2;

    Frame(long callId, MessageLite body) {
        this(callId, body, List.of());
    }

    static Frame ofText(long callId, String text) {
        return new Frame(callId, StringValue.of(text.substring(0, Math.min(text.length(), MAX_TEXT_CHARS))));
    }

    /** Sends this frame, and closes the connection if that fails. The socket takes each entry from where it is. */
    void sendTo(Channel channel) {
        try {
            ByteBuf rest = allButEntries(channel.alloc());
            try {
                write(channel, rest.readRetainedSlice(HEADER_BYTES + body.getSerializedSize()));
                for (Entry entry : entries) {
                    write(channel, rest.readRetainedSlice(prefixBytes(entry)));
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
            channel.flush();
        } catch (IOException | RuntimeException | Error e) { // an Error: a mapped file cannot be read, or no memory
            channel.pipeline().fireExceptionCaught(e);
        }
    }

    private static void write(Channel channel, ByteBuf bytes) {
        var _ = channel.write(bytes, channel.voidPromise());
    }

    /** Returns the header, the body, and the key and length of each entry. */
    private ByteBuf allButEntries(ByteBufAllocator allocator) throws IOException {
        int length = body.getSerializedSize();
        for (Entry entry : entries) {
            length += prefixBytes(entry);
        }
        ByteBuf frame = allocator.directBuffer(HEADER_BYTES + length);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(frame.nioBuffer(HEADER_BYTES, length));
            body.writeTo(out);
            for (Entry entry : entries) {
                out.writeUInt32NoTag(ENTRY_KEY);
                out.writeUInt32NoTag(entry.size());
            }
            out.flush();
            frame.writeInt(length + Entry.size(entries))
                    .writeInt(KINDS.indexOf(body.getParserForType()))
                    .writeLong(callId);
            frame.writeInt(bodyCrc(frame));
            frame.writeInt(crc(frame.nioBuffer(0, HEADER_CRC_AT)));
            return frame.writerIndex(HEADER_BYTES + length).retain();
        } finally {
            frame.release();
        }
    }

    private int bodyCrc(ByteBuf allButEntries) {
        CRC32C crc = new CRC32C();
        crc.update(allButEntries.nioBuffer(HEADER_BYTES, body.getSerializedSize()));
        int prefixAt = HEADER_BYTES + body.getSerializedSize();
        for (Entry entry : entries) {
            crc.update(allButEntries.nioBuffer(prefixAt, prefixBytes(entry)));
            crc.update(entry.bytes());
            prefixAt += prefixBytes(entry);
        }
        return (int) crc.getValue();
    }

    private static int prefixBytes(Entry entry) {
        return CodedOutputStream.computeUInt32SizeNoTag(ENTRY_KEY)
                + CodedOutputStream.computeUInt32SizeNoTag(entry.size());
    }

    static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
