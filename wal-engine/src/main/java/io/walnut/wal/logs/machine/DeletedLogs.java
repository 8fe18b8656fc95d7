package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.state.LogState;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The deleted logs that had archived records. A replay cannot bring such a log back, because archiving has removed its entries. It
 * therefore stays in the images, with its local batches, for as long as unused packs do. Commands and readers do not find it.
 *
 * <p>Its extents count as dead. Their packs still outlive it, because no sweep finds them unused before one has found the log deleted.
 * The applying thread makes changes, and any thread may read.
 */
public final class DeletedLogs {
    private final LogStateMachine state;
    private final Map<Long, LogState> logs = new ConcurrentHashMap<>();

    DeletedLogs(LogStateMachine state) {
        this.state = state;
    }

    /** Hides a log whose name has been released. */
    void keep(LogState log) {
        log.markDeleted(PackUsage.NOT_SWEPT);
        log.openTransactions().forEach(open -> state.abort(log, open.producer().producerId()));
        state.archive().trimmed(log.archived(), log.endOffset());
        add(log);
    }

    void add(LogState log) {
        logs.put(log.id, log);
    }

    boolean needsSweep(long nowMs, long delayMs) {
        return logs.values().stream().anyMatch(log -> lacksTime(log, nowMs) || nowMs - log.deletedMs() >= delayMs);
    }

    void sweep(long nowMs, long delayMs) {
        for (LogState log : logs.values()) {
            if (lacksTime(log, nowMs)) {
                state.byId.beforeChange(log);
                log.markDeleted(nowMs);
            } else if (nowMs - log.deletedMs() >= delayMs) {
                forget(log);
            }
        }
    }

    /** A time in the future comes from a clock that was ahead. */
    private static boolean lacksTime(LogState log, long nowMs) {
        return log.deletedMs() == PackUsage.NOT_SWEPT || log.deletedMs() > nowMs;
    }

    Result forgetAll() {
        logs.values().forEach(this::forget);
        return Result.applied();
    }

    private void forget(LogState log) {
        logs.remove(log.id);
        state.byId.beforeChange(log);
        state.byId.remove(log);
        state.archive().pages.removeUnused(log.archived().list());
        state.afterRemoval(log, log.trim(log.endOffset(), state::dropped));
    }

    public int size() {
        return logs.size();
    }

    /** Returns whether a deleted log of this name is kept. */
    public boolean has(String name) {
        return newest(name).isPresent();
    }

    /**
     * Lets readers find the newest deleted log of a name, in place of any other. This is not a command: it is for a state that was
     * loaded from a backup, and that is only read afterwards.
     */
    public void reveal(String name) {
        LogState log = newest(name).orElseThrow();
        logs.remove(log.id);
        log.deleted = false;
        state.giveName(log);
    }

    private Optional<LogState> newest(String name) {
        return logs.values().stream()
                .filter(log -> log.name().equals(name))
                .max(Comparator.comparingLong(log -> log.id));
    }
}
