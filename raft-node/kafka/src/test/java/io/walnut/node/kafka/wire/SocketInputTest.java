package io.walnut.node.kafka.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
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

    private void passMinutes(int minutes) {
        for (int second = 0; second < 60 * minutes; second++) {
            channel.advanceTimeBy(1, TimeUnit.SECONDS);
            channel.runScheduledPendingTasks();
        }
    }
}
