package io.walnut.simulation.cluster;

import com.google.common.io.Closer;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.simulation.model.Model;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.command.Command;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * Three nodes on a scripted log in place of Raft. The script keeps Raft's guarantees: committed entries never change, and only a leader with a
 * majority commits. The seed decides the rest: when entries commit, which node leads, and what happens to a former leader's proposals.
 */
public final class ScriptedGroup implements Closeable {
    public final Scheduler scheduler;
    public final SimulatedStore store;
    public final String history;
    public final Map<String, String> settings;
    public final Model model;
    public final List<SimulatedNode> nodes = new ArrayList<>();

    /** Runs after the model has judged each entry. */
    public final List<Runnable> afterCommit = new ArrayList<>();

    private final Path directory;
    private final List<Committed> committed = new ArrayList<>();

    /** Runs in each thread of a node that is about to propose a command, and may block it. */
    public Consumer<ByteBuffer> beforeProposal = _ -> {};

    /** The thread that has proposed the last committed command. */
    public Thread proposer;

    /** The last entry that any node has applied. */
    public long appliedIndex = -1;

    /** Counts the elections, and the changes of a node's connection. */
    public long changes;

    UpgradeSchedule schedule = UpgradeSchedule.NONE;
    long term;
    long previousTerm;
    private ScriptedMember leader;
    private boolean electionDue;
    private boolean commitDue;
    private boolean closed;

    /**
     * An entry of the log.
     *
     * @param command null in the first entry of a term
     * @param result what the model's replica has answered
     */
    public record Committed(long term, long timeMs, ByteBuffer command, ByteBuffer result) {}

    /** Creates stopped nodes with empty disks. */
    public ScriptedGroup(
            Scheduler scheduler,
            SimulatedStore store,
            Model model,
            String history,
            Map<String, String> settings,
            Path directory)
            throws IOException {
        this.scheduler = scheduler;
        this.store = store;
        this.model = model;
        this.history = history;
        this.settings = settings;
        this.directory = directory;
        for (String id : List.of("n1", "n2", "n3")) {
            nodes.add(new SimulatedNode(this, id, directory.resolve(id)));
        }
    }

    /** Returns another group on the same store, with its own model, stopped nodes and empty disks. */
    public ScriptedGroup fork(String itsHistory, List<Committed> past) throws IOException {
        var other = new ScriptedGroup(
                scheduler, store, model.forReplayOf(past.size()), itsHistory, settings, newDirectory());
        past.forEach(entry -> other.commit(entry.term, entry.timeMs, entry.command));
        other.nodes.forEach(node -> node.reportedVersion = nodes.getFirst().reportedVersion);
        return other;
    }

    /** Returns an empty directory that lasts until the run ends. */
    public Path newDirectory() throws IOException {
        return Files.createTempDirectory(directory, "");
    }

    /** Commits an entry. If it is called before the nodes start, it adds to the group's initial history. */
    public void commit(long entryTerm, long timeMs, ByteBuffer command) {
        term = Math.max(term, entryTerm);
        committed.add(
                new Committed(entryTerm, timeMs, command, model.apply(committed.size(), entryTerm, timeMs, command)));
        afterCommit.forEach(Runnable::run);
    }

    public Committed entry(long index) {
        return committed.get(Math.toIntExact(index));
    }

    /** Returns null for the first entry of a term. */
    public Command command(long index) {
        ByteBuffer encoded = entry(index).command();
        try {
            return encoded == null ? null : Command.decode(encoded.duplicate());
        } catch (MalformedException e) {
            throw new IllegalStateException(e);
        }
    }

    public long commitIndex() {
        return committed.size() - 1L;
    }

    /** Returns the node that can commit. Another one may still believe that it leads. */
    public Optional<SimulatedNode> leader() {
        return Optional.ofNullable(leader)
                .filter(member -> member.isConnected() && hasMajority())
                .map(member -> member.node);
    }

    /** Returns the nodes that run and are not cut off. */
    public List<SimulatedNode> connected() {
        return nodes.stream()
                .filter(node -> node.isRunning() && node.member.isConnected())
                .toList();
    }

    private boolean hasMajority() {
        return connected().size() >= 2;
    }

    /** Reacts to a node that has started, stopped, or lost or regained its connection. */
    void changed() {
        changes++;
        if (connected().size() < nodes.size()) {
            model.clocks.loseMajority();
        }
        if (leader().isPresent()) {
            connected().forEach(node -> node.member.follow(term, leader.node.id));
            commitSoon();
        } else if (!electionDue) {
            electionDue = true;
            scheduler.after(scheduler.random().nextLong(1_000_000_000), () -> {
                electionDue = false;
                if (leader().isEmpty() && hasMajority()) {
                    elect(connected().get(scheduler.random().nextInt(connected().size())));
                }
            });
        }
    }

    /** Begins a new term, if the node can reach a majority. It commits a random part of what the former leader has sent. */
    public void elect(SimulatedNode node) {
        if (hasMajority() && connected().contains(node)) {
            if (leader != null) {
                leader.commit(scheduler.random().nextInt(leader.sentProposals() + 1));
            }
            previousTerm = term;
            commit(term + 1, scheduler.millis(), null);
            leader = node.member;
            scheduler.say(node.id + " is elected in term " + term + ".");
            changed();
        }
    }

    void commitSoon() {
        if (!commitDue) {
            commitDue = true;
            scheduler.after(latencyNanos(), () -> {
                commitDue = false;
                if (leader().isPresent()) {
                    leader.commit(Math.min(
                            leader.sentProposals(), 1 + scheduler.random().nextInt(4)));
                    connected().forEach(node -> node.member.applySoon());
                    if (leader.sentProposals() > 0) {
                        commitSoon();
                    }
                }
            });
        }
    }

    /** Returns a few milliseconds, and now and then a hundred times as much. */
    public long latencyNanos() {
        RandomGenerator random = scheduler.random();
        return 1 + random.nextLong(random.nextInt(20) == 0 ? 300_000_000 : 3_000_000);
    }

    public boolean isClosed() {
        return closed;
    }

    @Override
    public void close() throws IOException {
        closed = true;
        nodes.forEach(SimulatedNode::disconnectForGood);
        try (Closer all = Closer.create()) { // also after a node has broken a rule
            nodes.reversed().forEach(node -> {
                Closeable _ = all.register(node::crash);
            });
        }
    }
}
