package io.walnut.testing;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/** Awaitility with the settings of these tests. A condition runs in the calling thread, and its exception ends the wait. */
public final class Await {
    /** Only ends a test that would otherwise hang. */
    private static final Duration LIMIT = Duration.ofMinutes(1);

    /** Pauses grow to 20 ms for a limit of a minute. Conditions with longer limits tend to start programs. */
    private static final int POLLS_PER_LIMIT = 3_000;

    private Await() {}

    public static void await(Callable<Boolean> condition) {
        await("the condition", condition);
    }

    public static void await(String what, Callable<Boolean> condition) {
        await(what, LIMIT, condition);
    }

    public static void await(String what, Duration limit, Callable<Boolean> condition) {
        poll(what, limit, condition, Boolean::booleanValue);
    }

    public static <T> T awaitPresent(String what, Callable<Optional<T>> look) {
        return awaitPresent(what, LIMIT, look);
    }

    public static <T> T awaitPresent(String what, Duration limit, Callable<Optional<T>> look) {
        return poll(what, limit, look, Optional::isPresent).orElseThrow();
    }

    private static <T> T poll(String what, Duration limit, Callable<T> look, Predicate<T> done) {
        long longestPauseMs = Math.max(1, limit.toMillis() / POLLS_PER_LIMIT);
        try {
            return Awaitility.await(what)
                    .atMost(limit)
                    .pollDelay(Duration.ZERO)
                    .pollInterval((polls, previous) -> Duration.ofMillis(Math.min(polls, longestPauseMs)))
                    .pollInSameThread()
                    .dontCatchUncaughtExceptions()
                    .until(look, done);
        } catch (ConditionTimeoutException e) {
            // An error, so that code which retries after exceptions does not hide it.
            throw new AssertionError("waited " + limit.toSeconds() + " s in vain for " + what, e);
        }
    }
}
