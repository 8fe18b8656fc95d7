package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SimulatedClockTest {
    @Test
    void aTaskThatMissesAJumpGetsItsFullDelayAfterIt() throws Exception {
        SimulatedClock clock = new SimulatedClock();
        CompletableFuture<Duration> ranAt = new CompletableFuture<>();
        Thread scheduling =
                new Thread(() -> clock.runLater(1_000, Runnable::run, () -> ranAt.complete(clock.elapsed())));
        synchronized (clock) { // keeps the task out of the queue until the jump is over
            scheduling.start();
            await(() -> scheduling.getState() == Thread.State.BLOCKED);
            clock.jump(Duration.ofSeconds(1));
        }
        scheduling.join();

        assertThat(clock.get(ranAt)).hasSeconds(2);
    }
}
