package io.walnut.spring;

import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/**
 * Up if a majority of the nodes confirms a read in time. The status of one node would not do: it answers without a majority, and
 * may be unwell while the others serve.
 */
final class WalnutHealthIndicator implements HealthIndicator {
    /** A majority confirms an empty list, too. Describing a log would need a right on it. */
    private static final String PREFIX = "walnut-health";

    private final Walnut walnut;
    private final Duration timeout;
    private @Nullable CompletableFuture<?> probe;

    WalnutHealthIndicator(Walnut walnut, Duration timeout) {
        this.walnut = walnut;
        this.timeout = timeout;
    }

    @Override
    public Health health() {
        try {
            probe().get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return Health.up().build();
        } catch (ExecutionException e) {
            return down(String.valueOf(e.getCause()));
        } catch (TimeoutException e) {
            return down("no majority of the nodes answered within " + timeout.toMillis()
                    + " ms; check walnut.endpoints and `walnut cluster status`");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Health.unknown().build();
        }
    }

    /** A call retries until the client's deadline, so checks share it instead of piling up during an outage. */
    private synchronized CompletableFuture<?> probe() {
        if (probe == null || probe.isDone()) {
            probe = walnut.listAsync(PREFIX);
        }
        return probe;
    }

    private static Health down(String error) {
        return Health.down().withDetail("error", error).build();
    }
}
