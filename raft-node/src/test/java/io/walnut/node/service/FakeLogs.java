package io.walnut.node.service;

import com.google.protobuf.UnsafeByteOperations;
import io.walnut.node.append.AppendBatcher;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.ServiceException.Code;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.state.CursorState;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Logs in memory, with a real batcher in front of them and a switch that holds entries back. */
public final class FakeLogs implements LogReplica, LogLeader, AutoCloseable {
    private final TreeMap<String, LogInfo> logs = new TreeMap<>();
    private final Map<Long, List<StoredBatch>> batches = new HashMap<>();
    private final List<LogStateMachine.Listener> logListeners = new CopyOnWriteArrayList<>();
    /** How often each name was looked up. */
    private final Map<String, Integer> lookups = new HashMap<>();

    private final ArrayDeque<Runnable> held = new ArrayDeque<>();
    private final AppendBatcher<AppendReceipt> batcher;
    private final List<String> createdElsewhere = new ArrayList<>();
    private boolean holding;
    private volatile boolean leader = true;
    private volatile boolean reachable = true;
    private volatile CompletableFuture<Integer> barrier = CompletableFuture.completedFuture(0);
    private long applied;
    private long lastId;

    public FakeLogs(AppendBatcher.Bounds bounds) {
        batcher = new AppendBatcher<>((batches, _) -> entry(batches), bounds, new NodeMetrics(), Environment.system());
    }

    /** Returns a service layer over these logs. */
    public NodeService service(NodeConfig config, NodeMetrics metrics) {
        NodeStatus status = new NodeStatus(
                "test",
                "n1",
                "",
                0,
                "leader",
                1,
                "n1",
                0,
                0,
                0,
                0,
                0,
                false,
                false,
                "",
                0,
                StateVersion.latest(),
                null,
                List.of());
        return new NodeService(
                this,
                this,
                _ -> CompletableFuture.failedFuture(new UnsupportedOperationException()),
                () -> status,
                config,
                metrics);
    }

    public void setLeader(boolean leads) {
        leader = leads;
    }

    public void setReachable(boolean isReachable) {
        reachable = isReachable;
    }

    /** From now on entries enter the log and are not applied, until {@link #release}. */
    public synchronized void hold() {
        holding = true;
    }

    /** Applies what was held back, in order, and from then on at once. */
    public void release() {
        while (true) {
            Runnable next;
            synchronized (this) {
                next = held.poll();
                if (next == null) {
                    holding = false;
                    return;
                }
            }
            next.run();
        }
    }

    private CompletableFuture<List<AppendReceipt>> entry(List<AppendItem> entry) {
        CompletableFuture<List<AppendReceipt>> future = new CompletableFuture<>();
        Runnable apply = () -> {
            try {
                // One batch that the index of the logs calls malformed spoils the entry for all.
                Command _ = Command.decode(new Command.Append(1, entry).encode());
                future.complete(apply(entry));
            } catch (MalformedException e) {
                future.completeExceptionally(ServiceException.invalid(String.valueOf(e.getMessage())));
            }
        };
        synchronized (this) {
            if (holding) {
                held.add(apply);
                return future;
            }
        }
        apply.run();
        return future;
    }

    private List<AppendReceipt> apply(List<AppendItem> entry) {
        List<AppendReceipt> responses = new ArrayList<>();
        synchronized (this) {
            for (AppendItem batch : entry) {
                LogInfo log = byId(batch.logId());
                long first = log.endOffset();
                long next = first + batch.count();
                batches.computeIfAbsent(batch.logId(), _ -> new ArrayList<>())
                        .add(StoredBatch.newBuilder()
                                .setBaseOffset(first)
                                .setTimestampMs(1)
                                .setBatch(EncodedBatch.newBuilder()
                                        .setRecords(UnsafeByteOperations.unsafeWrap(batch.bytes()))
                                        .setCount(batch.count())
                                        .setCrc32C(batch.crc32c()))
                                .build());
                logs.put(
                        log.name(),
                        new LogInfo(log.id(), log.name(), log.startOffset(), next, log.sealed(), log.createdMs(), 1));
                responses.add(new AppendReceipt(first, next, 1, false, applied + 1));
            }
            applied++;
        }
        entry.forEach(item -> signal(item.logId()));
        return responses;
    }

    private LogInfo byId(long logId) {
        return logs.values().stream()
                .filter(log -> log.id() == logId)
                .findFirst()
                .orElseThrow();
    }

    private void signal(long logId) {
        logListeners.forEach(listener -> listener.changed(logId));
    }

    /** Loads a snapshot that lacks a log. */
    public void loadSnapshotWithout(String name) {
        synchronized (this) {
            logs.remove(name);
        }
        logListeners.forEach(LogStateMachine.Listener::replaced);
    }

    public synchronized int lookups(String name) {
        return lookups.getOrDefault(name, 0);
    }

    @Override
    public Environment environment() {
        return Environment.system();
    }

    @Override
    public synchronized Optional<LogInfo> find(String name) {
        lookups.merge(name, 1, Integer::sum);
        return Optional.ofNullable(logs.get(name));
    }

    @Override
    public synchronized Optional<LogInfo> find(long logId) {
        return logs.values().stream().filter(log -> log.id() == logId).findFirst();
    }

    @Override
    public synchronized long catalogVersion() {
        return 2 * lastId - logs.size();
    }

    @Override
    public synchronized LogSettings settings(long logId) {
        return LogSettings.KEEP_ALL;
    }

    @Override
    public synchronized String attributes(long logId) {
        return "";
    }

    @Override
    public synchronized Optional<ProducerPosition> producer(long logId, long producerId) {
        return Optional.empty();
    }

    @Override
    public void requireStateVersion(int version) {}

    @Override
    public synchronized List<LogInfo> list(String prefix, String after, int limit) {
        return logs.tailMap(after, false).values().stream()
                .filter(log -> log.name().startsWith(prefix))
                .limit(limit)
                .toList();
    }

    @Override
    public synchronized RecordPage read(LogInfo log, PageReader.Query query, Consumer<Runnable> release) {
        long fromOffset = query.fromOffset();
        long maxRecords = Math.min(query.maxRecords(), query.toOffset() - fromOffset);
        long next = fromOffset;
        List<RecordPage.Run> found = new ArrayList<>();
        long bytes = 0;
        for (StoredBatch batch : batches.getOrDefault(log.id(), List.of())) {
            long end = batch.getBaseOffset() + batch.getBatch().getCount();
            boolean wanted = end > fromOffset
                    && (maxRecords > Long.MAX_VALUE - fromOffset || batch.getBaseOffset() < fromOffset + maxRecords);
            if (wanted && (found.isEmpty() || bytes < query.maxBytes())) {
                EncodedBatch encoded = batch.getBatch();
                found.add(new RecordPage.Run(
                        batch.getBaseOffset(),
                        encoded.getCount(),
                        batch.getTimestampMs(),
                        encoded.getRecords().asReadOnlyByteBuffer(),
                        encoded.getCrc32C()));
                next = end;
                bytes += batch.getBatch().getRecords().size();
            }
        }
        return new RecordPage(found, OffsetRanges.NONE, next);
    }

    @Override
    public Optional<String> stale() {
        return reachable ? Optional.empty() : Optional.of("has lost its leader");
    }

    @Override
    public CompletableFuture<?> readBarrier() {
        if (!reachable) {
            return CompletableFuture.failedFuture(ServiceException.of(Code.UNAVAILABLE, "no majority"));
        }
        List<String> created;
        synchronized (this) {
            created = List.copyOf(createdElsewhere);
            createdElsewhere.clear();
        }
        for (String name : created) {
            synchronized (this) {
                logs.remove(name);
            }
            CreatedLog _ = create(name, Map.of(), false).join();
        }
        return barrier;
    }

    /** Makes barriers wait until the caller completes the result. */
    public CompletableFuture<Integer> holdBarriers() {
        barrier = new CompletableFuture<>();
        return barrier;
    }

    /** Another node has created the log, after a delete where there was one; this node learns of it with the next barrier. */
    public synchronized void createElsewhere(String name) {
        createdElsewhere.add(name);
    }

    @Override
    public void requireLeader() throws ServiceException {
        if (!leader) {
            throw ServiceException.notLeader("n1", Optional.of("n2"));
        }
    }

    @Override
    public CompletableFuture<AppendReceipt> append(AppendItem batch, long deadlineNanos, Runnable admitted) {
        return batcher.append(batch, deadlineNanos, admitted);
    }

    @Override
    public CompletableFuture<CreatedLog> create(
            String name, Map<LogPolicy.Setting, Long> settings, boolean ifAbsent, long requestId) {
        LogInfo existing;
        synchronized (this) {
            existing = logs.get(name);
            if (existing == null) {
                LogInfo log = new LogInfo(++lastId, name, 0, 0, false, 1, 0);
                logs.put(name, log);
                return CompletableFuture.completedFuture(new CreatedLog(log, true));
            }
        }
        return ifAbsent
                ? CompletableFuture.completedFuture(new CreatedLog(existing, false))
                : CompletableFuture.failedFuture(ServiceException.of(Code.LOG_EXISTS, "exists"));
    }

    @Override
    public CompletableFuture<LogInfo> change(Command command) {
        return switch (command) {
            case Command.Seal(String name, long id) ->
                change(name, id, log -> new LogInfo(log.id(), name, log.startOffset(), log.endOffset(), true, 1, 1));
            case Command.Trim(String name, long id, long before) ->
                change(name, id, log -> new LogInfo(log.id(), name, before, log.endOffset(), log.sealed(), 1, 1));
            case Command.Delete(String name, long id) -> change(name, id, _ -> null);
            default -> throw new IllegalArgumentException("not here: " + command);
        };
    }

    @Override
    public Optional<LogDetails> details(String name) {
        return find(name).map(log -> new LogDetails(log, LogSettings.KEEP_ALL, 0, 0, Map.of()));
    }

    @Override
    public CompletableFuture<Result> apply(Command command) {
        throw new IllegalArgumentException("not here: " + command);
    }

    @Override
    public long stableOffset(LogInfo log) {
        return log.endOffset();
    }

    @Override
    public List<OpenTransaction> openTransactions(long logId) {
        return List.of();
    }

    @Override
    public Optional<TransactionInfo> transaction(String id) {
        return Optional.empty();
    }

    @Override
    public List<TransactionInfo> transactions() {
        return List.of();
    }

    @Override
    public Optional<Long> skipToRecordTime(long logId, long fromOffset, long toOffset, long timeMs) {
        return Optional.of(fromOffset);
    }

    @Override
    public Optional<Long> highestRecordTime(long logId, long toOffset) {
        return Optional.of(Long.MIN_VALUE);
    }

    @Override
    public int stateVersion() {
        return StateVersion.latest();
    }

    @Override
    public Map<String, CursorState> cursors(String name) {
        return Map.of();
    }

    @Override
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return Optional.empty();
    }

    private CompletableFuture<LogInfo> change(String name, long logId, Function<LogInfo, @Nullable LogInfo> change) {
        LogInfo log;
        synchronized (this) {
            log = logs.get(name);
            if (log == null || (logId != Command.ANY_LOG && logId != log.id())) {
                return CompletableFuture.failedFuture(ServiceException.notFound(name));
            }
            LogInfo changed = change.apply(log);
            if (changed == null) {
                logs.remove(name);
            } else {
                logs.put(name, changed);
                log = changed;
            }
        }
        signal(log.id());
        return CompletableFuture.completedFuture(log);
    }

    @Override
    public void addListener(LogStateMachine.Listener listener) {
        logListeners.add(listener);
    }

    @Override
    public void removeListener(LogStateMachine.Listener listener) {
        logListeners.remove(listener);
    }

    public int listeners() {
        return logListeners.size();
    }

    @Override
    public long nowMs() {
        return System.currentTimeMillis();
    }

    @Override
    public void close() {
        batcher.close();
    }

    @Override
    public Extents archived(long logId) {
        return Extents.NONE;
    }

    @Override
    public void checkConfigured(Map<LogPolicy.Setting, Long> settings) {}

    @Override
    public long writerEpoch(long logId) {
        return 0;
    }

    @Override
    public LogPolicy policy(long logId) {
        return LogPolicy.NONE;
    }

    @Override
    public Backlogs backlogs() {
        return new Backlogs(new LogStateMachine());
    }

    @Override
    public long recordsFrom(LogInfo log, long offset) {
        return log.endOffset() - Math.max(offset, log.startOffset());
    }

    @Override
    public Compaction compaction(long logId) {
        return Compaction.NONE;
    }

    @Override
    public long compactedRecords(long logId) {
        return 0;
    }

    @Override
    public synchronized long appliedIndex() {
        return applied;
    }

    @Override
    public OptionalLong creationRequest(long logId) {
        return OptionalLong.of(0);
    }

    @Override
    public Optional<RecordPage.Run> newestRecord(LogInfo log, ByteBuffer key, long deadlineNanos) {
        throw new UnsupportedOperationException();
    }

    @Override
    public boolean mayHaveUnstableRecord(LogInfo log, ByteBuffer key, long deadlineNanos) {
        throw new UnsupportedOperationException();
    }

    @Override
    public long keyWriteCount() {
        throw new UnsupportedOperationException();
    }

    @Override
    public Optional<LogInfo> idempotencyLog() {
        throw new UnsupportedOperationException();
    }
}
