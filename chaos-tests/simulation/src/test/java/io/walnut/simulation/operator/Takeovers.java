package io.walnut.simulation.operator;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.Promotion;
import io.walnut.node.raft.bootstrap.Takeover;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.cluster.MemberDisk;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Operation;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/** Runs {@code takeover} on a standby that has the same data as one of the nodes; see docs/operate/standby.md. */
public record Takeovers(Scene scene, Successor.Handover handover) implements Activity {

    @Override
    public List<Event> events() {
        return List.of(new Event(1, random -> {
            List<SimulatedNode> nodes = scene.group.connected();
            if (random.nextBoolean() && !nodes.isEmpty() && scene.model.version() >= StateVersion.INDEX_FILES) {
                takeOver(random, Scene.pick(random, nodes));
            }
        }));
    }

    @Override
    public List<LogAction> operations() {
        return List.of((random, _) -> events().getFirst().action().run(random));
    }

    private void takeOver(RandomGenerator random, SimulatedNode node) throws Exception {
        scene.group.store.undoDamage();
        long snapshotIndex =
                node.disk.snapshot().map(MemberDisk.Snapshot::index).orElse(0L);
        long last = scene.model.index();
        // The manual demands a lag well below tier.delete-delay.
        long recentMs = scene.scheduler.millis() + scene.model.clocks.totalSlack() - 10_000;
        for (int lag = random.nextInt(10);
                lag > 0 && last > snapshotIndex && scene.group.entry(last).timeMs() > recentMs;
                lag--) {
            last--;
        }
        scene.scheduler.say(
                "A standby with the snapshot of " + node.id + " and the entries up to index " + last + " takes over.");
        var standby = new MemberDirectory(scene, scene.group.newDirectory());
        try (standby) {
            standby.write(node.disk, last);
        }
        if (!standby.indexFiles.isEmpty() && random.nextInt(4) > 0) {
            scene.scheduler.say("One instance of one of its index files is damaged.");
            flipBit(random, Scene.pick(random, standby.indexFiles));
        }
        if (random.nextInt(4) == 0) {
            List<Promotion.Step> steps = command(standby.options).steps();
            int done = random.nextInt(1, steps.size());
            scene.scheduler.say("The command is interrupted after step " + done + ", and runs again.");
            run(steps.subList(0, done));
        }
        Takeover takeover = command(standby.options);
        run(takeover.steps());
        var successor = new Successor(
                scene, MemberDirectory.options(takeover.outcome().group(), standby.options.directory()), last);
        if (last == scene.model.index()) {
            scene.model.arose(Operation.TAKEOVER);
        }
        boolean _ = successor.verify("a takeover equals the model", scene.group.store.direct(), (_, _) -> false);
        if (random.nextInt(4) == 0) {
            successor.replaceCluster(handover);
        }
    }

    private static void flipBit(RandomGenerator random, Path file) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[(int) (random.nextDouble() * bytes.length)] ^= 1;
        Files.write(file, bytes);
    }

    private static Takeover command(RaftOptions standby) {
        return new Takeover(
                standby,
                standby.directory().resolve("takeover.yaml"),
                (group, _, directory) -> new Takeover.FirstMember(MemberDirectory.options(group, directory), ""));
    }

    private static void run(List<Promotion.Step> steps) {
        for (Promotion.Step step : steps) {
            try {
                step.run();
            } catch (IOException e) {
                throw (BrokenRule)
                        new BrokenRule("a takeover repairs what has a copy", "the command fails").initCause(e);
            }
        }
    }
}
