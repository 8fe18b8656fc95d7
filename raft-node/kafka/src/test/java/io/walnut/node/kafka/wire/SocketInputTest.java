package io.walnut.node.kafka.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class SocketInputTest {
    private final EmbeddedChannel channel = new EmbeddedChannel();

    @Test
    void onlyTheTimeOfOneReadCountsTowardsTheTimeout() {
        channel.freezeTime();
        try (var input = new SocketInput(_ -> {}, channel.eventLoop(), Duration.ofMinutes(10))) {
            channel.pipeline().addLast(input);
            passMinutes(60);
            var first = input.read(ByteBuffer.allocate(4));
            passMinutes(9);
            channel.writeInbound(Unpooled.copyInt(1));
            assertThat(first).isCompleted();

            var second = input.read(ByteBuffer.allocate(4));
            passMinutes(9);
            channel.writeInbound(Unpooled.copyShort(1));
            assertThat(second).isNotDone();
            passMinutes(2);
            assertThat(second.exceptionNow()).isInstanceOf(TimeoutException.class);
        }
    }

    @Test
    void aShortcutGetsBytesOnlyBeforeTheReaderHasAny() {
        List<Integer> taken = new ArrayList<>();
        Predicate<ByteBuf> even = bytes ->
                bytes.readableBytes() >= 4 && bytes.getInt(bytes.readerIndex()) % 2 == 0 && taken.add(bytes.readInt());
        try (var input = new SocketInput(_ -> {}, channel.eventLoop(), Duration.ofMinutes(10))) {
            channel.pipeline().addLast(input);
            ByteBuffer buffer = ByteBuffer.allocate(8);
            var read = input.readUnless(buffer, even);
            channel.writeInbound(Unpooled.copyInt(2, 4));
            channel.writeInbound(Unpooled.copyInt(6, 7));
            assertThat(read).isNotDone();
            channel.writeInbound(Unpooled.copyInt(8, 10));

            assertThat(read).isCompleted();
            assertThat(taken).containsExactly(2, 4, 6);
            assertThat(List.of(buffer.getInt(0), buffer.getInt(4))).containsExactly(7, 8);
            assertThat(input.hasBytes()).isTrue();
        }
    }

    private void passMinutes(int minutes) {
        for (int second = 0; second < 60 * minutes; second++) {
            channel.advanceTimeBy(1, TimeUnit.SECONDS);
            channel.runScheduledPendingTasks();
        }
    }
}
