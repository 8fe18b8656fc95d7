package io.walnut.node.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SchedulerTest {
    private static final long DAY_NANOS = Duration.ofDays(1).toNanos();

    @Test
    void theSeedDecidesTheOrderOfThreads() {
        assertThat(order(1)).hasSize(20).isEqualTo(order(1)).isNotEqualTo(order(2));
    }

    private static List<Integer> order(long seed) {
        List<Integer> order = new ArrayList<>();
        try (var scheduler = new Scheduler(seed)) {
            var environment = new SimulatedEnvironment(scheduler, "n1");
            var lock = new ReentrantLock();
            IntStream.range(0, 20)
                    .forEach(number -> environment.startVirtual(() -> {
                        lock.lock();
                        try {
                            environment.park(DAY_NANOS);
                            order.add(number);
                        } finally {
                            lock.unlock();
                        }
                    }));
            scheduler.runFor(Duration.ofDays(20));
            return List.copyOf(order);
        }
    }

    @Test
    void waitsEndOnTheSimulatedClock() {
        try (var scheduler = new Scheduler(1)) {
            var environment = new SimulatedEnvironment(scheduler, "n1");
            var permits = new Semaphore(0);
            scheduler.after(3 * DAY_NANOS, permits::release);
            var waits = new FutureTask<>(() -> {
                assertThat(environment.await(permits::tryAcquire, DAY_NANOS)).isFalse();
                assertThatThrownBy(() -> environment.get(new CompletableFuture<>(), DAY_NANOS))
                        .isInstanceOf(TimeoutException.class);
                return environment.await(permits::tryAcquire, 5 * DAY_NANOS);
            });
            environment.startVirtual(waits);
            assertThat(scheduler.runUntil(waits::isDone, Duration.ofDays(9))).isTrue();
            assertThat(waits.resultNow()).isTrue();
            assertThat(scheduler.nanoTime()).isEqualTo(3 * DAY_NANOS);
        }
    }

    @Test
    void aJumpRunsAPeriodicTaskOnce() {
        try (var scheduler = new Scheduler(1)) {
            var runs = new AtomicInteger();
            ScheduledExecutorService timer = new SimulatedEnvironment(scheduler, "n1").newTimer("timer");
            var _ = timer.scheduleWithFixedDelay(runs::incrementAndGet, 1, 1, TimeUnit.SECONDS);
            scheduler.runFor(Duration.ofSeconds(3));
            scheduler.jump(Duration.ofDays(365));
            assertThat(runs).hasValue(4);
            timer.shutdownNow();
        }
    }

    @Test
    void aFailureShrinksToTheStepsThatCauseIt() {
        var simulation = new Simulation(
                (scheduler, _) -> new World() {
                    private final Set<Integer> seen = new HashSet<>();

                    @Override
                    public void step(RandomGenerator random) {
                        int number = random.nextInt(20);
                        scheduler.say("draws " + number);
                        seen.add(number);
                    }

                    @Override
                    public void finish() {
                        new SimulatedEnvironment(scheduler, "n1")
                                .startVirtual(() ->
                                        BrokenRule.check(!seen.containsAll(List.of(3, 7)), "not both", seen::toString));
                    }

                    @Override
                    public void close() {}
                },
                300);
        Simulation.Run shrunk = simulation.shrink(simulation.run(1));
        assertThat(shrunk.rule()).isEqualTo("not both");
        assertThat(shrunk.trace())
                .hasSize(2)
                .anyMatch(line -> line.matches(" *\\d+  draws 3"))
                .anyMatch(line -> line.matches(" *\\d+  draws 7"));
    }
}
