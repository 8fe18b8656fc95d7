package io.walnut.node.grpc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

class Http2PrefaceHandlerTest {
    private static final String PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

    private static final class Connection extends SimpleChannelInboundHandler<ByteBuf> {
        final StringBuilder passed = new StringBuilder();
        final EmbeddedChannel channel = new EmbeddedChannel(new Http2PrefaceHandler(this::handOver));
        boolean reachedGrpc;

        private void handOver() {
            reachedGrpc = true;
            channel.pipeline().addLast(this);
            var _ = channel.eventLoop().register(channel).syncUninterruptibly();
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) {
            passed.append(bytes.toString(ISO_8859_1));
        }

        void receive(String text) {
            ByteBuf bytes = Unpooled.buffer().writeBytes(text.getBytes(ISO_8859_1));
            if (channel.isOpen()) {
                channel.writeInbound(bytes);
                assertThat(bytes.refCnt()).isZero();
            }
        }
    }

    @Test
    void grpcGetsEveryByteWhereverThePrefaceIsSplit() {
        String sent = PREFACE + "frames";
        for (int first = 1; first < PREFACE.length(); first++) {
            for (int second = first + 1; second < sent.length(); second++) {
                Connection connection = new Connection();
                connection.receive(sent.substring(0, first));
                assertThat(connection.reachedGrpc).isFalse();
                connection.receive(sent.substring(first, second));
                connection.receive(sent.substring(second));

                assertThat(connection.passed).hasToString(sent);
            }
        }
    }

    @Test
    void anyWrongByteClosesTheConnectionWithAReasonAndWithoutGrpc() {
        for (int wrong = 0; wrong < PREFACE.length(); wrong++) {
            for (int split = 1; split < PREFACE.length(); split++) {
                String sent = PREFACE.substring(0, wrong) + "?" + PREFACE.substring(wrong + 1);
                Connection connection = new Connection();
                connection.receive(sent.substring(0, split));
                connection.receive(sent.substring(split));

                assertThat(connection.reachedGrpc).isFalse();
                assertThat(connection.channel.isOpen()).isFalse();
                assertThat(connection.channel.<ByteBuf>readOutbound().toString(ISO_8859_1))
                        .startsWith("\0\0\0\4\0\0\0\0\0")
                        .endsWith("expected gRPC; this is a client port of Walnut");
            }
        }
    }
}
