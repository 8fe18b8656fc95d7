package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.LogsByName;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Finds the logs by name and by id, and assigns the ids. */
final class Catalog {
    final LogsByName byName = new LogsByName();
    final RecentCreations creations = new RecentCreations();
    private long nextLogId = 1; // used only by the applying thread
    private volatile long catalogVersion;
    private long otherCatalogChanges; // used only by the applying thread
    final LogsById byId;
    private final StateClock clock;

    Catalog(LogsById byId, StateClock clock) {
        this.byId = byId;
        this.clock = clock;
    }

    long nextLogId() {
        return nextLogId;
    }

    void restore(Image.Header header) {
        nextLogId = header.nextLogId();
    }

    /** Returns the policy of a log; none if the log does not exist. */
    LogPolicy policy(long logId) {
        LogState log = byId.get(logId);
        return log == null ? LogPolicy.NONE : log.policy();
    }

    @Nullable
    LogState log(String name) {
        return byName.get(name);
    }

    Result withLog(String name, long logId, Function<LogState, Result> change) {
        Optional<String> problem = LogName.problem(name); // a valid name is short enough for the messages below
        if (problem.isPresent()) {
            return Results.rejected(Reason.INVALID_NAME, problem.get());
        }
        LogState log = byName.get(name);
        if (log == null) {
            return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log '" + name + "'");
        }
        if (logId != Command.ANY_LOG && logId != log.id) {
            return Results.rejected(
                    Reason.LOG_NOT_FOUND,
                    "log '" + name + "' with the id " + logId + " was deleted; the log of that name now has the id "
                            + log.id);
        }
        return change.apply(Objects.requireNonNull(byId.forChange(log.id)));
    }

    /** Returns a log with the next id. Readers do not find it before {@link #publish}. */
    LogState newLog(String name, long timestampMs) {
        long _ = clock.advanceTime(timestampMs);
        return newLog(name);
    }

    /** Like {@link #newLog(String, long)}, at the present time of the logs. */
    LogState newLog(String name) {
        return new LogState(nextLogId++, LogsByName.bytes(name), clock.lastTimestampMs());
    }

    /** Creates a log that is found only by the returned id. */
    long createInternalLog(String name) {
        LogState log = newLog(name);
        byId.create(log);
        return log.id;
    }

    void publish(LogState log) {
        byId.create(log);
        byName.put(log);
    }

    /** Registers a log under its name, replacing any other log that had this name. */
    void giveName(LogState log) {
        Optional.ofNullable(byName.get(log.name())).ifPresent(byName::remove);
        byName.put(log);
    }

    long catalogVersion() {
        return catalogVersion;
    }

    void updateCatalogVersion(int logs) {
        long created = nextLogId - 1;
        catalogVersion = created + (created - logs) + otherCatalogChanges;
    }

    /**
     * Raises the catalog version after a change of names other than a creation or deletion. The change may have brought back up to {@code
     * logs} logs.
     */
    void namesChanged(int logs) {
        otherCatalogChanges += logs + 1;
    }

    /** Checks what is cheap enough to check after each change of a log. */
    void checkBounds(LogState log, Violations found) {
        found.checkWithin(log.id, 1, nextLogId - 1, "the id of a log has been assigned");
        log.checkBounds(found, clock.lastTimestampMs());
    }
}
