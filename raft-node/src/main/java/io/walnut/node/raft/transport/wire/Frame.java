package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.Channel;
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
 */
record Frame(long callId, MessageLite body) {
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

    static Frame ofText(long callId, String text) {
        return new Frame(callId, StringValue.of(text.substring(0, Math.min(text.length(), MAX_TEXT_CHARS))));
    }

    /** Sends this frame, and closes the connection if that fails. */
    void sendTo(Channel channel) {
        try {
            var _ = channel.writeAndFlush(encode(channel.alloc()), channel.voidPromise());
        } catch (IOException | RuntimeException | Error e) { // an Error: a mapped file cannot be read, or no memory
            channel.pipeline().fireExceptionCaught(e);
        }
    }

    /** Encodes straight into the buffer that the socket is given. */
    ByteBuf encode(ByteBufAllocator allocator) throws IOException {
        int length = body.getSerializedSize();
        ByteBuf frame = allocator.directBuffer(HEADER_BYTES + length);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(frame.nioBuffer(HEADER_BYTES, length));
            body.writeTo(out);
            out.flush();
            frame.writeInt(length)
                    .writeInt(KINDS.indexOf(body.getParserForType()))
                    .writeLong(callId);
            frame.writeInt(crc(frame.nioBuffer(HEADER_BYTES, length)));
            frame.writeInt(crc(frame.nioBuffer(0, HEADER_CRC_AT)));
            return frame.writerIndex(HEADER_BYTES + length).retain();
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
