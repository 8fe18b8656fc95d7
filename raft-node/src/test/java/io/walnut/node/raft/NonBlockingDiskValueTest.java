package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class NonBlockingDiskValueTest {
    @Test
    void whileTheDiskHangsCallersGetThePreviousValueAndStartNoMoreReads() throws InterruptedException {
        Semaphore answers = new Semaphore(1);
        AtomicInteger reads = new AtomicInteger();
        NonBlockingDiskValue<Integer> probe = new NonBlockingDiskValue<>(() -> {
            int read = reads.incrementAndGet();
            answers.acquireUninterruptibly();
            return read;
        });
        await(() -> probe.latest().isPresent() && reads.get() == 2);

        for (int i = 0; i < 10; i++) {
            assertThat(probe.latest()).contains(1);
        }
        assertThat(reads).hasValue(2);

        answers.release(Integer.MAX_VALUE);
        await(() -> probe.latest().orElseThrow() > 2);
    }
}
