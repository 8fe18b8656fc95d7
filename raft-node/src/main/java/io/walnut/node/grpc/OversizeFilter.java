package io.walnut.node.grpc;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Connection;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Exception;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2FrameListener;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Stream;
import java.nio.ByteBuffer;
import java.util.OptionalLong;

/**
 * Replaces each gRPC message above a limit with a short marker, and discards its bytes as they arrive. {@link RequestParser}
 * recognises the marker, so the request is refused like any other. gRPC's own limit would abort the call without an error detail,
 * and drop the answers to the earlier requests of a stream, whose outcome would then be unknown.
 *
 * <pre>
 * message   compressed (1) | length (4) | payload
 * marker    0              | 5          | 0, length of the replaced payload (4)
 * </pre>
 *
 * No Protobuf message begins with a 0. Runs in the thread of its connection.
 */
final class OversizeFilter extends Http2FrameListenerDecorator {
    private static final int PREFIX_BYTES = 5;
    private static final int MARKER_BYTES = 5;

    private final Http2Connection connection;
    private final Http2Connection.PropertyKey key;
    private final int maxBytes;

    private OversizeFilter(Http2FrameListener grpc, Http2Connection connection, int maxBytes) {
        super(grpc);
        this.connection = connection;
        this.key = connection.newKey();
        this.maxBytes = maxBytes;
    }

    /** Must be called before the connection has its first stream. */
    static void install(Http2ConnectionHandler http, int maxBytes) {
        http.decoder().frameListener(new OversizeFilter(http.decoder().frameListener(), http.connection(), maxBytes));
    }

    /** Returns the size of the message that these bytes replace, if they are a marker. */
    static OptionalLong replacedBytes(byte[] payload) {
        return payload.length == MARKER_BYTES && payload[0] == 0
                ? OptionalLong.of(
                        Integer.toUnsignedLong(ByteBuffer.wrap(payload).getInt(1)))
                : OptionalLong.empty();
    }

    /**
     * Returns the bytes that flow control may release at once. gRPC releases those that it is given when it has parsed them, and
     * each byte must be released exactly once.
     */
    @Override
    public int onDataRead(ChannelHandlerContext context, int streamId, ByteBuf data, int padding, boolean endOfStream)
            throws Http2Exception {
        Http2Stream stream = connection.stream(streamId);
        Messages messages = stream.getProperty(key);
        if (messages == null) {
            messages = new Messages(maxBytes);
            stream.setProperty(key, messages);
        }
        int discarded = messages.filter(data, part -> listener.onDataRead(context, streamId, part, 0, false));
        if (endOfStream) {
            listener.onDataRead(context, streamId, messages.heldBack(), 0, true);
        }
        return discarded + padding;
    }

    interface PartSink {
        void accept(ByteBuf part) throws Http2Exception;
    }

    /** The position of one stream in its sequence of messages. */
    static final class Messages {
        private final int maxBytes;

        /** The bytes of a prefix that are held back until it is complete, in the low end. */
        private long prefix;

        private int prefixBytes;
        private long length;
        private long left;

        Messages(int maxBytes) {
            this.maxBytes = maxBytes;
        }

        /** Passes on the bytes of a frame without copying the payloads, and returns how many it has discarded. */
        int filter(ByteBuf data, PartSink sink) throws Http2Exception {
            int discarded = 0;
            int end = data.writerIndex();
            int from = data.readerIndex(); // the bytes from here to `at` are still to be passed on
            int at = from;
            while (at < end) {
                if (left > 0) {
                    int count = (int) Math.min(left, end - at);
                    at += count;
                    if (length > maxBytes) {
                        discarded += discard(count, sink);
                        from = at;
                    }
                    left -= count;
                } else if (prefixBytes == 0 && end - at >= PREFIX_BYTES && data.getUnsignedInt(at + 1) <= maxBytes) {
                    length = data.getUnsignedInt(at + 1);
                    left = length;
                    at += PREFIX_BYTES;
                } else {
                    pass(data, from, at, sink);
                    holdBack(data.getUnsignedByte(at++), sink);
                    from = at;
                }
            }
            pass(data, from, at, sink);
            return discarded;
        }

        private static void pass(ByteBuf data, int from, int to, PartSink sink) throws Http2Exception {
            if (from < to) {
                sink.accept(data.slice(from, to - from));
            }
        }

        private void holdBack(int next, PartSink sink) throws Http2Exception {
            prefix = prefix << Byte.SIZE | next;
            if (++prefixBytes == PREFIX_BYTES) {
                length = prefix & 0xFFFF_FFFFL;
                left = length;
                if (length <= maxBytes) {
                    sink.accept(heldBack());
                }
                prefixBytes = 0;
            }
        }

        /** The marker stands for the prefix and the first bytes of the payload, so it is sent once those have arrived. */
        private int discard(int count, PartSink sink) throws Http2Exception {
            int missing = (int) Math.max(0, MARKER_BYTES - (length - left));
            if (missing > 0 && count >= missing) {
                sink.accept(Unpooled.wrappedBuffer(new byte[PREFIX_BYTES + MARKER_BYTES])
                        .clear()
                        .writeByte(0)
                        .writeInt(MARKER_BYTES)
                        .writeByte(0)
                        .writeInt((int) length));
            }
            return Math.max(0, count - missing);
        }

        /** Returns the bytes that are held back. */
        ByteBuf heldBack() {
            return prefixBytes == 0
                    ? Unpooled.EMPTY_BUFFER
                    : Unpooled.wrappedBuffer(ByteBuffer.allocate(Long.BYTES)
                                    .putLong(prefix)
                                    .array())
                            .skipBytes(Long.BYTES - prefixBytes);
        }
    }
}
