package io.walnut.node.raft.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.raft.RaftWrites;
import io.walnut.node.raft.simulation.Machines.Running;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.io.FaultyStorage;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Threads that submit commands to any member that believes that it leads, and read from any member. They wait for no answer. */
final class Clients implements AutoCloseable {
    private static final int THREADS = 3;
    private static final int MAX_PAUSE_MS = 100;

    private final Machines machines;
    private final Oracle oracle;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean closed;

    Clients(Machines machines, Oracle oracle, long seed) {
        this.machines = machines;
        this.oracle = oracle;
        for (int i = 0; i < THREADS; i++) {
            var random = new Random(seed + i);
            threads.add(Thread.ofPlatform().daemon().name("client-" + i).start(() -> run(random)));
        }
    }

    private void run(Random random) {
        try {
            while (!closed) {
                List<Running> leaders = machines.leaders();
                List<Running> members = machines.running();
                if (!leaders.isEmpty() && !oracle.isBehind()) {
                    write(leaders.get(random.nextInt(leaders.size())), random);
                }
                if (!members.isEmpty()) {
                    read(members.get(random.nextInt(members.size())), random);
                }
                Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(random.nextInt(MAX_PAUSE_MS)));
            }
        } catch (RuntimeException | Error e) {
            var broken = new BrokenRule("a call fails only through its future", e.toString());
            broken.initCause(e);
            oracle.report(broken);
        }
    }

    /** Some reads come in bursts, because a member lets concurrent reads share their requests. */
    private void read(Running member, Random random) {
        for (int left = random.nextInt(4) == 0 ? 15 : 1; left > 0 && !oracle.isBehind(); left--) {
            oracle.read(member);
            Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(2));
        }
    }

    /** Takes either the path of appends, which stages commands and then syncs them, or that of all other commands. */
    private void write(Running leader, Random random) {
        RaftWrites writes = leader.node().writes();
        boolean staged = random.nextInt(4) > 0;
        for (int left = 1 + random.nextInt(2); left > 0; left--) {
            Oracle.Submission submission = oracle.submitting(
                    leader, random.nextInt(random.nextBoolean() ? 20 : Machines.MAX_COMMAND_BYTES - 100));
            ByteBuffer command = US_ASCII.encode(submission.text);
            var _ = (staged ? writes.stage(List.of(command), null) : writes.submit(command))
                    .whenComplete(submission::answered);
        }
        try {
            if (staged) {
                writes.sync();
            }
        } catch (FaultyStorage.Crash _) {
            // The power has failed while this thread was doing the leader's write.
        }
    }

    @Override
    public void close() {
        closed = true;
        for (Thread thread : threads) {
            Uninterruptibles.joinUninterruptibly(thread, RaftRun.PATIENCE);
            BrokenRule.check(
                    !thread.isAlive(), "calls end", () -> "a client waits at " + List.of(thread.getStackTrace()));
        }
    }
}
