package io.walnut.node.raft.simulation;

import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.LoopbackCluster;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.RecordingState;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.simulation.BrokenRule;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** The machines of a run. One thread turns them on and off, and any thread may look at them. */
final class Machines {
    static final int MAX_COMMAND_BYTES = 4_096;

    final FaultyNetwork network;

    private final Path directory;
    private final Random random;
    private final List<Peer> founders = new ArrayList<>();
    private final List<Machine> all = new CopyOnWriteArrayList<>();

    /** A member from one start until the next power cut. */
    record Running(String id, RaftGroupNode node, RecordingState state) {}

    final class Machine {
        final Peer peer;
        final SimulatedDisk disk = new SimulatedDisk(random.nextLong());
        private volatile @Nullable Running running;

        private Machine() throws IOException {
            peer = new Peer(
                    "n" + (all.size() + 1), "127.0.0.1", FreePorts.onLoopback(1).getFirst());
        }

        String id() {
            return peer.id();
        }

        Optional<Running> running() {
            return Optional.ofNullable(running);
        }

        /** Does nothing if the machine runs. */
        void start() {
            if (running != null) {
                return;
            }
            RaftOptions options = RaftOptions.of(id(), LoopbackCluster.GROUP, founders, directory.resolve(id()))
                    .withBindHost(peer.host())
                    .withListenPort(peer.port())
                    .withMaxEntryBytes(MAX_COMMAND_BYTES)
                    .withSegmentBytes(0) // the smallest that fits
                    .withPeerCalls(List.of(network.before(id())));
            var state = new RecordingState();
            network.plugIn(id());
            try {
                running = new Running(id(), LoopbackCluster.startMember(options, state, disk::open, _ -> {}), state);
            } catch (IOException e) {
                throw broken("a member starts after a power cut", e);
            }
        }

        private BrokenRule broken(String rule, Throwable cause) {
            var broken = new BrokenRule(rule, id() + ": " + cause);
            broken.initCause(cause);
            return broken;
        }
    }

    Machines(Path directory, int count, long seed) throws IOException {
        this.directory = directory;
        this.random = new Random(seed);
        this.network = new FaultyNetwork(random.nextLong());
        for (int i = 0; i < count; i++) {
            founders.add(add().peer);
        }
    }

    /** Returns a new machine, which is off. */
    Machine add() throws IOException {
        var machine = new Machine();
        all.add(machine);
        return machine;
    }

    List<Machine> all() {
        return List.copyOf(all);
    }

    List<Running> running() {
        return all.stream().flatMap(machine -> machine.running().stream()).toList();
    }

    /** Returns the members that believe that they lead. */
    List<Running> leaders() {
        return running().stream().filter(member -> member.node.isReadyLeader()).toList();
    }

    Optional<Running> latestLeader() {
        return leaders().stream().max(Comparator.comparingLong(member -> member.node.term()));
    }

    void checkAlive() {
        for (Machine machine : all) {
            machine.running().flatMap(member -> member.node.failure()).ifPresent(cause -> {
                throw machine.broken("no member fails", cause);
            });
        }
    }

    /** Cuts the power of these machines at the same moment, and returns how many of them were on. */
    int cutPower(List<Machine> machines) throws IOException {
        List<Machine> on =
                machines.stream().filter(machine -> machine.running != null).toList();
        on.forEach(machine -> network.unplug(machine.id()));
        on.forEach(machine -> machine.disk.powerOff());
        for (Machine machine : on) {
            Running member = machine.running().orElseThrow();
            machine.running = null;
            member.node.close();
            machine.disk.loseUnsynced();
        }
        return on.size();
    }
}
