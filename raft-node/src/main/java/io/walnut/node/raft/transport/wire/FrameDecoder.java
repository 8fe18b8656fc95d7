package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * Turns the bytes of a connection into verified frames. A body is copied once, into an array to which the commands of its entries
 * then refer. After the first error, nothing more is decoded.
 */
final class FrameDecoder extends SimpleChannelInboundHandler<ByteBuf> {
    /** The limit for the first frame. */
    static final int MAX_GREETING_BYTES = 4 << 10;
    /** The largest entry that can be configured, and what surrounds it. */
    static final int MAX_BODY_BYTES = 66 << 20;

    private static final byte TLS_HANDSHAKE = 0x16;
    private static final byte TLS_MAJOR_VERSION = 3;
    private static final byte[] HTTP_2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    private final byte[] header = new byte[Frame.HEADER_BYTES];
    private final ByteBuffer fields = ByteBuffer.wrap(header);
    private byte @Nullable [] body;
    /** How many bytes of the header have arrived, or of the body if there is one. */
    private int filled;

    private boolean first = true;
    private boolean failed;

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
        try {
            while (!failed && context.channel().isOpen() && fill(body == null ? header : body, bytes)) {
                byte[] complete = body;
                if (complete == null) {
                    body = new byte[bodyLength()];
                } else {
                    body = null;
                    first = false;
                    context.fireChannelRead(decode(complete));
                }
            }
        } catch (IOException e) {
            failed = true;
            throw e;
        }
    }

    /** Returns whether the target is full. */
    private boolean fill(byte[] target, ByteBuf bytes) {
        int count = Math.min(target.length - filled, bytes.readableBytes());
        bytes.readBytes(target, filled, count);
        filled += count;
        if (filled < target.length) {
            return false;
        }
        filled = 0;
        return true;
    }

    private int bodyLength() throws ProtocolException {
        if (first && header[0] == TLS_HANDSHAKE && header[1] == TLS_MAJOR_VERSION) {
            throw new ProtocolException("found TLS, expected plaintext; set tls.dir on all nodes or on none");
        }
        int crc = Frame.crc(fields.slice(0, Frame.HEADER_CRC_AT));
        if (first && crc != fields.getInt(Frame.HEADER_CRC_AT)) {
            throw new ProtocolException("found " + (Arrays.equals(header, HTTP_2) ? "gRPC" : "another protocol")
                    + ", expected the greeting of a Walnut node. Clients must use the client port, and cluster.peers must name the peer port as peer-address;"
                    + " nodes of the first release must be upgraded together with all others");
        }
        verify(fields.getInt(Frame.HEADER_CRC_AT), crc);
        int length = fields.getInt(0);
        int limit = first ? MAX_GREETING_BYTES : MAX_BODY_BYTES;
        if (length < 0 || length > limit) {
            throw new ProtocolException(
                    "found a message of " + Integer.toUnsignedString(length) + " bytes, expected at most " + limit);
        }
        return length;
    }

    private Frame decode(byte[] bytes) throws IOException {
        verify(fields.getInt(Frame.BODY_CRC_AT), Frame.crc(ByteBuffer.wrap(bytes)));
        int kind = fields.getInt(Frame.KIND_AT);
        if (kind < 0 || kind >= Frame.KINDS.size()) {
            throw new ProtocolException(
                    "found a message of kind " + kind + ", expected 0 to " + (Frame.KINDS.size() - 1));
        }
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
        in.enableAliasing(true);
        return new Frame(fields.getLong(Frame.CALL_AT), Frame.KINDS.get(kind).parseFrom(in));
    }

    private static void verify(int expected, int found) throws ProtocolException {
        if (expected != found) {
            throw new ProtocolException(
                    "a message was altered on its way: its checksum is wrong. If this recurs, check the network");
        }
    }
}
