package io.walnut.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.FakeCluster.Fault;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** An answer from the cluster wakes the thread that it makes capacity for, and not every thread that waits. */
class WaitQueueTest {
    private static final int THREADS = 200;
    /** To get in, to get the lock, to be answered; and some for the races between them. Waking all of them makes it 40 and more. */
    private static final int MOST_WAITS_PER_APPEND = 12;

    private static final Set<Thread.State> QUIET =
            Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING, Thread.State.TERMINATED);

    private final FakeCluster cluster = new FakeCluster(1);
    private final Walnut client = cluster.client().deadline(Duration.ofHours(1)).build();
    private final List<Thread> threads = new ArrayList<>();

    @BeforeEach
    void create() {
        client.createLog("log");
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    @Test
    void threadsThatAppendOneByOneAreWokenForThemselvesAlone() throws Exception {
        assertWokenForThemselves(value -> client.append("log", Record.of(value)));
    }

    @Test
    void threadsThatShareAnAppenderAreWokenForThemselvesAlone() throws Exception {
        try (Appender appender = client.appender("log")) {
            assertWokenForThemselves(value -> appender.append(Record.of(value)).join());
        }
    }

    private void assertWokenForThemselves(Consumer<byte[]> append) throws Exception {
        ThreadMXBean counts = ManagementFactory.getThreadMXBean();
        AtomicInteger appended = new AtomicInteger();
        AtomicLong waits = new AtomicLong();
        for (int i = 0; i < THREADS; i++) {
            byte[] value = ("record " + i).getBytes(UTF_8);
            Thread thread = new Thread(() -> {
                append.accept(value);
                appended.incrementAndGet();
                waits.addAndGet(
                        counts.getThreadInfo(Thread.currentThread().getId()).getWaitedCount());
            });
            threads.add(thread);
        }
        AtomicInteger served = new AtomicInteger();
        cluster.fault(request -> {
            int before = served.getAndIncrement();
            awaitQuiet(() -> appended.get() >= before);
            return Fault.NONE;
        });
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }
        assertThat(appended).hasValue(THREADS);
        assertThat(waits.get() / THREADS).isLessThan(MOST_WAITS_PER_APPEND);
        assertThat(cluster.values("log")).hasSize(THREADS).doesNotHaveDuplicates();
    }

    /** Until the answer before has come, and every thread that it has woken waits again: else several answers wake them once. */
    private void awaitQuiet(BooleanSupplier answered) {
        try {
            await(() -> answered.getAsBoolean()
                    && threads.stream().map(Thread::getState).allMatch(QUIET::contains));
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }
}
