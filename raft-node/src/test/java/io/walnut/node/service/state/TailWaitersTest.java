package io.walnut.node.service.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.InMemoryGroup;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** No wake-up is lost, whenever a change comes. The tails here have no heartbeats, which would hide that. */
class TailWaitersTest {
    private static final long LOG = 7;
    private static final int CHANGES = 2_000;

    private final InMemoryGroup group;
    private final TailWaiters waiters;

    TailWaitersTest() throws Exception {
        group = new InMemoryGroup();
        waiters = new TailWaiters(group.replica);
    }

    @AfterEach
    void close() throws Exception {
        waiters.close();
        group.close();
    }

    @Test
    void tailsThatComeAndGoSeeEveryChange() throws Exception {
        AtomicInteger end = new AtomicInteger();
        Semaphore seen = new Semaphore(0);
        List<CompletableFuture<Void>> tails = Stream.of(1, 3, CHANGES)
                .map(stay -> CompletableFuture.runAsync(() -> follow(end, seen, stay), Thread::startVirtualThread))
                .toList();
        for (int i = 1; i <= CHANGES; i++) {
            end.set(i);
            if (i % 5 == 0) {
                waiters.replaced();
            } else {
                waiters.changed(LOG);
            }
            assertThat(seen.tryAcquire(tails.size(), 30, TimeUnit.SECONDS))
                    .as("change %s has reached all tails", i)
                    .isTrue();
        }
        tails.forEach(CompletableFuture::join);
    }

    /** Registers anew after {@code stay} changes. */
    private void follow(AtomicInteger end, Semaphore seen, int stay) {
        int next = 0;
        while (next < CHANGES && !waiters.isClosed()) {
            try (TailWaiters.Waiter waiter = waiters.register(LOG, false, 0)) {
                int until = Math.min(CHANGES, next + stay);
                while (next < until && !waiters.isClosed()) {
                    waiter.reset();
                    if (end.get() > next) {
                        next++;
                        seen.release();
                    } else {
                        waiter.await();
                    }
                }
            }
        }
    }
}
