package io.walnut.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class HandshakeQueueTest {
    private final List<Runnable> threads = new ArrayList<>();
    private long nowNanos;
    private long cpuNanos;
    private final HandshakeQueue queue =
            new HandshakeQueue(threads::add, () -> nowNanos, () -> cpuNanos, nanos -> nowNanos += nanos);

    @Test
    void handshakesGetAQuarterOfACoreAfterTheirFirstSecond() {
        for (int i = 0; i < 11_000; i++) {
            queue.add(
                    "host " + i,
                    () -> {
                        cpuNanos += 1_000_000;
                        nowNanos += 1_000_000;
                    },
                    false);
        }
        assertThat(threads).hasSize(1);
        threads.getFirst().run();

        assertThat(Duration.ofNanos(cpuNanos)).hasSeconds(11);
        assertThat(Duration.ofNanos(nowNanos).toMillis()).isBetween(39_900L, 40_100L);
    }

    @Test
    void addressesTakeTurnsAndFinishWhatTheyHaveBegun() {
        List<String> ran = new ArrayList<>();
        Runnable closed = () -> ran.add("closed");
        queue.add("flood", closed, false);
        List.of("1", "2").forEach(name -> queue.add("flood", () -> ran.add(name), false));
        queue.add("flood", () -> ran.add("begun"), true);
        queue.add("member", () -> ran.add("member"), false);
        queue.remove("flood", closed);
        threads.getFirst().run();

        assertThat(ran).containsExactly("begun", "member", "1", "2");
    }
}
