package io.walnut.node.raft.simulation;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.simulation.Machines.Machine;
import io.walnut.node.raft.simulation.Machines.Running;
import io.walnut.node.simulation.BrokenRule;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/** One run: founds a cluster, takes the steps of a seed, ends the faults, and finally cuts the power of all machines. */
final class RaftRun {
    /** Only ends a run that would otherwise hang. */
    static final Duration PATIENCE = Duration.ofMinutes(2);

    private static final int MAX_POLLS_PER_STEP = 12;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    /** A follower leaves its syncs to other threads at the higher ones, and a WAL overlaps its writes. */
    private static final int[] LATENCIES_MS = {0, 0, 1, 5, 15};

    private final long seed;
    private final Random random;
    private final Machines machines;
    private final Oracle oracle;
    private final Operator operator;
    private final Queue<String> trace = new ConcurrentLinkedQueue<>();
    private final long startNanos = System.nanoTime();
    private int powerCuts;

    RaftRun(Path directory, long seed) throws IOException {
        this.seed = seed;
        this.random = new Random(new SplittableRandom(seed).nextLong());
        this.machines = new Machines(directory, 3 + random.nextInt(3), random.nextLong());
        this.oracle = new Oracle(machines);
        this.operator = new Operator(machines, oracle, this::say);
    }

    /** Returns a summary, or throws an error with the trace. */
    String run(int steps) throws IOException {
        try (Closeable _ = () -> machines.cutPower(machines.all());
                var _ = new Clients(machines, oracle, random.nextLong())) {
            found();
            try (operator) {
                takeSteps(steps);
            }
            awaitProgress("after the faults");
            long term = machines.running().stream()
                    .mapToLong(member -> member.node().term())
                    .max()
                    .orElse(0);
            List<Machine> down = drainWithoutAMinority();
            cutPower(machines.all());
            down.forEach(Machine::start);
            startAll();
            awaitProgress("after the last power cut");
            return "Seed %d passed: %d acknowledgements, %d terms, %d power cuts, %d changes of the members"
                    .formatted(seed, oracle.acknowledgements(), term, powerCuts, operator.changes());
        } catch (BrokenRule e) {
            throw new AssertionError(
                    "Seed " + seed + " breaks the rule " + e.getMessage() + "\n" + String.join("\n", trace), e);
        }
    }

    private void found() {
        say("the cluster has " + machines.all().size() + " members");
        startAll();
        // A member that misses the founding has no vote until it has caught up.
        awaitProgress("after the founding");
        for (Machine machine : machines.all()) {
            changeLatency(machine, random);
        }
    }

    private void takeSteps(int steps) throws IOException {
        try {
            for (int i = 0; i < steps; i++) {
                // What a step draws depends on the cluster, and must not change the later steps.
                step(new Random(random.nextLong()));
                for (int polls = 1 + random.nextInt(MAX_POLLS_PER_STEP); polls > 0; polls--) {
                    Uninterruptibles.sleepUninterruptibly(POLL_INTERVAL);
                    judge();
                }
            }
        } finally {
            say("the faults end");
            machines.network.mendLinks();
            machines.network.setFaultPercent(0);
            for (Machine machine : machines.all()) {
                machine.disk.setLatency(Duration.ZERO);
                machine.disk.stallFor(Duration.ZERO);
            }
        }
        startAll();
    }

    /** docs/operate/members.md: "The leader refuses a change that would leave no healthy majority". Returns the minority. */
    private List<Machine> drainWithoutAMinority() throws IOException {
        Running leader = machines.latestLeader().orElse(null);
        Set<String> voters = leader == null ? Set.of() : Oracle.voters(leader.node());
        if (leader == null || voters.size() < 3) {
            return List.of();
        }
        List<Machine> followers = machines.all().stream()
                .filter(machine ->
                        voters.contains(machine.id()) && !machine.id().equals(leader.id()))
                .toList();
        List<Machine> down = followers.subList(0, (voters.size() - 1) / 2);
        cutPower(down);
        operator.drain(leader, followers.getLast().id());
        Set<String> left = Oracle.voters(leader.node());
        BrokenRule.check(
                2 * ids(down).stream().filter(left::contains).count() < left.size(),
                "a change leaves a healthy majority",
                () -> "the voters are " + left + ", of which " + ids(down) + " are down");

        // A member that has missed its drain later stands for election with an old log.
        operator.drain(leader, down.getFirst().id());
        long before = oracle.lastAcknowledged();
        await("no command is acknowledged without a minority", () -> oracle.lastAcknowledged() > before);
        return down;
    }

    private void step(Random choice) throws IOException {
        List<Machine> all = machines.all();
        Machine any = all.get(choice.nextInt(all.size()));
        String leaderId = machines.latestLeader().map(Running::id).orElse(any.id());
        Machine leader = all.stream()
                .filter(machine -> machine.id().equals(leaderId))
                .findFirst()
                .orElseThrow();
        Machine target = choice.nextInt(3) == 0 ? leader : any;
        List<Machine> some = all.stream().filter(_ -> choice.nextBoolean()).toList();
        switch (choice.nextInt(27)) {
            case 0, 1 -> changeLatency(target, choice);
            case 2 -> stall(List.of(target), choice.nextInt(3_000));
            case 3, 4 -> stall(some, choice.nextInt(500));
            case 5 ->
                stall(all.stream().filter(machine -> !machine.equals(leader)).toList(), choice.nextInt(500));
            case 6, 7 -> {
                int percent = choice.nextInt(3) * choice.nextInt(10);
                say(percent + " % of the requests meet a fault");
                machines.network.setFaultPercent(percent);
            }
            case 8 -> cutOff(List.of(leader), choice);
            case 9 -> cutOff(some, choice);
            case 10 -> cutPower(List.of(target));
            case 11 -> cutPower(choice.nextInt(4) == 0 ? all : some);
            case 12 -> target.running().ifPresent(operator::takeSnapshot);
            case 13 -> operator.transferLeadership();
            case 14, 15, 16, 17, 18 -> operator.changeMembers(choice);
            case 19, 20 -> {
                say("the network is whole");
                machines.network.mendLinks();
            }
            case 21, 22, 23 -> {
                say(any.id() + " is far away");
                machines.network.setDistant(any.id());
            }
            default -> startAll();
        }
    }

    private void changeLatency(Machine machine, Random choice) {
        int ms = LATENCIES_MS[choice.nextInt(LATENCIES_MS.length)];
        say("the disk of " + machine.id() + " takes " + ms + " ms");
        machine.disk.setLatency(Duration.ofMillis(ms));
    }

    private void stall(List<Machine> stalled, int ms) {
        say("the disks of " + ids(stalled) + " stall for " + ms + " ms");
        stalled.forEach(machine -> machine.disk.stallFor(Duration.ofMillis(ms)));
    }

    /** Replaces the previous partition. */
    private void cutOff(List<Machine> side, Random choice) {
        boolean deaf = choice.nextInt(4) > 0;
        say(ids(side) + " cannot reach the others" + (deaf ? ", nor be reached" : ""));
        machines.network.mendLinks();
        for (Machine inside : side) {
            for (Machine outside : machines.all()) {
                if (!side.contains(outside)) {
                    machines.network.cut(inside.id(), outside.id());
                    if (deaf) {
                        machines.network.cut(outside.id(), inside.id());
                    }
                }
            }
        }
    }

    private void cutPower(List<Machine> cut) throws IOException {
        oracle.forgetComparisons();
        judge();
        say("the power of " + ids(cut) + " fails");
        powerCuts += machines.cutPower(cut);
    }

    private void startAll() {
        for (Machine machine : machines.all()) {
            if (machine.running().isEmpty()) {
                say(machine.id() + " starts");
                machine.start();
            }
        }
    }

    /** Waits until a further command is acknowledged, and every member has applied it and may vote. */
    private void awaitProgress(String when) {
        long before = oracle.lastAcknowledged();
        await("no command is acknowledged " + when, () -> oracle.lastAcknowledged() > before);
        long index = oracle.lastAcknowledged();
        await(
                "a member does not catch up " + when,
                () -> machines.latestLeader()
                        .filter(leader ->
                                leader.node().members().stream().allMatch(member -> hasCaughtUp(member, index)))
                        .isPresent());
        oracle.forgetComparisons();
        judge();
    }

    private boolean hasCaughtUp(Member member, long index) {
        return machines.running().stream()
                .anyMatch(running -> running.id().equals(member.id())
                        && running.node().reads().appliedIndex() >= index
                        && running.node().health().missingEntries().isEmpty());
    }

    private void await(String otherwise, BooleanSupplier condition) {
        long endNanos = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.getAsBoolean()) {
            judge();
            BrokenRule.check(
                    System.nanoTime() - endNanos < 0,
                    "the cluster makes progress",
                    () -> machines.running().stream()
                            .map(member -> member.node().status().toString())
                            .collect(Collectors.joining("\n", otherwise + "\n", "")));
            Uninterruptibles.sleepUninterruptibly(POLL_INTERVAL);
        }
    }

    private void judge() {
        oracle.judge();
        machines.checkAlive();
    }

    private void say(String sentence) {
        trace.add("%6d ms, entry %d: %s"
                .formatted((System.nanoTime() - startNanos) / 1_000_000, oracle.lastAcknowledged(), sentence));
    }

    private static List<String> ids(List<Machine> machines) {
        return machines.stream().map(Machine::id).toList();
    }
}
