package io.walnut.simulation.cluster;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.ReplicatedLogs;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.service.NodeService;
import io.walnut.node.simulation.SimulatedEnvironment;
import io.walnut.simulation.model.Operation;
import io.walnut.simulation.model.StateRules;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** A machine that runs the real {@link ReplicatedLogs} and {@link NodeService}. Only the driver may start and crash it. */
public final class SimulatedNode {
    public static final long LARGE_HEAP_BYTES = 256 << 20;

    public final String id;
    public final SimulatedEnvironment environment;
    public final NodeConfig config;
    public final MemberDisk disk;
    public boolean diskFull;

    /** Takes effect at the next start. */
    public long heapBytes = LARGE_HEAP_BYTES;

    /** Receives the state after each command that this node has applied. */
    public Consumer<LogStateMachine> afterCommand = _ -> {};

    public ArchiveAlarms alarms = ArchiveAlarms.NONE;

    /** The newest version of the state that the leader hears from this node. */
    public int reportedVersion = StateVersion.latest();

    final Member membership;
    ScriptedMember member;
    long cutOffSinceNanos = -1;
    private final ScriptedGroup group;
    private Running running;

    public record ArchiveAlarms(boolean unavailable, boolean damaged, boolean shared) {
        public static final ArchiveAlarms NONE = new ArchiveAlarms(false, false, false);
    }

    /** The parts of one run of a node. */
    public record Running(
            SimulatedNode node, RaftMember member, ReplicatedLogs logs, NodeService service, NodeMetrics metrics) {
        public boolean hasCrashed() {
            return ((ScriptedMember) member).stopped;
        }
    }

    SimulatedNode(ScriptedGroup group, String id, Path directory) throws IOException {
        this.group = group;
        this.id = id;
        this.environment = new SimulatedEnvironment(group.scheduler, id);
        this.disk = new MemberDisk(directory);
        this.membership = new Member(id, id + ":7421", id + ":7420", Member.State.VOTER, "", false);
        Map<String, String> settings = new TreeMap<>(group.settings);
        settings.put("node.id", id);
        settings.put("node.data-dir", directory.toString());
        settings.put("node.bind-host", "127.0.0.1");
        settings.put("cluster.id", "simulation");
        settings.put("cluster.peers", id + "=127.0.0.1:7421:7420");
        settings.put("tier.location", directory.resolveSibling("never-opened").toString());
        try {
            this.config = NodeConfig.load(null, Map.of(), settings);
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e);
        }
    }

    public Path keyDirectory() {
        return disk.directory.resolve("keys");
    }

    public boolean isRunning() {
        return running != null && !member.stopped;
    }

    public Optional<Running> running() {
        return isRunning() ? Optional.of(running) : Optional.empty();
    }

    public void start() throws IOException {
        var started = new ScriptedMember(group, this);
        var metrics = new NodeMetrics();
        ObjectStore store = group.store.client(environment, () -> started.stopped);
        var logs = new ReplicatedLogs(
                started,
                new ReplicatedLogs.Resources(heapBytes, disk.directory, keyDirectory(), Optional.of(store)),
                config,
                metrics);
        var service = new NodeService(
                logs.replica(),
                logs.leader(),
                logs::compact,
                () -> {
                    throw new UnsupportedOperationException("the status is not simulated");
                },
                config,
                metrics);
        member = started;
        running = new Running(this, started, logs, service, metrics);
        group.changed();
    }

    /** From here on, nothing that this run does reaches the group, the store or a client. */
    void disconnectForGood() {
        if (member != null) {
            member.stopped = true;
        }
    }

    /** Does nothing if the node is down. Its parts are closed only to end their threads. */
    public void crash() throws IOException {
        if (running != null) {
            Running parts = running;
            running = null;
            disconnectForGood();
            member.failProposals();
            group.changed();
            var closed = CompletableFuture.runAsync(
                    () -> {
                        parts.service.close();
                        parts.logs.close();
                    },
                    environment::startVirtual);
            try (LogsState _ = member.replicated) {
                check(group.scheduler.runUntil(closed::isDone, Duration.ofSeconds(30)), "a node stops", () -> id);
            }
        }
    }

    public boolean isCutOff() {
        return cutOffSinceNanos >= 0;
    }

    /** Cuts the node off from the other members, but not from clients or the store. A leader does not notice its successor. */
    public void setCutOff(boolean cutOff) {
        cutOffSinceNanos = cutOff ? group.scheduler.nanoTime() : -1;
        group.changed();
    }

    public void takeSnapshot() throws IOException {
        takeSnapshot(true);
    }

    public void takeSnapshot(boolean clean) throws IOException {
        if (member.applied >= 0) { // as in a real node
            disk.takeSnapshot(member.replicated, member.applied, clean);
            checkSnapshot(disk.snapshot().orElseThrow());
        }
    }

    /** Does at once what a node's maintenance does from time to time. */
    public void maintainIndex() throws IOException {
        while (member.replicated.maintain(Long.MAX_VALUE)) {}
    }

    /** Few snapshots are ever loaded by a node, so each one is loaded here. */
    private void checkSnapshot(MemberDisk.Snapshot snapshot) throws IOException {
        StateRules.checkSnapshot(
                snapshot.image().newInput(),
                snapshot.files(),
                group.newDirectory(),
                StateRules.answers(member.replicated.state()));
        if (member.applied == group.commitIndex()) {
            group.model.arose(Operation.SNAPSHOT);
            StateRules.checkSameAsReplica(member.replicated.state(), group.model);
        }
    }

    /** The model checks its own replica after every command. A member differs only in having files, which change less often. */
    void checkState(LogStateMachine state) {
        if (member.applied % 8 == 0) {
            StateRules.checkInvariants(id, state);
        }
        afterCommand.accept(state);
    }

    /** Returns false unless this is a running follower that is behind the leader. */
    public boolean installSnapshotOf(SimulatedNode leader) throws IOException {
        if (!isRunning() || member.isReadyLeader() || member.applied >= leader.member.applied) {
            return false;
        }
        leader.takeSnapshot();
        disk.install(leader.disk.snapshot().orElseThrow(), leader.disk.entries());
        member.applied = disk.loadSnapshot(member.replicated);
        group.model.returns.loaded(member.applied);
        member.passBarriers();
        member.maintainSoon();
        return true;
    }
}
