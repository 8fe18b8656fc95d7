package io.walnut.simulation.workload;

import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;

/** Gives a topic one of everything, and then applies a few operations to it, sometimes while it is deleted. */
public record Combinations(Scene scene, Administration administration, List<Activity> others)
        implements Activity.Action {
    /** Short, because the state must not expire before the operations. */
    private static final Duration PATIENCE = Duration.ofMillis(400);

    @Override
    public void run(RandomGenerator random) throws Exception {
        String log = scene.anyLog(random);
        // Most of this would switch the state to its version, and other activities need time on the older ones.
        if (scene.model.version() < StateVersion.SOFT_DELETES) {
            return;
        }
        run(administration.creation(), random, log);
        for (Activity activity : others) {
            for (Activity.LogAction preparation : activity.preparations()) {
                if (random.nextInt(4) > 0) {
                    run(preparation, random, log);
                }
            }
        }
        observe(random, log);
        boolean deletes = random.nextInt(3) == 0;
        if (deletes) {
            run(administration.deletion(), random, log);
        }
        for (int left = random.nextInt(1, 4); left > 0; left--) {
            run(
                    Scene.pick(
                            random,
                            others.stream()
                                    .flatMap(each -> each.operations().stream())
                                    .toList()),
                    random,
                    log);
        }
        if (deletes) {
            run(administration.undeletion(), random, log);
        }
        observe(random, log);
    }

    private void observe(RandomGenerator random, String log) throws Exception {
        for (Activity activity : others) {
            if (!activity.observations().isEmpty() && random.nextBoolean()) {
                run(
                        (own, _) -> Scene.pick(own, activity.observations())
                                .action()
                                .run(own),
                        random,
                        log);
            }
        }
    }

    private void run(Activity.LogAction action, RandomGenerator random, String log) throws Exception {
        if (!scene.group.isClosed()) { // a restore or a takeover may have moved the run to another cluster
            List<SimulatedClient> idle =
                    scene.clients.stream().filter(client -> !client.busy).toList();
            action.run(random, log);
            scene.troubles.look();
            scene.scheduler.runUntil(() -> idle.stream().noneMatch(client -> client.busy), PATIENCE);
        }
    }
}
