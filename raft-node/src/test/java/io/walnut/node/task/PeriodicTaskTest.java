package io.walnut.node.task;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class PeriodicTaskTest {
    @Test
    void aFailingTaskRunsAgainAndIsLoggedOnce() throws InterruptedException {
        Logger logger = (Logger) LoggerFactory.getLogger(PeriodicTask.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        CountDownLatch runs = new CountDownLatch(3);
        try (var executor = Executors.newSingleThreadScheduledExecutor()) {
            new PeriodicTask("count", () -> {
                        runs.countDown();
                        if (runs.getCount() == 2) {
                            throw new NoClassDefFoundError("first");
                        }
                        throw new IllegalStateException("later");
                    })
                    .schedule(executor, Duration.ZERO, Duration.ofMillis(1));
            assertThat(runs.await(60, TimeUnit.SECONDS)).isTrue();
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list).singleElement().satisfies(event -> {
            assertThat(event.getFormattedMessage()).isEqualTo("cannot count; trying again");
            assertThat(event.getThrowableProxy().getMessage()).isEqualTo("first");
        });
    }

    @Test
    void aBlockedTaskInItsOwnThreadDoesNotHoldUpOthersAndEndsWithTheExecutor() throws InterruptedException {
        var executor = new ScheduledThreadPoolExecutor(1);
        CountDownLatch blocked = new CountDownLatch(1);
        Semaphore disk = new Semaphore(0);
        CountDownLatch runs = new CountDownLatch(3);
        try {
            new PeriodicTask("wait for the disk", () -> {
                        blocked.countDown();
                        disk.acquireUninterruptibly();
                    })
                    .scheduleInOwnThread(executor, Duration.ZERO, () -> Duration.ofDays(1));
            assertThat(blocked.await(60, TimeUnit.SECONDS)).isTrue();
            new PeriodicTask("count", runs::countDown).schedule(executor, Duration.ZERO, Duration.ofMillis(1));
            assertThat(runs.await(60, TimeUnit.SECONDS)).isTrue();
        } finally {
            disk.release();
            executor.shutdownNow();
        }
        assertThat(executor.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
    }
}
