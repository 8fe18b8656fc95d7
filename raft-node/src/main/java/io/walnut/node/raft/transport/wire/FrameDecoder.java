package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.DefaultMaxMessagesRecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.RecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.entry.ProtoFieldScanner;
import io.walnut.node.raft.entry.RefCount;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.jspecify.annotations.Nullable;

/**
 * Turns the bytes of a connection into verified frames. Each body has a buffer of its own, to which its entries refer. They are valid
 * until the next handler returns. After the first error, nothing more is decoded.
 */
final class FrameDecoder extends SimpleChannelInboundHandler<ByteBuf> {
    /** The limit for the first frame. */
    static final int MAX_GREETING_BYTES = 4 << 10;
    /** The largest entry that can be configured, and what surrounds it. */
    static final int MAX_BODY_BYTES = 66 << 20;

    /** The smallest read from the socket. A small frame arrives in one read, and at most this much of a large frame is copied. */
    private static final int SMALLEST_READ_BYTES = 8 << 10;

    private static final int LARGEST_READ_BYTES = 256 << 10;
    private static final int READS_IN_A_ROW = 32;

    private static final byte TLS_HANDSHAKE = 0x16;
    private static final byte TLS_MAJOR_VERSION = 3;
    private static final byte[] HTTP_2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    private final byte[] header = new byte[Frame.HEADER_BYTES];
    private final ByteBuffer fields = ByteBuffer.wrap(header);
    /** How many bytes of the header have arrived. */
    private int filled;
    /** Has space for the next header, too, which saves a read. */
    private @Nullable ByteBuf body;

    private int length;
    private boolean first = true;
    private boolean failed;
    /** Whether the socket reads straight into {@link #body}. With TLS it cannot. */
    private boolean direct;

    /** Returns the allocator from which the socket must take its buffers. */
    RecvByteBufAllocator buffers() {
        return new DefaultMaxMessagesRecvByteBufAllocator(READS_IN_A_ROW) {
            @Override
            public ExtendedHandle newHandle() {
                return new MaxMessageHandle() {
                    @Override
                    public ByteBuf allocate(ByteBufAllocator allocator) {
                        return direct && body != null ? body.retain() : allocator.ioBuffer(guess());
                    }

                    @Override
                    public int guess() {
                        return Math.clamp(
                                body == null ? 0 : body.writableBytes(), SMALLEST_READ_BYTES, LARGEST_READ_BYTES);
                    }
                };
            }
        };
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
        try {
            ByteBuf rest = bytes;
            if (isBody(bytes)) {
                if (bytes.writerIndex() < length) {
                    return;
                }
                rest = Unpooled.wrappedBuffer(ByteBufUtil.getBytes(bytes, length, bytes.writerIndex() - length));
            }
            while (!failed && context.channel().isOpen() && fill(rest, context.alloc())) {
                pass(context);
            }
        } catch (IOException | RuntimeException | Error e) {
            failed = true;
            direct = false;
            throw e;
        }
    }

    @SuppressWarnings("ReferenceEquality") // equals compares the bytes
    private boolean isBody(ByteBuf bytes) {
        return bytes == body;
    }

    /** Returns whether the body is complete. */
    private boolean fill(ByteBuf bytes, ByteBufAllocator allocator) throws ProtocolException {
        if (body == null) {
            int count = Math.min(header.length - filled, bytes.readableBytes());
            bytes.readBytes(header, filled, count);
            filled += count;
            if (filled < header.length) {
                return false;
            }
            filled = 0;
            length = bodyLength();
            body = allocator.directBuffer(length + header.length, length + header.length);
        }
        body.writeBytes(bytes, Math.clamp(length - body.writerIndex(), 0, bytes.readableBytes()));
        return body.writerIndex() >= length;
    }

    private void pass(ChannelHandlerContext context) throws IOException {
        ByteBuf complete = Objects.requireNonNull(body);
        body = null;
        if (first) {
            first = false;
            direct = context.pipeline().get(SslHandler.class) == null;
        }
        RefCount memory = RefCount.of(complete);
        try {
            context.fireChannelRead(decode(complete.nioBuffer(0, length), memory));
        } finally {
            memory.release();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        if (body != null) {
            body.release();
            body = null;
        }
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
        int announced = fields.getInt(0);
        int limit = first ? MAX_GREETING_BYTES : MAX_BODY_BYTES;
        if (announced < 0 || announced > limit) {
            throw new ProtocolException(
                    "found a message of " + Integer.toUnsignedString(announced) + " bytes, expected at most " + limit);
        }
        return announced;
    }

    private Frame decode(ByteBuffer bytes, RefCount memory) throws IOException {
        verify(fields.getInt(Frame.BODY_CRC_AT), Frame.crc(bytes));
        bytes.rewind();
        int kind = fields.getInt(Frame.KIND_AT);
        if (kind < 0 || kind >= Frame.KINDS.size()) {
            throw new ProtocolException(
                    "found a message of kind " + kind + ", expected 0 to " + (Frame.KINDS.size() - 1));
        }
        Parser<? extends MessageLite> parser = Frame.KINDS.get(kind);
        List<Entry> entries = new ArrayList<>();
        ByteString message = parser.equals(AppendEntriesRequestProto.parser())
                ? split(bytes, memory, entries)
                : ByteString.copyFrom(bytes);
        CodedInputStream in = message.newCodedInput();
        in.enableAliasing(true);
        return new Frame(fields.getLong(Frame.CALL_AT), parser.parseFrom(in), entries);
    }

    /** Adds the entries of a request to a list, and returns a copy of its other fields. */
    private static ByteString split(ByteBuffer request, RefCount memory, List<Entry> entries) throws ProtocolException {
        ByteString others = ByteString.EMPTY;
        try {
            for (ProtoFieldScanner field = new ProtoFieldScanner(request); field.next(); ) {
                if (field.holdsBytes() && field.number() == AppendEntriesRequestProto.ENTRIES_FIELD_NUMBER) {
                    entries.add(Entry.at(field.content(), memory));
                    if (field.start() > request.position()) {
                        others = others.concat(ByteString.copyFrom(request, field.start() - request.position()));
                    }
                    request.position(field.end());
                }
            }
        } catch (IllegalArgumentException e) {
            throw new ProtocolException("found a malformed request with entries: " + e.getMessage());
        }
        return request.hasRemaining() ? others.concat(ByteString.copyFrom(request)) : others;
    }

    private static void verify(int expected, int found) throws ProtocolException {
        if (expected != found) {
            throw new ProtocolException(
                    "a message was altered on its way: its checksum is wrong. If this recurs, check the network");
        }
    }
}
