package io.walnut.simulation.workload;

import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.units.TimeSpan;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;
import org.apache.kafka.server.authorizer.Action;

/** What happens to machines, networks, clocks and the store. */
public record Mishaps(Scene scene) implements Activity {
    @Override
    public List<Event> events() {
        return List.of(
                new Event(2, this::crash),
                new Event(2, this::cutOff),
                new Event(3, this::elect),
                new Event(4, this::takeSnapshot),
                new Event(2, this::disturbNetwork),
                new Event(6, this::deliverLateRequest),
                new Event(1, this::disturbStore),
                new Event(1, this::fillDisks),
                new Event(1, this::setClocks));
    }

    @Override
    public List<LogAction> operations() {
        return List.of((random, _) -> elect(random), (random, _) -> {
            takeSnapshot(random);
            crash(random);
        });
    }

    private SimulatedNode victim(RandomGenerator random) {
        SimulatedNode any = Scene.pick(random, scene.group.nodes);
        return random.nextBoolean() ? scene.group.leader().orElse(any) : any;
    }

    /** Each fault ends by itself, so that a seed does not spend its steps on a dead cluster. */
    private void later(RandomGenerator random, Action end) {
        var own = new SplittableRandom(random.nextLong());
        scene.scheduler.after(own.nextLong(own.nextInt(4) == 0 ? 20_000 : 1500) * 1_000_000, () -> {
            try {
                if (!scene.group.isClosed()) {
                    end.run(own);
                }
            } catch (Exception e) {
                scene.scheduler.fail(e);
            }
        });
    }

    private void crash(RandomGenerator random) throws IOException {
        SimulatedNode node = victim(random);
        if (node.isRunning()) {
            say(node.id + " crashes.");
            node.crash();
            later(random, own -> {
                if (!node.isRunning()) {
                    say(node.id + " starts again.");
                    node.start();
                    mayInstallSnapshot(own, node);
                }
            });
        }
    }

    private void cutOff(RandomGenerator random) {
        SimulatedNode node = victim(random);
        if (!node.isCutOff()) {
            say(node.id + " is cut off from the other members.");
            node.setCutOff(true);
            later(random, own -> {
                say(node.id + " is connected again.");
                node.setCutOff(false);
                mayInstallSnapshot(own, node);
            });
        }
    }

    private void mayInstallSnapshot(RandomGenerator random, SimulatedNode node) throws IOException {
        Optional<SimulatedNode> leader = scene.group.leader();
        if (random.nextBoolean() && leader.isPresent() && node.installSnapshotOf(leader.get())) {
            say(node.id + " installs a snapshot of " + leader.get().id + ".");
        }
    }

    private void elect(RandomGenerator random) {
        Optional<SimulatedNode> former = scene.group.leader();
        scene.group.elect(Scene.pick(random, scene.group.nodes));
        if (random.nextInt(3) == 0) {
            later(random, _ -> former.ifPresent(scene.group::elect));
        }
    }

    private void takeSnapshot(RandomGenerator random) throws IOException {
        SimulatedNode node = victim(random);
        if (node.isRunning()) {
            say(node.id + " takes a snapshot and cleans its disk.");
            node.takeSnapshot();
        }
    }

    private void disturbNetwork(RandomGenerator random) {
        scene.lossRate = Scene.pick(random, List.of(0.0, 0.1, 0.3));
    }

    private void deliverLateRequest(RandomGenerator random) {
        int count = scene.lateRequests.size();
        if (count > 0) {
            scene.lateRequests
                    .remove(random.nextBoolean() ? count - 1 : random.nextInt(count))
                    .run();
        }
    }

    private void disturbStore(RandomGenerator random) {
        scene.group.store.failureRate = Scene.pick(random, List.of(0.0, 0.0, 0.05, 1.0));
        say("The store fails " + Math.round(100 * scene.group.store.failureRate) + " % of the requests.");
    }

    private void fillDisks(RandomGenerator random) {
        say("The disks are nearly full for a while.");
        scene.group.nodes.forEach(node -> node.diskFull = true);
        later(random, _ -> scene.group.nodes.forEach(node -> node.diskFull = false));
    }

    private void setClocks(RandomGenerator random) {
        if (random.nextInt(3) == 0) { // rarely, because it weakens the checks of times for a while
            Duration error = Scene.anyDuration(random);
            boolean ahead = random.nextBoolean();
            boolean all = random.nextBoolean();
            for (SimulatedNode node : all ? scene.group.nodes : List.of(victim(random))) {
                say("The clock of " + node.id + " is " + TimeSpan.print(error) + (ahead ? " ahead" : " behind")
                        + " for a while.");
                node.environment.setClockError(ahead ? error : error.negated());
            }
            scene.model.clocks.goWrong(
                    ahead ? error.toMillis() : -error.toMillis(),
                    !all && scene.group.connected().size() == 3);
            later(random, _ -> {
                scene.group.nodes.forEach(node -> node.environment.setClockError(Duration.ZERO));
                scene.model.clocks.goRight(scene.scheduler.millis(), scene.model.index());
            });
        }
    }

    @Override
    public void heal() {
        scene.lossRate = 0;
        scene.lateRequests.clear();
        scene.group.store.failureRate = 0;
        scene.scheduler.jump(Duration.ofSeconds(20));
    }

    private void say(String sentence) {
        scene.scheduler.say(sentence);
    }
}
