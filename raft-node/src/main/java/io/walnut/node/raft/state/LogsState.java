package io.walnut.node.raft.state;

import io.walnut.node.heap.HeapBudget;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.PackCommands;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The named logs, as the replicated state of the Raft group, with their index files in {@code index/} of the group's directory. */
public final class LogsState implements ReplicatedState, AutoCloseable {
    public static final String DIRECTORY = "index";

    private static final Logger LOG = LoggerFactory.getLogger(LogsState.class);
    private static final int MAX_NAMED_LOGS = 10;
    private static final Duration LOAD_TIMEOUT = Duration.ofMinutes(10);

    private final List<LogStateMachine.Listener> listeners = new CopyOnWriteArrayList<>();

    /** Incomplete while an image is being loaded. */
    private volatile CompletableFuture<LogStateMachine> latest =
            CompletableFuture.completedFuture(observed(new LogStateMachine()));

    private final @Nullable Path directory;
    private final long heapBatches;
    private volatile Predicate<Command> packCondition = _ -> false;
    private volatile Runnable wake = () -> {};
    private volatile @Nullable HeapShortage shortage;
    private final HeapBudget.Account heap = HeapBudget.OF_PROCESS.open(Long.MAX_VALUE);

    /** Maintains the files of the current state; null until that state can have files. Written under the monitor. */
    private volatile @Nullable IndexMaintenance maintenance;

    private volatile int snapshotVersion;
    private boolean closed; // guarded by this

    /** Creates a state that keeps everything in the heap, and cannot load a snapshot that has index files. */
    public LogsState() {
        this.directory = null;
        this.heapBatches = Long.MAX_VALUE;
    }

    /** @param heapBatches see {@link IndexMaintenance#HEAP_BATCHES} */
    public LogsState(Path group, long heapBatches) {
        this.directory = group.resolve(DIRECTORY);
        this.heapBatches = heapBatches;
    }

    /** Returns whether the heap has so many batches that the state should be switched to the version with index files. */
    public boolean needsIndexFiles() {
        return IndexMaintenance.needsUpgrade(state(), heapBatches);
    }

    /** Returns whether the state has switched to a version that only a new snapshot protects from older releases. */
    public boolean wasUpgradedSinceSnapshot() {
        int version = state().version();
        return snapshotVersion < version && version == StateVersion.INDEX_FILES;
    }

    @Override
    public int version() {
        CompletableFuture<LogStateMachine> current = latest;
        return current.state() == Future.State.SUCCESS ? current.resultNow().version() : snapshotVersion;
    }

    /** Returns the object that maintains the files of the current state, or empty if that state cannot have files. */
    public Optional<IndexMaintenance> maintenance() {
        return Optional.ofNullable(maintenance);
    }

    /** Sets what is called, from any thread, when {@link #maintain} has work to do. */
    public void onWork(Runnable action) {
        wake = action;
    }

    /** Makes an {@link IndexMaintenance#step}. Must not be called before the latest snapshot is loaded, whose files it would delete. */
    public boolean maintain(long freeBytes) throws IOException {
        IndexMaintenance current;
        synchronized (this) {
            CompletableFuture<LogStateMachine> loaded = latest;
            if (maintenance == null && !closed && directory != null && loaded.state() == Future.State.SUCCESS) {
                LogStateMachine state = loaded.resultNow();
                if (state.supports(StateVersion.INDEX_FILES)) {
                    attach(state, null);
                }
            }
            current = maintenance;
        }
        return current != null && current.step(freeBytes);
    }

    private synchronized void attach(LogStateMachine state, @Nullable Path snapshot) throws IOException {
        if (directory == null || closed) {
            throw new IOException("the named logs have index files, but no open directory for them");
        }
        maintenance =
                new IndexMaintenance(state, FileChannelStorage.at(directory), snapshot, heapBatches, () -> wake.run());
    }

    private synchronized void detach() throws IOException {
        IndexMaintenance old = maintenance;
        maintenance = null;
        if (old != null) {
            old.close();
        }
    }

    /** Closes the index files. */
    @Override
    public synchronized void close() throws IOException {
        closed = true;
        heap.close();
        detach();
    }

    /**
     * Returns the current state. After a snapshot has been installed, this is another object. Blocks while it is being loaded: an
     * empty or partial state would tell readers and the cleaner that records are gone.
     *
     * @throws IllegalStateException if loading or a command has failed, which also stops the member
     */
    public LogStateMachine state() {
        CompletableFuture<LogStateMachine> current = latest;
        try {
            return current.isDone()
                    ? current.join()
                    : current.copy()
                            .orTimeout(LOAD_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                            .join();
        } catch (CompletionException e) {
            throw new IllegalStateException("the named logs are not available: " + e.getCause(), e);
        }
    }

    /** Adds a listener to the current state and all later ones. */
    public void addListener(LogStateMachine.Listener listener) {
        listeners.add(listener);
    }

    public void removeListener(LogStateMachine.Listener listener) {
        listeners.remove(listener);
    }

    private LogStateMachine observed(LogStateMachine state) {
        state.addListener(new LogStateMachine.Listener() {
            @Override
            public void changed(long logId) {
                listeners.forEach(listener -> listener.changed(logId));
            }

            @Override
            public void removed(long lsn, int bytes) {
                listeners.forEach(listener -> listener.removed(lsn, bytes));
            }

            @Override
            public void nameChanged(NameChange change) {
                listeners.forEach(listener -> listener.nameChanged(change));
            }
        });
        return state;
    }

    /**
     * Sets the condition under which a non-voting member may apply a command that adds or sweeps packs. Until this call, it applies none.
     */
    public void applyPacksOnlyIf(Predicate<Command> condition) {
        packCondition = condition;
    }

    /** Members must agree on this, so it does not change with the release. */
    @Override
    public boolean hasTime(ByteBuffer command) {
        try {
            Command decoded = Command.decode(command.duplicate());
            return decoded instanceof Command.Append
                    || decoded instanceof Command.AtomicAppend
                    || decoded instanceof Command.Create;
        } catch (MalformedException | RuntimeException e) {
            return false; // the error is reported when the command is applied
        }
    }

    @Override
    public boolean mayApply(ByteBuffer command) {
        Optional<Command> decoded = PackCommands.decode(command);
        return decoded.isEmpty() || packCondition.test(decoded.get());
    }

    @Override
    public ByteBuffer apply(long lsn, ByteBuffer command) {
        LogStateMachine state = state();
        ByteBuffer result;
        try {
            result = state.apply(lsn, command).encode();
        } catch (UnsupportedCommandException | OutOfMemoryError e) {
            throw e; // skipping the command is no remedy for these
        } catch (RuntimeException | Error e) {
            var failure = new ApplyFailedException(lsn, describe(command, state), e);
            latest = CompletableFuture.failedFuture(failure); // readers must not see half of a command
            throw failure;
        }
        checkHeap(state);
        return result;
    }

    /** Names the kind of a command and, for the frequent kinds, its logs, so that an operator can find its sender. */
    private static String describe(ByteBuffer encoded, LogStateMachine state) {
        try {
            Command command = Command.decode(encoded);
            Stream<Long> ids = switch (command) {
                case Command.Append append -> append.items().stream().map(Command.AppendItem::logId);
                case Command.AtomicAppend all -> all.items().stream().map(Command.AppendItem::logId);
                case Command.Retain retain -> retain.logs().stream().map(Command.Retain.Due::logId);
                case Command.Expire expire -> expire.logIds().stream();
                case Command.ForgetProducers forget -> forget.logIds().stream();
                case Command.Compact compact -> Stream.of(compact.logId());
                default -> Stream.empty();
            };
            String logs = ids.flatMap(id -> state.logs().describe(id).stream())
                    .map(LogInfo::name)
                    .distinct()
                    .limit(MAX_NAMED_LOGS)
                    .collect(Collectors.joining(", "));
            return command.kind() + (logs.isEmpty() ? "" : " for " + logs);
        } catch (MalformedException | RuntimeException e) {
            return "an unknown command";
        }
    }

    /** From now on, counts the state in the budget of the heap, and logs how much heap the node needs if the state outgrows this one. */
    public void watchHeap(long heapBytes) {
        shortage = new HeapShortage(heapBytes);
    }

    private void checkHeap(LogStateMachine state) {
        HeapShortage watched = shortage;
        if (watched != null) {
            HeapUsage usage = state.heapUsage();
            heap.set(usage.bytes());
            watched.check(usage).ifPresent(LOG::error);
        }
    }

    /** Does not block. Until an image is loaded, every entry counts as needed. */
    @Override
    public long neededLsn() {
        CompletableFuture<LogStateMachine> current = latest;
        return current.state() == Future.State.SUCCESS
                ? current.resultNow().batches().neededLsn()
                : 0;
    }

    /** See {@code BackupMarks.keptFrom}. Does not block; while a snapshot is being loaded, every entry counts as kept. */
    public long keptForBackups(long nowMs) {
        CompletableFuture<LogStateMachine> current = latest;
        return current.state() == Future.State.SUCCESS
                ? current.resultNow().backups().keptFrom(nowMs)
                : 0;
    }

    @Override
    public void save(OutputStream out) throws IOException {
        state().save(out);
    }

    @Override
    public Capture capture() {
        snapshotVersion = state().version();
        ImageCapture image = state().capture();
        return new Capture() {
            @Override
            public long neededLsn() {
                return image.neededLsn();
            }

            @Override
            public List<String> linkFilesInto(Path snapshot) throws IOException {
                image.linkFilesInto(snapshot);
                return image.files();
            }

            @Override
            public void writeTo(OutputStream out) throws IOException {
                image.writeTo(out);
            }

            @Override
            public void close() {
                image.close();
            }
        };
    }

    @Override
    public void load(ByteBuffer image) throws IOException {
        byte[] bytes = new byte[image.remaining()];
        image.get(bytes);
        load(new ByteArrayInputStream(bytes));
    }

    @Override
    public void load(InputStream image) throws IOException {
        replace(image, null);
    }

    @Override
    public void load(InputStream image, Path snapshot) throws IOException {
        replace(image, snapshot);
    }

    /** Releases the old index first, because the heap may not have room for two. */
    private void replace(InputStream image, @Nullable Path snapshot) throws IOException {
        var loading = new CompletableFuture<LogStateMachine>();
        latest = loading;
        try {
            detach();
            LogStateMachine loaded = observed(LogStateMachine.load(image));
            if (loaded.batches().fileCount() > 0) {
                attach(loaded, snapshot);
            }
            snapshotVersion = loaded.version();
            checkHeap(loaded);
            loading.complete(loaded);
            listeners.forEach(LogStateMachine.Listener::replaced);
        } catch (MalformedException e) {
            loading.completeExceptionally(e);
            throw new IOException("cannot load the named logs from the snapshot: " + e.getMessage(), e);
        } catch (IOException | RuntimeException | Error e) {
            loading.completeExceptionally(e);
            throw e;
        }
    }
}
