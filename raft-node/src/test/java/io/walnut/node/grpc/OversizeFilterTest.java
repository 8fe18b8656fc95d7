package io.walnut.node.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import java.util.Random;
import org.junit.jupiter.api.Test;

class OversizeFilterTest {
    private static final int LIMIT = 20;

    @Test
    void onlyLargeMessagesAreReplacedHoweverTheFramesSplitThem() throws Exception {
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        Random random = new Random(seed);
        for (int round = 0; round < 2_000; round++) {
            ByteBuf sent = Unpooled.buffer();
            ByteBuf expected = Unpooled.buffer();
            for (int i = random.nextInt(8); i > 0; i--) {
                byte[] payload = new byte[random.nextInt(2 * LIMIT)];
                random.nextBytes(payload);
                int compressed = random.nextInt(2);
                sent.writeByte(compressed).writeInt(payload.length).writeBytes(payload);
                if (payload.length <= LIMIT) {
                    expected.writeByte(compressed).writeInt(payload.length).writeBytes(payload);
                } else {
                    expected.writeByte(0).writeInt(5).writeByte(0).writeInt(payload.length);
                }
            }
            var messages = new OversizeFilter.Messages(LIMIT);
            ByteBuf passed = Unpooled.buffer();
            int discarded = 0;
            int largestFrame = 1 + random.nextInt(100);

            while (sent.isReadable()) {
                ByteBuf frame = sent.readSlice(Math.min(sent.readableBytes(), random.nextInt(largestFrame + 1)));
                discarded += messages.filter(frame, passed::writeBytes);
                assertThat(discarded + passed.readableBytes())
                        .as("no byte is released before it arrives; -Dwalnut.seed=%d", seed)
                        .isLessThanOrEqualTo(sent.readerIndex());
            }

            assertThat(ByteBufUtil.hexDump(passed))
                    .as("-Dwalnut.seed=%d", seed)
                    .isEqualTo(ByteBufUtil.hexDump(expected));
            assertThat(discarded + passed.readableBytes())
                    .as("each byte is released once; -Dwalnut.seed=%d", seed)
                    .isEqualTo(sent.writerIndex());
        }
    }

    @Test
    void theLargestLengthIsReportedExactly() throws Exception {
        ByteBuf passed = Unpooled.buffer();

        int _ = new OversizeFilter.Messages(LIMIT)
                .filter(Unpooled.buffer().writeByte(0).writeInt(-1).writeZero(100), passed::writeBytes);

        assertThat(OversizeFilter.replacedBytes(ByteBufUtil.getBytes(passed.skipBytes(5))))
                .hasValue(0xFFFF_FFFFL);
    }
}
