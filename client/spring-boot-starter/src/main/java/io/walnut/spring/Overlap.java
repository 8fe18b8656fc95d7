package io.walnut.spring;

import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/**
 * Two handlers of one group that may read the same log. For the names {@code x} and {@code x/N}, only the cluster knows whether they are a
 * topic and one of its partitions, or two logs. Thread-safe.
 *
 * @param methods names both methods, for a message
 * @param whole the shorter of the two names of logs
 */
record Overlap(Walnut walnut, String methods, String group, String whole, String part) {
    private static final Duration START_WAIT = Duration.ofSeconds(5);

    /**
     * Returns the overlap that the cluster has to rule out, if there is one.
     *
     * @throws IllegalStateException if both have the same log and group
     */
    static List<Overlap> between(Walnut walnut, String methods, Handler one, Handler other) {
        if (!one.group().equals(other.group())) {
            return List.of();
        }
        var overlap = one.log().length() < other.log().length()
                ? new Overlap(walnut, methods, one.group(), one.log(), other.log())
                : new Overlap(walnut, methods, one.group(), other.log(), one.log());
        if (overlap.whole.equals(overlap.part)) {
            throw overlap.refusal();
        }
        return overlap.part.matches(Pattern.quote(overlap.whole) + "/\\d+") ? List.of(overlap) : List.of();
    }

    /**
     * Asks the cluster, and returns false if it cannot tell yet, because it is down or has neither log.
     *
     * @throws IllegalStateException if the two overlap
     */
    boolean ruleOut() {
        try {
            List<String> logs = logs(whole);
            if (logs.contains(part)) {
                throw refusal();
            }
            return !logs.isEmpty() || !logs(part).isEmpty();
        } catch (WalnutException.PermissionDenied e) {
            return true; // a check that is not allowed must not hold up a handler for good
        } catch (WalnutException e) {
            return false;
        }
    }

    /** Like {@link #ruleOut}, but waits only as long as the start of an application may be delayed. */
    boolean ruleOutAtStart() {
        var answer = new FutureTask<>(this::ruleOut);
        var thread = new Thread(answer, "walnut-overlap");
        thread.setDaemon(true);
        thread.start();
        try {
            return answer.get(START_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IllegalStateException refusal ? refusal : new IllegalStateException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } catch (TimeoutException e) {
            return false;
        } finally {
            answer.cancel(true);
        }
    }

    private List<String> logs(String name) {
        try {
            return walnut.partitioned(name).logs();
        } catch (WalnutException.LogNotFound e) {
            return List.of();
        }
    }

    private IllegalStateException refusal() {
        return new IllegalStateException(methods + " both read '" + part + "' as '" + group
                + "', so each record would reach only one of them; give each a group or queue of its own");
    }
}
