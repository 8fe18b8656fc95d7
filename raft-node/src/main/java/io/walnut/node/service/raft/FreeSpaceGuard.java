package io.walnut.node.service.raft;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** Refuses, at the leader, the commands for which the disks have no free space. Thread-safe. */
public final class FreeSpaceGuard {
    /** While the disks are full, each leader may still write an eighth of a segment for cursors, queues, leases and producers. */
    private static final int RESERVE_DIVISOR = 8;

    /** An entry that is synced alone fills a whole block of the WAL. */
    private static final int ENTRY_PADDING_BYTES = 4096;

    private final Supplier<Optional<String>> ownDiskFull;
    private final long reserveBytes;

    /** Why the Raft group accepts no records, or empty if it does. Set by the thread that monitors the members' disks. */
    private volatile String groupFull = "";

    /** The bytes that cursors, leases and producers have asked for since the disks last had free space. */
    private final AtomicLong reserveUsedBytes = new AtomicLong();

    /** The same for the settings of queues. They have a reserve of their own, so that a queue can be paused after consumers have used theirs. */
    private final AtomicLong settingsUsedBytes = new AtomicLong();

    private final AtomicLong refusals = new AtomicLong();

    /** @param ownDiskFull returns a message while this node's disk is full */
    FreeSpaceGuard(Supplier<Optional<String>> ownDiskFull, long segmentBytes) {
        this.ownDiskFull = ownDiskFull;
        this.reserveBytes = segmentBytes / RESERVE_DIVISOR;
    }

    /** Refuses records from now on for the given reason, or accepts them again if the reason is empty. */
    public void groupFull(String why) {
        groupFull = why;
    }

    /** Returns whether records are refused. */
    public boolean isFull() {
        return !groupFull.isEmpty() || ownDiskFull.get().isPresent();
    }

    /** Returns how many commands have been refused, apart from plain appends. */
    long refusals() {
        return refusals.get();
    }

    /** Throws if the disks are full. */
    void check() throws ServiceException {
        String why = groupFull;
        if (why.isEmpty()) {
            why = ownDiskFull.get().orElse("");
        }
        if (!why.isEmpty()) {
            throw ServiceException.of(Code.STORAGE_FULL, why);
        }
        if (reserveUsedBytes.get() != 0 || settingsUsedBytes.get() != 0) {
            reserveUsedBytes.set(0);
            settingsUsedBytes.set(0);
        }
    }

    /** Throws if the disks are full, unless the command may use the reserve. */
    void check(Command command) throws ServiceException {
        try {
            check();
        } catch (ServiceException full) {
            if (!isAcceptedWhileFull(command)) {
                refusals.incrementAndGet();
                throw full;
            }
        }
    }

    /**
     * Consumers must be able to continue while the disks are full, because their progress is what allows a log to be trimmed. But
     * they could fill the rest of the WAL, and then no trim could be stored, so they get only a share of it.
     */
    private boolean isAcceptedWhileFull(Command command) {
        return switch (command) {
            case Command.AtomicAppend atomic when !atomic.items().isEmpty() -> false;
            case Command.AtomicAppend atomic
            when atomic.settlements().isEmpty()
                    && atomic.moves().stream().allMatch(move -> move.offset() == Command.NO_CURSOR) -> true;
            case Command.CreateSeries _,
                    Command.GrowSeries _,
                    Command.JoinTransaction _,
                    Command.SkipOffsets _,
                    Command.Import _,
                    Command.ImportState _,
                    Command.ImportKeys _ -> false;
            case Command.ConfigureTopicQueue queue
            when queue.startOffsets().isEmpty() -> take(settingsUsedBytes, command);
            case Command.MoveTopicCursor move when move.offsets().isEmpty() -> true;
            case Command.UseQueues use
            when use.requests().stream().allMatch(QueueRequest.Configure.class::isInstance) ->
                take(settingsUsedBytes, command);
            case Command.Lease lease when lease.durationMs() == 0 -> true;
            case Command.OpenProducer producer when producer.remove() -> true;
            default -> take(reserveUsedBytes, command);
        };
    }

    private boolean take(AtomicLong usedBytes, Command command) {
        return take(usedBytes, command.encode().remaining());
    }

    private boolean take(AtomicLong usedBytes, long bytes) {
        return usedBytes.addAndGet(bytes + ENTRY_PADDING_BYTES) <= reserveBytes;
    }

    /** Counts an entry against the reserve for full disks, and returns whether it fits. */
    boolean takeFromReserve(long bytes) {
        return take(reserveUsedBytes, bytes);
    }
}
