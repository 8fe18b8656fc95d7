package io.walnut.node.net;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each warning at most once a minute, and at most 20 different ones. Other members retry several times a second. Thread-safe. */
public final class RateLimitedWarnings {
    private static final int MOST = 20;
    private static final long PERIOD_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Logger log;
    private final Set<String> logged = new HashSet<>();
    private long sinceNanos = System.nanoTime();

    public RateLimitedWarnings(Class<?> source) {
        log = LoggerFactory.getLogger(source);
    }

    public synchronized void warn(String message) {
        if (System.nanoTime() - sinceNanos > PERIOD_NANOS) {
            sinceNanos = System.nanoTime();
            logged.clear();
        }
        if (logged.size() < MOST && logged.add(message)) {
            log.warn("{}", message);
        }
    }
}
