package io.walnut.node.service.raft;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.DeletedLogs;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;

/** Decides at the leader how long deleted logs stay. Deleting a log must remain a way out of a full disk or heap. */
public final class DeletedLogExpiry {
    private static final int LOGS_PER_COMMAND = 1_000;

    /**
     * The pause between purges while space is short. Each purge removes the older half of the deleted logs, and the pause gives it time to
     * free their space.
     */
    private static final long PAUSE_MS = 10_000;

    /** The heap counts as full from this percentage of its limit, because commands are refused shortly before the limit is reached. */
    private static final int FULL_HEAP_PERCENT = 95;

    private final RaftMember raft;
    private final FreeSpaceGuard freeSpace;
    private final HeapGuard heap;
    private final NodeConfig config;

    /** Used only by {@link #due}. */
    private long shortenedMs;

    DeletedLogExpiry(RaftMember raft, FreeSpaceGuard freeSpace, HeapGuard heap, NodeConfig config) {
        this.raft = raft;
        this.freeSpace = freeSpace;
        this.heap = heap;
        this.config = config;
    }

    /**
     * Returns how long a deleted log is kept. With an erasure deadline, a log that has archived records is not kept at all, because the
     * deadline leaves no time for that. Without a deadline, it is kept at least as long as unused packs, unless keeping is turned off.
     */
    long keepMs(boolean hasArchived) {
        long keepMs = config.keepDeleted().toMillis();
        if (config.eraseWithin().isPositive()) {
            return hasArchived ? 0 : Math.min(keepMs, config.eraseWithin().toMillis() / 4);
        }
        return hasArchived && keepMs > 0
                ? Math.max(keepMs, config.tier().deleteDelay().toMillis())
                : keepMs;
    }

    /** Returns whether all deleted logs must go at once. */
    boolean isFull() {
        return freeSpace.isFull()
                || heap.usage().bytes() >= heap.smallestLimit().bytes() / 100 * FULL_HEAP_PERCENT;
    }

    /** Returns whether deleted logs go early. */
    boolean isNearlyFull() {
        return raft.isShortOfSpace()
                || raft.followers().values().stream().anyMatch(FollowerFields::storageFull)
                || heap.smallestLimit().isNearlyReached(heap.usage());
    }

    /** Returns the command that is due. For one thread. */
    public Optional<Command> due(DeletedLogs deleted, OptionalLong nowMs) {
        if (deleted.hasUnrecoverable()
                // Without an object store, no sweep would ever remove these entries.
                && (config.tierStore().isEmpty() || isFull())) {
            return Optional.of(new Command.ForgetDeletedLogs());
        }
        long oldestMs = deleted.oldestMs().orElse(-1);
        if (oldestMs < 0) {
            return Optional.empty();
        }
        if (isFull()) {
            return purge(deleted, Long.MAX_VALUE, _ -> true);
        }
        if (nowMs.isEmpty()) {
            return Optional.empty();
        }
        long now = nowMs.getAsLong();
        if (Math.abs(now - shortenedMs) >= PAUSE_MS && isNearlyFull()) {
            shortenedMs = now;
            return purge(deleted, oldestMs + Math.max(0, now - oldestMs) / 2, _ -> true);
        }
        return purge(
                deleted,
                now - Math.min(keepMs(true), keepMs(false)),
                log -> now - log.deletedMs() >= keepMs(log.hasArchived()));
    }

    private static Optional<Command> purge(DeletedLogs deleted, long upToMs, Predicate<RecoverableLog> isDue) {
        List<RecoverableLog> due = deleted.recoverableUpTo(upToMs)
                .filter(isDue)
                .limit(LOGS_PER_COMMAND)
                .toList();
        return due.isEmpty()
                ? Optional.empty()
                : Optional.of(new Command.Purge(
                        due.getLast().deletedMs(),
                        due.stream().map(RecoverableLog::id).toList()));
    }
}
