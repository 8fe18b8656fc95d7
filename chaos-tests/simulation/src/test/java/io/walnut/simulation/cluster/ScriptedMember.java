package io.walnut.simulation.cluster;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.task.Environment;
import io.walnut.simulation.model.EntryText;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** One run of a node's member of the {@link ScriptedGroup}, from its start to its crash. The driver applies the entries. */
final class ScriptedMember implements RaftMember {
    private static final long STALE_NANOS = Duration.ofMillis(2500).toNanos();
    private static final long BARRIER_TIMEOUT_NANOS = Duration.ofSeconds(3).toNanos();

    final SimulatedNode node;
    final LogsState replicated;
    private final ScriptedGroup group;
    private final LogView view;
    private final ClusterClock clock;
    private final Deque<Proposal> proposals = new ArrayDeque<>();
    private final NavigableMap<Long, CompletableFuture<Applied>> unanswered = new TreeMap<>();

    @SuppressWarnings("UndefinedEquals") // by identity, in the order of their arrival
    private final Map<CompletableFuture<Long>, Long> barriers = new LinkedHashMap<>();

    private final Map<String, ClusterClock.Report> clocks = new HashMap<>();

    boolean stopped;
    long applied;
    private long term;
    private String leaderId;
    private Long leaderErrorMs;
    private long readyIndex;
    private boolean applyDue;
    private boolean maintenanceDue;

    private record Proposal(ByteBuffer command, boolean sent, CompletableFuture<Applied> answer, Thread proposer) {}

    ScriptedMember(ScriptedGroup group, SimulatedNode node) throws IOException {
        this.group = group;
        this.node = node;
        this.replicated =
                new LogsState(node.disk.directory, node.config.snapshot().heapBatches());
        this.view = new LogView(replicated, _ -> node.disk::read);
        this.clock = new ClusterClock(new ClockSource(), node.environment);
        this.applied = node.disk.loadSnapshot(replicated);
        group.model.returns.loaded(applied);
        replicated.onWork(this::maintainSoon);
    }

    boolean isConnected() {
        return !stopped && node.cutOffSinceNanos < 0;
    }

    private boolean leads() {
        return !stopped && node.id.equals(leaderId);
    }

    // ---- for the group

    void follow(long newTerm, String newLeader) {
        if (newTerm > term) {
            leaderId = null;
            failProposals();
            proposals.clear();
            clocks.clear();
            term = newTerm;
            leaderId = newLeader;
            readyIndex = group.commitIndex();
        }
        applySoon();
    }

    /** The proposals stay, because a later leader may have received them. */
    void failProposals() {
        List<CompletableFuture<Applied>> waiting = new ArrayList<>(unanswered.values());
        proposals.forEach(proposal -> waiting.add(proposal.answer));
        unanswered.clear();
        waiting.forEach(answer ->
                answer.completeExceptionally(new SubmitException.OutcomeUnknown(node.id + " no longer leads", null)));
    }

    int sentProposals() {
        return (int) proposals.stream()
                .takeWhile(proposal -> proposal.sent || isConnected())
                .count();
    }

    void commit(int count) {
        for (int i = 0; i < count; i++) {
            Proposal next = proposals.remove();
            group.proposer = next.proposer;
            group.commit(term, group.scheduler.millis(), next.command);
            unanswered.put(group.commitIndex(), next.answer);
        }
    }

    void applySoon() {
        if (!applyDue && applied < group.commitIndex()) {
            applyDue = true;
            group.scheduler.after(leads() ? 0 : group.latencyNanos(), () -> {
                applyDue = false;
                if (isConnected()) {
                    long last =
                            applied + 1 + group.scheduler.random().nextLong(Math.max(1, group.commitIndex() - applied));
                    while (applied < Math.min(last, group.commitIndex())) {
                        applyNext();
                    }
                    passBarriers();
                    maintainSoon();
                    applySoon();
                }
            });
        }
    }

    private void applyNext() {
        long index = applied + 1;
        ScriptedGroup.Committed entry = group.entry(index);
        if (entry.command() != null) {
            node.disk.write(index, entry.command());
            ByteBuffer result = replicated.apply(index, entry.command().duplicate());
            check(result.equals(entry.result()), "replicas agree", () -> disagreement(index, entry, result));
            node.checkState(replicated.state());
        }
        applied = index;
        group.appliedIndex = Math.max(group.appliedIndex, index);
        Optional.ofNullable(unanswered.remove(index))
                .ifPresent(answer ->
                        answer.complete(new Applied(index, entry.result().duplicate())));
    }

    private String disagreement(long index, ScriptedGroup.Committed entry, ByteBuffer result) {
        try {
            return "entry " + index + " is "
                    + EntryText.of(group.model, Command.decode(entry.command().duplicate())) + ". "
                    + node.id + " has the result " + Result.decode(result.duplicate())
                    + ", and a replica that never restarts has "
                    + Result.decode(entry.result().duplicate());
        } catch (MalformedException e) {
            return node.id + " has another result for entry " + index + ": " + e;
        }
    }

    void passBarriers() {
        var passed = barriers.entrySet().stream()
                .filter(barrier -> barrier.getValue() <= applied)
                .map(Map.Entry::getKey)
                .toList();
        barriers.values().removeIf(index -> index <= applied);
        passed.forEach(barrier -> barrier.complete(applied));
    }

    void maintainSoon() {
        if (!maintenanceDue) {
            maintenanceDue = true;
            group.scheduler.after(10 * group.latencyNanos(), () -> {
                maintenanceDue = false;
                try {
                    if (!stopped && replicated.maintain(Long.MAX_VALUE)) {
                        maintainSoon();
                    }
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        }
    }

    // ---- for the node

    @Override
    public Environment environment() {
        return node.environment;
    }

    @Override
    public LogView logs() {
        return view;
    }

    @Override
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        if (!group.scheduler.isDriver()) {
            group.beforeProposal.accept(command.duplicate());
        }
        return stage(List.of(command), null);
    }

    @Override
    public CompletableFuture<Applied> stage(List<ByteBuffer> parts, AppendTrace trace) {
        if (!isReadyLeader()) {
            return CompletableFuture.failedFuture(notLeader());
        }
        ByteBuffer command = ByteBuffer.allocate(
                parts.stream().mapToInt(ByteBuffer::remaining).sum());
        parts.forEach(part -> command.put(part.duplicate()));
        proposals.add(new Proposal(command.flip(), isConnected(), new CompletableFuture<>(), Thread.currentThread()));
        group.commitSoon();
        return proposals.getLast().answer;
    }

    private SubmitException notLeader() {
        return new SubmitException.NotLeader(node.id + " does not lead", leaderId, null);
    }

    @Override
    public void sync() {}

    @Override
    public ClusterClock clock() {
        return clock;
    }

    @Override
    public CompletableFuture<Long> readBarrier() {
        var barrier = new CompletableFuture<Long>();
        long index = group.commitIndex();
        group.scheduler.after(group.latencyNanos(), () -> {
            if (isConnected() && group.leader().isPresent()) {
                barriers.put(barrier, index);
                passBarriers();
            }
            if (!barrier.isDone()) {
                group.scheduler.after(BARRIER_TIMEOUT_NANOS, () -> barrier.completeExceptionally(notLeader()));
            }
        });
        return barrier;
    }

    @Override
    public Optional<String> stale() {
        return node.cutOffSinceNanos >= 0 && group.scheduler.nanoTime() - node.cutOffSinceNanos > STALE_NANOS
                ? Optional.of("is cut off")
                : Optional.empty();
    }

    @Override
    public long appliedIndex() {
        return applied;
    }

    @Override
    public Optional<Long> expiryTimeMs() {
        if (leads()) {
            return clock.await().map(ClusterClock.Time::earliestMs);
        }
        // Like the real member, a follower asks the leader, and otherwise counts on from its last answer.
        group.leader()
                .filter(_ -> isConnected())
                .flatMap(leader -> leader.member.expiryTimeMs())
                .ifPresent(ms -> leaderErrorMs = ms - group.scheduler.millis());
        return Optional.of(
                leaderErrorMs == null ? node.environment.millis() : group.scheduler.millis() + leaderErrorMs);
    }

    @Override
    public boolean isReadyLeader() {
        return leads() && applied >= readyIndex;
    }

    @Override
    public Optional<String> leader() {
        return Optional.ofNullable(leaderId);
    }

    @Override
    public long term() {
        return term;
    }

    @Override
    public long previousTerm() {
        return group.previousTerm;
    }

    @Override
    public List<Member> members() {
        return group.nodes.stream().map(each -> each.membership).toList();
    }

    @Override
    public Map<String, FollowerFields> followers() {
        Map<String, FollowerFields> heard = new TreeMap<>();
        if (leads() && isConnected()) {
            group.connected()
                    .forEach(other ->
                            heard.put(other.id, new FollowerFields(other.diskFull, other.reportedVersion, 0, null)));
            heard.remove(node.id);
        }
        return heard;
    }

    @Override
    public String history() {
        return group.history;
    }

    @Override
    public String historyInLog() {
        return group.history;
    }

    @Override
    public UpgradeSchedule upgradeSchedule() {
        return group.schedule;
    }

    @Override
    public void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next) throws SubmitException {
        if (stopped || !group.leader().equals(Optional.of(node)) || !group.schedule.equals(expected)) {
            throw notLeader();
        }
        group.schedule = next;
    }

    @Override
    public Optional<String> storageFull() {
        return node.diskFull ? Optional.of("the disk is full") : Optional.empty();
    }

    @Override
    public long freeDiskBytes() {
        return node.diskFull ? 0 : 1L << 40;
    }

    @Override
    public void reportHeap(long limitBytes, boolean nearlyFull) {}

    @Override
    public void reportArchive(boolean unavailable, boolean damaged, boolean shared) {
        node.alarms = new SimulatedNode.ArchiveAlarms(unavailable, damaged, shared);
    }

    private final class ClockSource implements ClusterClock.Source {
        @Override
        public ClusterClock.Survey survey() {
            return leads()
                    ? new ClusterClock.Survey(
                            term,
                            group.nodes.stream()
                                    .filter(other -> !other.equals(node))
                                    .map(this::ask)
                                    .toList())
                    : null;
        }

        private ClusterClock.Voter ask(SimulatedNode other) {
            boolean answers = isConnected() && other.isRunning() && other.member.isConnected();
            if (answers) {
                long now = group.scheduler.nanoTime();
                clocks.put(other.id, new ClusterClock.Report(other.environment.millis(), now, now));
            }
            return new ClusterClock.Voter(clocks.get(other.id), !answers, () -> {});
        }

        @Override
        public long stateTimeMs() {
            return replicated.state().timeMs();
        }
    }
}
