package io.walnut.node;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.keys.HiddenValues;
import io.walnut.node.keys.IdempotencyLog;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.read.PageReader;
import io.walnut.node.retention.ProducerExpiry;
import io.walnut.node.retention.RetentionScheduler;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ScheduledExecutorService;

/**
 * The commands that a leader proposes without a request from a client: retention, compaction, the expiry of producers, the storing of
 * idempotency keys, the renewal of locks, corrections of the logs' time, and upgrades of the state.
 */
final class LogMaintenance implements AutoCloseable {
    private static final Duration INTERVAL = Duration.ofMillis(250);

    private final RaftMember raft;
    private final RaftLeader leader;
    private final PageReader pages;
    private final int entryBytes;
    private final ProducerExpiry producers;
    private final RetentionScheduler retention;
    private final ScheduledExecutorService timer;

    /** Used only by {@link #correctTime}. */
    private CompletableFuture<?> rewinding = CompletableFuture.completedFuture(null);

    /** Used only by {@link #storeIdempotencyKeys}. */
    private CompletableFuture<?> storingKeys = CompletableFuture.completedFuture(null);

    /** Used only by {@link #forgetDeletedLogs}. */
    private CompletableFuture<?> forgetting = CompletableFuture.completedFuture(null);

    /** Starts retention and the other periodic tasks. */
    LogMaintenance(RaftMember raft, RaftLeader leader, HiddenValues hidden, NodeConfig config, long heapBytes) {
        this.timer = raft.environment().newTimer("log-maintenance");
        this.raft = raft;
        this.leader = leader;
        this.entryBytes = config.limits().entryBytes();
        this.pages = raft.logs().pages();
        this.producers = new ProducerExpiry(
                config.heap().producerIdleTime(),
                () -> leader.heap().smallestLimit().bytes());
        this.retention = new RetentionScheduler(
                pages,
                hidden,
                raft::isReadyLeader,
                leader::submit,
                this::expiryTime,
                config.limits().entryBytes(),
                producers,
                config.dataDir(),
                heapBytes,
                raft.environment());
        repeatWhileLeader("upgrade the state", () -> leader.proposeStateVersion(neededStateVersion()));
        repeatWhileLeader("finalize the upgrade", this::finalizeUpgrade);
        repeatWhileLeader("correct the time of the logs", this::correctTime);
        repeatWhileLeader(
                "renew the locks of jobs",
                () -> raft.clock().now().ifPresent(now -> leader.locks().step(now.millis())));
        repeatWhileLeader("store idempotency keys", this::storeIdempotencyKeys);
        repeatWhileLeader("forget deleted logs", this::forgetDeletedLogs);
    }

    private void repeatWhileLeader(String action, Runnable task) {
        Runnable ifLeader = () -> {
            if (raft.isReadyLeader()) {
                task.run();
            }
        };
        new PeriodicTask(action, ifLeader).schedule(timer, INTERVAL, INTERVAL);
    }

    private Instant expiryTime() {
        try {
            return Instant.ofEpochMilli(leader.time().earliestMs());
        } catch (ServiceException e) {
            throw new CompletionException(e);
        }
    }

    /** Compacts a log by key, up to its current end. */
    CompletableFuture<?> compact(long logId) {
        return retention.compact(logId);
    }

    /** Returns the version that the state needs even if the upgrade is not finalized yet. */
    private int neededStateVersion() {
        if (raft.hasSkippedEntries()) { // an older release would apply them
            return StateVersion.SKIPPED_ENTRIES;
        }
        if (raft.members().stream().anyMatch(Member::isStandby)) {
            return StateVersion.STANDBYS;
        }
        if (raft.logs().needsIndexFiles()
                || leader.heap()
                        .smallestLimit()
                        .isStrainedByBatches(leader.heap().usage())) {
            return StateVersion.INDEX_FILES;
        }
        if (producers.needsUpgrade()) {
            return StateVersion.PRODUCER_EXPIRY;
        }
        return dueRewind().map(Command::stateVersion).orElse(StateVersion.SETTINGS);
    }

    /** Blocks only while a changed schedule is committed. */
    private void finalizeUpgrade() {
        Optional<ClusterClock.Time> now = raft.clock().now();
        try {
            if (now.isPresent()) {
                leader.finalizer().step(now.get().earliestMs());
            }
        } catch (SubmitException e) {
            // Leadership or the members have changed. The next run tries again.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Sets the time of the logs back if it is ahead of the clocks of a majority. Does not block. */
    private void correctTime() {
        if (rewinding.isDone()
                && dueRewind()
                        .filter(rewind -> raft.logs().supports(rewind.stateVersion()))
                        .isPresent()) {
            rewinding = retention.rewind(this::dueRewind);
        }
    }

    /** Does not block. After a failure, the next run proposes the same keys again. */
    private void storeIdempotencyKeys() {
        List<Command.AppendItem> due =
                storingKeys.isDone() ? IdempotencyLog.dueBatches(pages.state(), entryBytes) : List.of();
        if (!due.isEmpty()) {
            raft.clock().now().ifPresent(now -> storingKeys = leader.submit(new Command.Append(now.millis(), due)));
        }
    }

    /** Does not block. */
    private void forgetDeletedLogs() {
        if (forgetting.isDone()) {
            OptionalLong nowMs = raft.clock().now().stream()
                    .mapToLong(ClusterClock.Time::earliestMs)
                    .findAny();
            leader.deleted()
                    .due(pages.state().deletedLogs(), nowMs)
                    .ifPresent(command -> forgetting = leader.submit(command));
        }
    }

    private Optional<Command.Rewind> dueRewind() {
        return raft.clock()
                .now()
                .filter(now -> now.agreed() && pages.state().needsRewind(now.millis()))
                .map(now -> new Command.Rewind(now.millis()));
    }

    @Override
    public void close() {
        timer.shutdownNow();
        retention.close();
    }
}
