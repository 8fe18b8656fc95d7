package io.walnut.node.raft.simulation;

import com.google.common.base.Throwables;
import io.walnut.node.raft.members.ChangeRefusedException;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.simulation.Machines.Machine;
import io.walnut.node.raft.simulation.Machines.Running;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.io.FaultyStorage;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Changes the members and takes snapshots, one call at a time. Calls run in the background, so that faults can hit them. */
final class Operator implements AutoCloseable {
    private static final int MIN_VOTERS = 3;
    private static final int MAX_MEMBERS = 5;

    private final Machines machines;
    private final Oracle oracle;
    private final Consumer<String> trace;
    private final AtomicInteger changes = new AtomicInteger();
    private CompletableFuture<Void> current = CompletableFuture.completedFuture(null);

    private interface Call {
        void run() throws ChangeRefusedException, SubmitException, InterruptedException, IOException;
    }

    private interface Change {
        List<Member> make(MembershipChanges changes)
                throws ChangeRefusedException, SubmitException, InterruptedException;
    }

    Operator(Machines machines, Oracle oracle, Consumer<String> trace) {
        this.machines = machines;
        this.oracle = oracle;
        this.trace = trace;
    }

    /** Adds a learner, promotes or removes one, or drains a voter, which may be the leader. */
    void changeMembers(Random random) throws IOException {
        Running leader = machines.latestLeader().orElse(null);
        if (leader == null || !current.isDone()) {
            return;
        }
        List<Member> members = leader.node().members();
        Optional<Member> learner =
                members.stream().filter(member -> !member.votes()).findFirst();
        if (learner.isPresent()) {
            String id = learner.get().id();
            if (learner.get().state() == Member.State.DRAINED && random.nextBoolean()) {
                change(leader, "remove " + id, changes -> changes.remove(id));
            } else {
                change(leader, "promote " + id, changes -> changes.promote(id));
            }
        } else if (members.size() == MAX_MEMBERS || (members.size() > MIN_VOTERS && random.nextBoolean())) {
            String id = members.get(random.nextInt(members.size())).id();
            change(leader, "drain " + id, changes -> changes.drain(id));
        } else {
            Machine machine = machines.add();
            machine.start();
            String address = machine.peer.host() + ":" + machine.peer.port();
            var member = new Member(machine.id(), address, "", Member.State.LEARNER, "", true);
            change(leader, "add " + machine.id(), changes -> changes.add(member));
        }
    }

    /** Waits for the answer, which may be a refusal. */
    void drain(Running leader, String id) {
        change(leader, "drain " + id, changes -> changes.drain(id));
        close();
    }

    void takeSnapshot(Running member) {
        begin(member, "take a snapshot at " + member.id(), member.node()::takeSnapshot);
    }

    void transferLeadership() {
        machines.latestLeader()
                .ifPresent(leader -> begin(
                        leader,
                        "transfer the leadership of " + leader.id(),
                        () -> leader.node().transferLeadership(Duration.ofSeconds(1))));
    }

    /** Returns the number of changes of the members that are known to have succeeded. */
    int changes() {
        return changes.get();
    }

    private void change(Running leader, String name, Change change) {
        begin(leader, name, () -> {
            oracle.changingMembers(leader.node());
            change.make(leader.node().membershipChanges());
            changes.incrementAndGet();
        });
    }

    private void begin(Running member, String name, Call call) {
        if (current.isDone()) {
            trace.accept("the operator begins to " + name);
            current = CompletableFuture.runAsync(
                    () -> run(member, name, call), Thread.ofPlatform().daemon().name("operator")::start);
        }
    }

    private void run(Running member, String name, Call call) {
        try {
            call.run();
            trace.accept("done: " + name);
        } catch (ChangeRefusedException | SubmitException | IOException e) {
            trace.accept("cannot " + name + ": " + e.getMessage());
        } catch (InterruptedException | RuntimeException | FaultyStorage.Crash e) {
            if (!machines.running().contains(member) || Throwables.getRootCause(e) instanceof FaultyStorage.Crash) {
                trace.accept("cannot " + name + ", because the power of " + member.id() + " has failed");
                return;
            }
            var broken = new BrokenRule("an operator's call fails only as declared", name + ": " + e);
            broken.initCause(e);
            oracle.report(broken);
        }
    }

    /** Waits for the last call. */
    @Override
    public void close() {
        current.orTimeout(RaftRun.PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
    }
}
