package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.cluster.SimulatedStore;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.archive.Pack;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/** The store of a calm cluster refuses uploads, or looks like an empty mount point. See docs/operate/tiered-storage.md. */
public final class StoreFailures implements Activity {
    private static final String LOG = "stranded";
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private final Scene scene;
    private final PackLedger ledger;
    private final SimulatedClient writer;

    public StoreFailures(Scene scene, PackLedger ledger) {
        this.scene = scene;
        this.ledger = ledger;
        this.writer = new SimulatedClient(scene, "The writer of archived records");
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        if (random.nextInt(3) > 0) {
            return;
        }
        writer.start(
                random,
                _ -> writer.call((node, call) ->
                        node.service().logs().create(call, LOG, Map.of(Setting.KEEP_LOCAL_MS, 1L), true)));
        scene.awaitClients();
        ModelRecord first = makeRecordDue(random);
        await(first::isArchived, "records are archived within tier.max-delay");

        SimulatedStore store = scene.group.store;
        boolean unmounted = random.nextBoolean();
        scene.scheduler.say(unmounted ? "The store's volume is not mounted." : "The store refuses all packs.");
        store.refusesPacks = !unmounted;
        store.setMounted(!unmounted);
        ModelRecord second = makeRecordDue(random);
        SimulatedNode leader = scene.group.leader().orElseThrow();
        await(
                () -> leader.alarms.unavailable() || leader.alarms.damaged(),
                "a leader that cannot archive raises an alarm");
        scene.scheduler.runFor(Duration.ofSeconds(3));
        check(
                !second.isArchived()
                        && (!unmounted
                                || store.names(Pack.prefix(scene.group.history)).isEmpty()),
                "a wrong store gets no pack",
                second::toString);

        scene.scheduler.say("The store works again.");
        store.refusesPacks = false;
        store.setMounted(true);
        scene.scheduler.jump(Duration.ofMinutes(1));
        await(second::isArchived, "archiving continues after an outage");
        await(
                () -> scene.group.nodes.stream().allMatch(node -> node.alarms.equals(SimulatedNode.ArchiveAlarms.NONE)),
                "an alarm ends with its cause");
    }

    private ModelRecord makeRecordDue(RandomGenerator random) {
        var payload = new WrittenRecord(null, scene.newValue());
        writer.start(
                random, _ -> writer.appendOnce(4, writer.batch(LOG, List.of(payload), null, OptionalLong.empty())));
        scene.awaitClients();
        scene.scheduler.runFor(ledger.config.interval().multipliedBy(2));
        scene.scheduler.jump(ledger.config.maxDelay());
        return scene.model.promises.copies(payload).getFirst();
    }

    private void await(BooleanSupplier condition, String rule) {
        check(
                scene.scheduler.runUntil(condition, PATIENCE),
                rule,
                () -> scene.group.nodes.stream()
                        .map(node -> node.alarms)
                        .toList()
                        .toString());
    }
}
