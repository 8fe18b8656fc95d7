package io.walnut.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Tells a {@link Worker} how many logs are its share. Each worker of a group shows that it is alive by leasing a cursor of its own
 * in the empty log {@code workers/GROUP}. The owner of that lease is a hash of the worker's logs. Only workers with the same hash divide their logs,
 * so the shares add up to all of them, whatever the others read.
 *
 * <p>A worker of 0.5.0 owns the lease under its own name, and divides its logs by all members. The others therefore leave the roster while it lives, and
 * take the logs that are free. Not thread-safe.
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

    /** Shows that this worker is alive, and returns its share of the logs. */
    int renewAndShare(Collection<String> logs) {
        String reads = "reads-"
                + UUID.nameUUIDFromBytes(String.join(" ", new TreeSet<>(logs)).getBytes(UTF_8));
        if (presence != null && !presence.owner().equals(reads)) {
            leave();
        }
        if (presence == null && hasOlderWorker()) {
            return logs.size();
        }
        Instant leaderTime = renew(reads).expires().minus(duration);
        int workers = 1;
        int rank = 0;
        for (CursorInfo worker : walnut.cursors(log)) {
            Instant expires = worker.leaseExpires();
            if (expires == null || !expires.isAfter(leaderTime)) {
                boolean unused = remove(worker.name()); // if it has just come back, it counts in the next round
            } else if (isOlder(worker)) {
                leave();
                return logs.size();
            } else if (!worker.name().equals(name) && reads.equals(worker.leaseOwner())) {
                workers++;
                rank += worker.name().compareTo(name) < 0 ? 1 : 0;
            }
        }
        return logs.size() / workers + (rank < logs.size() % workers ? 1 : 0);
    }

    private CursorLease renew(String reads) {
        try {
            presence = walnut.leaseCursor(log, name, reads, duration);
        } catch (WalnutException.LogNotFound e) {
            walnut.createLogIfAbsent(log);
            presence = walnut.leaseCursor(log, name, reads, duration);
        }
        return presence;
    }

    /** Without a lease of its own, this worker does not know the leader's time. The leader removes only a worker that is dead. */
    private boolean hasOlderWorker() {
        try {
            return walnut.cursors(log).stream().anyMatch(worker -> isOlder(worker) && !remove(worker.name()));
        } catch (WalnutException.LogNotFound e) {
            return false;
        }
    }

    private static boolean isOlder(CursorInfo worker) {
        return worker.name().equals(worker.leaseOwner());
    }

    /** Returns false if the worker is alive. */
    private boolean remove(String worker) {
        try {
            walnut.removeCursor(log, worker);
            return true;
        } catch (WalnutException.CursorLeased e) {
            return false;
        }
    }

    /** If this fails, the lease expires by itself. */
    void leave() {
        CursorLease held = presence;
        presence = null;
        if (held != null) {
            walnut.release(held);
            boolean unused = remove(name);
        }
    }
}
