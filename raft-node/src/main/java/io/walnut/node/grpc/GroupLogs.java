package io.walnut.node.grpc;

import io.walnut.node.append.AppendBatcher;
import io.walnut.node.append.EntryLog;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.PageReader;
import io.walnut.node.retention.ProducerExpiry;
import io.walnut.node.retention.RetentionScheduler;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.Damage;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.StatusResponse;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.Command.AppendItem;
import io.walnut.wal.logs.CursorState;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Serves the named logs from this node's member of the Raft group. */
public final class GroupLogs implements NodeLogs, AutoCloseable {

    /** While the disks are full, cursors, leases and producers may use an eighth of a segment at each leader. */
    private static final int RESERVE_DIVISOR = 8;

    /** An entry that is synced alone fills a whole block of the WAL. */
    private static final int ENTRY_PADDING_BYTES = 4096;

    private final RaftGroupNode group;
    private final LogView view;
    private final PageReader pages;
    private final RetentionScheduler upkeep;
    private final HeapGuard heap;
    private final ProducerExpiry producers;
    private final NodeConfig config;
    private final String version;
    private final NodeMetrics metrics;
    private final AppendBatcher<Result.AppendOutcome> batcher;
    private final GrpcErrors errors;
    private final long startedMs;

    /** Why the cluster accepts no records, or empty if it does. Set by the thread that monitors the members' disks. */
    private volatile String groupFull = "";

    /** The bytes that cursors, leases and producers have asked for since the disks last had room. */
    private final AtomicLong reserveUsedBytes = new AtomicLong();

    /** Used only by {@link #correctTime}. */
    private CompletableFuture<?> rewinding = CompletableFuture.completedFuture(null);

    public GroupLogs(RaftGroupNode group, NodeConfig config, String version, NodeMetrics metrics, InstantSource clock) {
        this.group = group;
        this.view = group.logs();
        this.config = config;
        this.version = version;
        this.metrics = metrics;
        this.startedMs = clock.millis();
        this.errors = new GrpcErrors(group.membership()::clientAddress);
        this.batcher = new AppendBatcher<>(
                new Entries(),
                new AppendBatcher.Bounds(
                        config.append().inFlightEntries(),
                        config.limits().entryBytes(),
                        config.limits().inFlightBytes()),
                metrics);
        this.pages = view.pages();
        this.heap = new HeapGuard(pages::index, config, Runtime.getRuntime().maxMemory(), metrics.heapRefused);
        this.producers = new ProducerExpiry(
                config.heap().producerIdleTime(), () -> heap.smallestLimit().bytes());
        this.upkeep = new RetentionScheduler(
                pages,
                group::isReadyLeader,
                this::submit,
                this::expiryTime,
                config.limits().entryBytes(),
                producers);
    }

    /** Returns the client address of the node with that id. */
    static Optional<String> clientAddress(NodeConfig config, String id) {
        return config.peers().stream()
                .filter(peer -> peer.id().equals(id))
                .map(peer -> peer.client().toString())
                .findFirst();
    }

    /** Returns the batcher. */
    public AppendBatcher<?> batcher() {
        return batcher;
    }

    public HeapGuard heap() {
        return heap;
    }

    // ---- reading

    @Override
    public Optional<LogInfo> find(String name) {
        return view.describe(name);
    }

    @Override
    public Optional<LogDetails> details(String name) {
        return view.details(name);
    }

    @Override
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return view.offsetAt(logId, timestampMs);
    }

    @Override
    public List<LogInfo> list(String prefix, String after, int limit) {
        return view.list(prefix, after, limit);
    }

    @Override
    public RecordPage read(LogInfo log, PageReader.Query query, Consumer<Runnable> release) throws RequestException {
        try {
            return view.pages(release).read(log.id(), query).orElseThrow(() -> gone(log, query.fromOffset()));
        } catch (PageReader.UnreadableException e) {
            throw unreadable(log, query.fromOffset(), e);
        }
    }

    /** A concurrent trim or deletion may have removed the batch. Any other reason is a failure of this node. */
    private RequestException unreadable(LogInfo log, long offset, PageReader.UnreadableException failure) {
        if (now(log).filter(now -> now.startOffset() <= offset).isEmpty()) {
            return gone(log, offset);
        }
        ErrorDetail.Builder detail = ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_NODE_FAILED)
                .setMessage("this node cannot read offset " + offset + " from its disk: " + failure.getMessage());
        if (failure.getCause() instanceof WalCorruptException || failure.getCause() instanceof AcceptedLossException) {
            detail.setStartOffset(offset)
                    .setEndOffset(failure.endOffset)
                    .setDamage(Damage.newBuilder()
                            .setNodeId(config.nodeId())
                            .setMembers(group.members().size()));
        }
        return new RequestException(detail.build());
    }

    /** Returns the reason why an offset that the log had when the call began is missing now. */
    private RequestException gone(LogInfo log, long offset) {
        Optional<LogInfo> now = now(log);
        if (now.isEmpty()) {
            return RequestException.deleted(log.name());
        }
        if (offset < now.get().startOffset()) {
            return RequestException.trimmed(
                    log.name(), offset, now.get().startOffset(), now.get().endOffset());
        }
        return RequestException.of(
                ErrorCode.ERROR_CODE_UNAVAILABLE,
                "this node installed a snapshot while log '" + log.name() + "' was being read; try again");
    }

    /** Returns the current state of the same log. */
    private Optional<LogInfo> now(LogInfo log) {
        return find(log.name()).filter(found -> found.id() == log.id());
    }

    @Override
    public LogPolicy policy(long logId) {
        return pages.index().policy(logId);
    }

    @Override
    public long compactedRecords(long logId) {
        return pages.index()
                .span(logId, 0, 0)
                .map(span -> span.compaction().removed().offsets())
                .orElse(0L);
    }

    @Override
    public long recordsFrom(LogInfo log, long offset) {
        return pages.index()
                .span(log.id(), 0, 0)
                .map(now -> {
                    long from =
                            Math.min(log.endOffset(), Math.max(offset, now.log().startOffset()));
                    return log.endOffset()
                            - from
                            - now.compaction()
                                    .removed()
                                    .within(from, log.endOffset())
                                    .offsets();
                })
                .orElse(0L);
    }

    @Override
    public long writerEpoch(long logId) {
        return pages.index().writerEpoch(logId);
    }

    @Override
    public long appliedIndex() {
        return group.appliedIndex();
    }

    @Override
    public Optional<String> stale() {
        return group.stale();
    }

    @Override
    public CompletableFuture<?> readBarrier() {
        // A node that has lost its group fails at once, because the barrier would not complete before the client's
        // timeout.
        return group.stale()
                .<CompletableFuture<?>>map(why -> CompletableFuture.failedFuture(elsewhere(why)))
                .orElseGet(group::readBarrier);
    }

    private RequestException elsewhere(String why) {
        return RequestException.of(
                ErrorCode.ERROR_CODE_UNAVAILABLE, "node " + config.nodeId() + " " + why + "; ask another one");
    }

    // ---- changing

    @Override
    public void requireLeader() throws RequestException {
        if (!group.isReadyLeader()) {
            Optional<String> leader = group.leader();
            if (leader.filter(config.nodeId()::equals).isPresent()) {
                throw RequestException.of(
                        ErrorCode.ERROR_CODE_UNAVAILABLE,
                        "node " + config.nodeId() + " is the new leader, but not ready yet");
            }
            throw errors.notLeader(config.nodeId(), leader);
        }
        Optional<String> stale = group.stale();
        if (stale.isPresent()) {
            throw elsewhere(stale.get());
        }
    }

    /** Refuses records from now on for the given reason, or accepts them again if the reason is empty. */
    public void groupFull(String why) {
        groupFull = why;
    }

    private void requireRoom() throws RequestException {
        String why = groupFull;
        if (why.isEmpty()) {
            why = group.storageFull().orElse("");
        }
        if (!why.isEmpty()) {
            throw RequestException.of(ErrorCode.ERROR_CODE_STORAGE_FULL, why);
        }
        if (reserveUsedBytes.get() != 0) {
            reserveUsedBytes.set(0);
        }
    }

    /**
     * Decides whether a command is accepted while the disks are full. Consumers must be able to go on, because their progress is
     * what allows a log to be trimmed. But they could fill the rest of the WAL, and then no trim could be stored, so they get only a
     * share of it.
     */
    private boolean isAcceptedWhileFull(Command command) {
        return switch (command) {
            case Command.Transaction transaction when !transaction.items().isEmpty() -> false;
            case Command.Transaction transaction
            when transaction.moves().stream().allMatch(move -> move.offset() == Command.NO_CURSOR) -> true;
            case Command.Lease lease when lease.durationMs() == 0 -> true;
            case Command.OpenProducer producer when producer.remove() -> true;
            default -> {
                long bytes = (long) command.encode().remaining() + ENTRY_PADDING_BYTES;
                yield reserveUsedBytes.addAndGet(bytes) <= config.segmentBytes() / RESERVE_DIVISOR;
            }
        };
    }

    @Override
    public CompletableFuture<AppendResponse> append(AppendItem batch, long deadlineNanos, Runnable admitted) {
        try {
            requireRoom();
            heap.check(batch);
        } catch (RequestException e) {
            return CompletableFuture.failedFuture(e);
        }
        return batcher.append(batch, deadlineNanos, admitted).thenApply(outcome -> {
            try {
                return LogMessages.response(outcome, batch.logId(), this);
            } catch (RequestException e) {
                throw new CompletionException(e);
            }
        });
    }

    private final class Entries implements EntryLog<Result.AppendOutcome> {
        @Override
        public CompletableFuture<List<Result.AppendOutcome>> append(
                List<AppendItem> batches, @Nullable AppendTrace trace) {
            long nowMs;
            try {
                nowMs = nowMs();
            } catch (RequestException e) {
                return CompletableFuture.failedFuture(e);
            }
            var timer = metrics.entry.time();
            return submit(new Command.Append(nowMs, batches), bytes -> group.stage(bytes, trace))
                    .thenApply(result -> {
                        timer.stop();
                        return ((Result.Appends) result).outcomes();
                    });
        }

        @Override
        public void sync() {
            group.sync();
        }
    }

    private CompletableFuture<Result> submit(Command command) {
        try {
            heap.check(command);
        } catch (RequestException e) {
            return CompletableFuture.failedFuture(e);
        }
        return submit(command, group::submit);
    }

    /** The future fails if some nodes may not know the command, or if it is rejected as a whole. */
    private CompletableFuture<Result> submit(Command command, Function<ByteBuffer, CompletableFuture<Applied>> log) {
        if (view.version() < command.stateVersion()) {
            return CompletableFuture.failedFuture(
                    RequestException.of(
                            ErrorCode.ERROR_CODE_UNAVAILABLE,
                            "not every node is known to support this: start all nodes, and upgrade those with an older version"));
        }
        return log.apply(command.encode()).thenApply(GroupLogs::decode);
    }

    private static Result decode(Applied applied) {
        try {
            Result result = Result.decode(applied.result());
            if (result instanceof Result.Rejected(Result.Rejection rejection)) {
                throw new CompletionException(LogMessages.rejected(rejection));
            }
            return result;
        } catch (MalformedException e) {
            throw new IllegalStateException("cannot decode the result of entry " + applied.index(), e);
        }
    }

    @Override
    public CompletableFuture<Result> apply(Command command) throws RequestException {
        try {
            requireRoom();
        } catch (RequestException full) {
            if (!isAcceptedWhileFull(command)) {
                throw full;
            }
        }
        return submit(command);
    }

    @Override
    public Map<String, CursorState> cursors(String name) {
        return view.cursors(name);
    }

    @Override
    public int stateVersion() {
        return view.version();
    }

    /** Returns the version that the state should have. Version 3 is used only when needed, so that an upgrade can be taken back. */
    public int neededStateVersion() {
        HeapUsage usage = heap.usage();
        if (view.needsIndexFiles()
                || producers.needsUpgrade()
                || heap.smallestLimit().isStrainedByBatches(usage)) {
            return LogIndex.VERSION;
        }
        return dueRewind().map(Command::stateVersion).orElse(LogIndex.SETTINGS_VERSION);
    }

    /** Allows the commands of {@link LogIndex#SETTINGS_VERSION}. All members must support them. */
    public CompletableFuture<?> upgrade() {
        return upgrade(LogIndex.SETTINGS_VERSION);
    }

    /** Allows the commands of a version. All members must support them. */
    public CompletableFuture<?> upgrade(int stateVersion) {
        return submit(new Command.Upgrade(stateVersion));
    }

    @Override
    public CompletableFuture<LogInfo> change(Command command) {
        return submit(command).thenApply(result -> ((Result.Done) result).log());
    }

    @Override
    public CompletableFuture<?> compact(long logId) {
        return upkeep.compact(logId).exceptionally(failure -> {
            throw new CompletionException(
                    switch (failure.getCause()) {
                        case UncheckedIOException e ->
                            RequestException.of(ErrorCode.ERROR_CODE_NODE_FAILED, "this node " + e.getMessage());
                        case TimeoutException _ ->
                            RequestException.of(ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN, "no majority answered in time");
                        case null, default -> failure;
                    });
        });
    }

    @Override
    public CompletableFuture<Created> create(String name, Map<Setting, Long> settings, boolean ifAbsent) {
        try {
            requireRoom();
        } catch (RequestException full) {
            return createWhileFull(name, ifAbsent, full);
        }
        long nowMs;
        try {
            nowMs = nowMs();
        } catch (RequestException e) {
            return CompletableFuture.failedFuture(e);
        }
        Command create = settings.values().stream().allMatch(value -> value == 0)
                ? new Command.Create(nowMs, name)
                : new Command.Configure(nowMs, name, Command.ANY_LOG, true, settings);
        return change(create).thenApply(log -> new Created(log, true)).exceptionally(failure -> {
            if (ifAbsent
                    && failure.getCause() instanceof RequestException refused
                    && refused.detail().getCode() == ErrorCode.ERROR_CODE_LOG_EXISTS) {
                return new Created(
                        find(name).orElseThrow(() -> new CompletionException(RequestException.notFound(name))), false);
            }
            throw new CompletionException(failure);
        });
    }

    /** Answers for a log that exists without writing an entry. The barrier keeps a deposed leader from answering wrongly. */
    private CompletableFuture<Created> createWhileFull(String name, boolean ifAbsent, RequestException full) {
        if (find(name).isEmpty()) {
            return CompletableFuture.failedFuture(full);
        }
        return readBarrier().handle((_, failure) -> {
            // A failed barrier has changed nothing, so it must not look like an unknown outcome.
            LogInfo log = find(name).filter(_ -> failure == null).orElseThrow(() -> new CompletionException(full));
            if (!ifAbsent) {
                throw new CompletionException(
                        RequestException.of(ErrorCode.ERROR_CODE_LOG_EXISTS, "log '" + name + "' already exists"));
            }
            return new Created(log, false);
        });
    }

    // ---- time

    @Override
    public long nowMs() throws RequestException {
        return time().millis();
    }

    private Instant expiryTime() {
        try {
            return Instant.ofEpochMilli(time().earliestMs());
        } catch (RequestException e) {
            throw new CompletionException(e);
        }
    }

    private ClusterClock.Time time() throws RequestException {
        Optional<ClusterClock.Time> time = group.clock().await();
        if (time.isEmpty()) {
            requireLeader();
            throw elsewhere("has not heard the clocks of a majority");
        }
        return time.get();
    }

    /** Sets the time of the logs back if it is ahead of the clocks of a majority. Called regularly by one thread; does not block. */
    public void correctTime() {
        if (rewinding.isDone()
                && dueRewind()
                        .filter(rewind -> rewind.stateVersion() <= view.version())
                        .isPresent()) {
            rewinding = upkeep.rewind(this::dueRewind);
        }
    }

    private Optional<Command.Rewind> dueRewind() {
        return group.clock()
                .now()
                .filter(now -> now.agreed() && pages.index().needsRewind(now.millis()))
                .map(now -> new Command.Rewind(now.millis()));
    }

    // ---- state

    @Override
    public void addAppliedListener(LongConsumer listener) {
        group.addAppliedListener(listener);
    }

    @Override
    public void removeAppliedListener(LongConsumer listener) {
        group.removeAppliedListener(listener);
    }

    @Override
    public void addListener(LogIndex.Listener listener) {
        view.addListener(listener);
    }

    @Override
    public void removeListener(LogIndex.Listener listener) {
        view.removeListener(listener);
    }

    @Override
    public StatusResponse status() {
        return StatusAnswer.of(group, config, version, startedMs);
    }

    @Override
    public void close() {
        upkeep.close();
        batcher.close();
    }
}
