package io.walnut.node.service;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The only member of a group, with the real state and its entries in memory. A test can hold back entries and barriers. Thread-safe. */
public final class InMemoryMember implements RaftMember {
    private final LogsState replicated = new LogsState();
    private final Map<Long, ByteBuffer> entries = new ConcurrentHashMap<>();
    private final LogView view = new LogView(
            replicated, _ -> lsn -> Objects.requireNonNull(entries.get(lsn)).duplicate());
    private final ClusterClock clock = new ClusterClock(new OwnClock(), Environment.system());

    // Guarded by this.
    private final Queue<Runnable> held = new ArrayDeque<>();
    private final List<Command> missed = new ArrayList<>();
    private boolean holding;
    private CompletableFuture<Long> barrier = CompletableFuture.completedFuture(0L);

    private volatile String leaderId = "n1";
    private volatile long term = 1;
    private volatile Optional<String> stale = Optional.empty();

    InMemoryMember() {
        apply(new Command.Upgrade(StateVersion.latest()));
    }

    // ---- for tests

    /** Another leader has committed these commands. This member learns of them with its next barrier. */
    public synchronized void miss(Command... commands) {
        missed.addAll(List.of(commands));
    }

    /** Loads the snapshot of a member that has applied one more command. */
    public synchronized void loadSnapshotAfter(Command command) throws IOException {
        try (LogsState other = new LogsState()) {
            other.load(imageOf(replicated));
            ByteBuffer _ = other.apply(store(command.encode()), command.encode());
            replicated.load(imageOf(other));
        }
    }

    private static ByteBuffer imageOf(LogsState logs) throws IOException {
        var image = new ByteArrayOutputStream();
        logs.save(image);
        return ByteBuffer.wrap(image.toByteArray());
    }

    public synchronized void follow(String newLeader) {
        leaderId = newLeader;
        term++;
    }

    public void becomeStale(String why) {
        stale = Optional.of(why);
    }

    /** Makes barriers wait until the caller completes the result. */
    public synchronized CompletableFuture<Long> holdBarriers() {
        barrier = new CompletableFuture<>();
        return barrier;
    }

    public void failBarriers(String why) {
        holdBarriers().completeExceptionally(ServiceException.unavailable(why));
    }

    /** Applies no submitted entries until {@link #release}. */
    public synchronized void hold() {
        holding = true;
    }

    public synchronized boolean holdsEntries() {
        return !held.isEmpty();
    }

    /** Applies the held entries in order, and later ones at once. */
    public void release() {
        for (Runnable next = nextHeld(); next != null; next = nextHeld()) {
            next.run();
        }
    }

    private synchronized @Nullable Runnable nextHeld() {
        holding = holdsEntries();
        return held.poll();
    }

    private void apply(Command command) {
        Applied _ = applyEntry(command.encode());
    }

    private synchronized Applied applyEntry(ByteBuffer command) {
        long index = store(command);
        return new Applied(index, replicated.apply(index, command.duplicate()));
    }

    private long store(ByteBuffer command) {
        long index = entries.size();
        entries.put(index, command);
        return index;
    }

    // ---- for the node

    @Override
    public synchronized CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace) {
        ByteBuffer command = ByteBuffer.allocate(
                parts.stream().mapToInt(ByteBuffer::remaining).sum());
        parts.forEach(part -> command.put(part.duplicate()));
        return CompletableFuture.supplyAsync(() -> applyEntry(command.flip()), holding ? held::add : Runnable::run);
    }

    @Override
    public synchronized CompletableFuture<Long> readBarrier() {
        missed.forEach(this::apply);
        missed.clear();
        return barrier;
    }

    @Override
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        return stage(List.of(command), null);
    }

    @Override
    public void sync() {}

    @Override
    public Environment environment() {
        return Environment.system();
    }

    @Override
    public LogView logs() {
        return view;
    }

    @Override
    public ClusterClock clock() {
        return clock;
    }

    @Override
    public Optional<String> stale() {
        return stale;
    }

    @Override
    public long appliedIndex() {
        return entries.size() - 1L;
    }

    @Override
    public Optional<Long> expiryTimeMs() {
        return Optional.of(environment().millis());
    }

    @Override
    public boolean isReadyLeader() {
        return leaderId.equals("n1");
    }

    @Override
    public Optional<String> leader() {
        return Optional.of(leaderId);
    }

    @Override
    public long term() {
        return term;
    }

    @Override
    public long previousTerm() {
        return 0;
    }

    @Override
    public List<Member> members() {
        return List.of(new Member("n1", "", "", Member.State.VOTER, "", false));
    }

    @Override
    public Map<String, FollowerFields> followers() {
        return Map.of();
    }

    @Override
    public String history() {
        return "";
    }

    @Override
    public String historyInLog() {
        return "";
    }

    @Override
    public UpgradeSchedule upgradeSchedule() {
        return UpgradeSchedule.NONE;
    }

    @Override
    public void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next) {
        throw new IllegalStateException("the state has the latest version");
    }

    @Override
    public Optional<String> storageFull() {
        return Optional.empty();
    }

    @Override
    public long freeDiskBytes() {
        return Long.MAX_VALUE;
    }

    @Override
    public void reportHeap(long limitBytes, boolean nearlyFull) {}

    @Override
    public void reportArchive(boolean unavailable, boolean damaged, boolean shared) {}

    private final class OwnClock implements ClusterClock.Source {
        @Override
        public ClusterClock.@Nullable Survey survey() {
            return isReadyLeader() ? new ClusterClock.Survey(term(), List.of()) : null;
        }

        @Override
        public long stateTimeMs() {
            return replicated.state().timeMs();
        }
    }
}
