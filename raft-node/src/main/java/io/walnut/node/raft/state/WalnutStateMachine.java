package io.walnut.node.raft.state;

import io.walnut.node.metrics.NodeEvents;
import io.walnut.node.raft.entry.EntryId;
import io.walnut.node.raft.state.StateStorage.SnapshotPoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.function.CheckedSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts a {@link ReplicatedState} to Ratis's state machine. Applying a command does no I/O, and everything that needs the disk is
 * passed on to a {@link StateStorage}.
 *
 * <p>Threads: one thread at a time applies commands, captures the state for snapshots and reloads it. Another one writes
 * the snapshots. Ratis calls {@link #pause} from a third, with the server's lock held.
 */
public final class WalnutStateMachine extends BaseStateMachine implements Applier.Commands, Applier.Snapshots {
    private static final Logger LOG = LoggerFactory.getLogger(WalnutStateMachine.class);

    private final ReplicatedState state;
    private final StateStorage storage;
    private final AppliedSignal applied;
    private final SkipRule skipRule;
    private final ScheduledExecutorService timer;
    private final Consumer<Throwable> onLogFailed;
    private final PendingCommands pending = new PendingCommands();

    /** Total size of the commands applied since the last snapshot. */
    private final AtomicLong bytesSinceSnapshot = new AtomicLong();

    /** Called with the index of each applied command and configuration. Set by {@link #initialize}. */
    private volatile LongConsumer commitMarks = _ -> {};

    private volatile RaftServer.@Nullable Division division;
    private volatile @Nullable Duration snapshotPause;

    /** The configuration entry in force, serialized. Owned by the applying thread. */
    private ByteBuffer configuration = ByteBuffer.allocate(0);

    /** @param timer runs the delayed work of {@link CommitMarks} */
    public WalnutStateMachine(
            ReplicatedState state,
            StateStorage storage,
            AppliedSignal applied,
            SkipRule skipRule,
            ScheduledExecutorService timer,
            Consumer<Throwable> onLogFailed) {
        this.state = state;
        this.storage = storage;
        this.applied = applied;
        this.skipRule = skipRule;
        this.timer = timer;
        this.onLogFailed = onLogFailed;
    }

    // ---- lifecycle

    @Override
    public void initialize(RaftServer server, RaftGroupId groupId, RaftStorage raftStorage) throws IOException {
        super.initialize(server, groupId, raftStorage);
        RaftServer.Division member = server.getDivision(groupId);
        division = member;
        CommitMarks marks = new CommitMarks(member, timer);
        commitMarks = index -> {
            if (!skipRule.isTentative()) { // a mark proves that the entries before it were applied, or skipped for good
                marks.applied(index);
            }
        };
        getLifeCycle()
                .startAndTransition(
                        () -> storage.open(server, groupId, raftStorage, this::continueFrom), IOException.class);
    }

    /** May be called again while paused, because Ratis pauses once per installation, even if the previous one never completed. */
    @Override
    public void pause() {
        try {
            storage.beforeInstall();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot make the received snapshot durable", e);
        }
    }

    /** Continues from an installed snapshot, in the thread that applies entries. Ratis tells the log of it in parallel. */
    @Override
    public void reinitialize() throws IOException {
        storage.loadInstalled().ifPresent(this::continueFrom);
    }

    private void continueFrom(SnapshotPoint snapshot) {
        configuration = snapshot.configuration();
        try {
            skipRule.loaded(LogEntryProto.parseFrom(configuration.duplicate()));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot decode the configuration of the snapshot", e);
        }
        setLastAppliedTermIndex(snapshot.last());
        bytesSinceSnapshot.set(0);
        applied.advance(snapshot.last().getIndex());
    }

    @Override
    public void close() {
        pending.close();
        storage.storeTerms();
        getLifeCycle().checkStateAndClose();
    }

    // ---- commands

    /** Returns the commands whose results this state machine hands to their callers. */
    public PendingCommands pending() {
        return pending;
    }

    /** Throws while neither a new command nor a snapshot may depend on the state. See {@link SkipRule#isTentative}. */
    public void requireNoTentativeSkip() throws IOException {
        if (skipRule.isTentative()) {
            throw new IOException("this node is skipping entries that cannot be applied; try again");
        }
    }

    @Override
    public void notifyNotLeader(Collection<TransactionContext> unused) {
        pending.abandon(getId() + " is no longer the leader");
    }

    /** {@link Applier} does not call this, but the inherited method would ignore the command. */
    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
        throw new IllegalStateException("entry " + transaction.getLogEntry().getIndex() + " has bypassed the applier");
    }

    @Override
    public boolean mayApply(long index, ByteBuffer command) {
        RaftServer.Division member = division;
        return pending.isNext(index)
                || (!skipRule.holds(index)
                        && (state.mayApply(command)
                                || member == null
                                || member.getRaftConf().getPeer(getId(), RaftPeerRole.FOLLOWER) != null));
    }

    @Override
    public void apply(long term, long index, ByteBuffer command) {
        int size = command.remaining();
        storage.recordCommand(term, index, command);
        ByteBuffer result;
        try {
            result = skipRule.skips(index) ? ByteBuffer.allocate(0) : state.apply(index, command);
        } catch (RuntimeException e) {
            if (e instanceof ApplyFailedException) {
                skipRule.failed(term, index);
            }
            onLogFailed.accept(e); // otherwise the node would end with no more than "Ratis has closed the group"
            throw e;
        }
        bytesSinceSnapshot.addAndGet(size);
        updateLastAppliedTermIndex(new EntryId(term, index));
        applied.advance(index);
        commitMarks.accept(index);
        pending.applied(term, index, result);
    }

    /** Every term begins with an entry that is not a command, so every change of term passes through here. */
    @Override
    public void notifyTermIndexUpdated(long term, long index) {
        storage.recordTerm(getLastAppliedTermIndex(), TermIndex.valueOf(term, index));
        updateLastAppliedTermIndex(term, index);
        applied.advance(index);
    }

    @Override
    public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto change) {
        LogEntryProto entry = LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(index)
                .setConfigurationEntry(change)
                .build();
        try {
            skipRule.applied(entry);
        } catch (IllegalStateException e) {
            onLogFailed.accept(e);
            throw e;
        }
        configuration = entry.toByteString().asReadOnlyByteBuffer();
        commitMarks.accept(index);
    }

    @Override
    public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto failedEntry) {
        onLogFailed.accept(cause);
    }

    // ---- snapshots

    @Override
    public long takeSnapshot() throws IOException {
        return beginSnapshot().get();
    }

    /** Only captures the state. The returned task writes the snapshot while entries are applied, and makes it durable. */
    @Override
    public CheckedSupplier<Long, IOException> beginSnapshot() throws IOException {
        long begin = System.nanoTime();
        TermIndex at = getLastAppliedTermIndex();
        if (at.getIndex() < 0) {
            return () -> RaftLog.INVALID_LOG_INDEX;
        }
        requireNoTentativeSkip();
        SnapshotPoint point = new SnapshotPoint(at, configuration);
        long bytes = bytesSinceSnapshot.get();
        ReplicatedState.Capture capture = state.capture();
        snapshotPause = Duration.ofNanos(System.nanoTime() - begin);
        return () -> {
            try (capture) {
                storage.writeSnapshot(point, capture);
            }
            bytesSinceSnapshot.updateAndGet(all -> Math.max(0, all - bytes));
            NodeEvents.snapshotTaken(at.getIndex(), System.nanoTime() - begin);
            LOG.info("{}: snapshot at {} took {} ms", getId(), at, (System.nanoTime() - begin) / 1_000_000);
            return at.getIndex();
        };
    }

    @Override
    public StateMachineStorage getStateMachineStorage() {
        return storage.snapshots();
    }

    /** Returns for how long the last snapshot held up applying, if one has been taken since the start. */
    public Optional<Duration> snapshotPause() {
        return Optional.ofNullable(snapshotPause);
    }

    /** Returns the total size of the commands applied since the last snapshot. */
    public long bytesSinceSnapshot() {
        return bytesSinceSnapshot.get();
    }
}
