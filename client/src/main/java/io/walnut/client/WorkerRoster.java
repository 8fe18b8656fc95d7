package io.walnut.client;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Tells a {@link Worker} how many logs are its share. Each worker of a group shows that it is alive by leasing a cursor of its own
 * in the empty log {@code workers/GROUP}. Only the balance depends on this, not correctness. Not thread-safe.
 */
final class WorkerRoster {
    private final String name = "%s-%016x"
            .formatted(
                    ProcessHandle.current().pid(), ThreadLocalRandom.current().nextLong());
    private final Walnut walnut;
    private final String log;
    private final Duration duration;
    private @Nullable CursorLease presence;

    WorkerRoster(Walnut walnut, String group, Duration duration) {
        this.walnut = walnut;
        this.log = LogNames.check("workers/" + group);
        this.duration = duration;
    }

    String name() {
        return name;
    }

    String log() {
        return log;
    }

    /** Shows that this worker is alive, and returns its share of so many logs. The shares of all workers add up to that number. */
    int renewAndShare(int logs) {
        try {
            presence = walnut.leaseCursor(log, name, name, duration);
        } catch (WalnutException.LogNotFound e) {
            walnut.createLogIfAbsent(log);
            presence = walnut.leaseCursor(log, name, name, duration);
        }
        Instant leaderTime = presence.expires().minus(duration);
        int workers = 1;
        int rank = 0;
        for (CursorInfo worker : walnut.cursors(log)) {
            Instant expires = worker.leaseExpires();
            if (expires == null || !expires.isAfter(leaderTime)) {
                remove(worker.name());
            } else if (!worker.name().equals(name)) {
                workers++;
                rank += worker.name().compareTo(name) < 0 ? 1 : 0;
            }
        }
        return logs / workers + (rank < logs % workers ? 1 : 0);
    }

    private void remove(String worker) {
        try {
            walnut.removeCursor(log, worker);
        } catch (WalnutException.CursorLeased e) {
            // It has just come back, and counts in the next round.
        }
    }

    void leave() {
        if (presence != null) {
            walnut.release(presence);
            remove(name);
        }
    }
}
