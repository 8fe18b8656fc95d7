package io.walnut.simulation;

import com.google.common.base.Splitter;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.simulation.Scheduler;
import io.walnut.node.simulation.Simulation;
import io.walnut.node.simulation.World;
import io.walnut.simulation.access.LimitedUsers;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.cluster.SimulatedStore;
import io.walnut.simulation.kafka.KafkaClients;
import io.walnut.simulation.kafka.ShareGroup;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.Situations;
import io.walnut.simulation.operator.Archiving;
import io.walnut.simulation.operator.Backups;
import io.walnut.simulation.operator.LostPacks;
import io.walnut.simulation.operator.OlderVolumes;
import io.walnut.simulation.operator.PackLedger;
import io.walnut.simulation.operator.StoreFailures;
import io.walnut.simulation.operator.Takeovers;
import io.walnut.simulation.topic.EventStore;
import io.walnut.simulation.topic.GrowingMap;
import io.walnut.simulation.topic.TopicChanges;
import io.walnut.simulation.topic.TopicViews;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Administration;
import io.walnut.simulation.workload.BadRequests;
import io.walnut.simulation.workload.ClientQuotas;
import io.walnut.simulation.workload.ClockCorrection;
import io.walnut.simulation.workload.Combinations;
import io.walnut.simulation.workload.Crowds;
import io.walnut.simulation.workload.Describing;
import io.walnut.simulation.workload.FullDisks;
import io.walnut.simulation.workload.IndexDamage;
import io.walnut.simulation.workload.Jobs;
import io.walnut.simulation.workload.LargestRequests;
import io.walnut.simulation.workload.Metering;
import io.walnut.simulation.workload.Mishaps;
import io.walnut.simulation.workload.Races;
import io.walnut.simulation.workload.Reading;
import io.walnut.simulation.workload.Recipes;
import io.walnut.simulation.workload.Redelivering;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SmallHeap;
import io.walnut.simulation.workload.TopicUse;
import io.walnut.simulation.workload.WaitingConsumers;
import io.walnut.simulation.workload.Writing;
import io.walnut.units.TimeSpan;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.UUID;
import java.util.random.RandomGenerator;

/** A cluster with all its clients and faults. See docs/internals/simulation.md. */
public final class ProductWorld implements World {
    private static final Path MEMORY = Path.of("/dev/shm");

    /** Long enough for each periodic job to have its turn. */
    private static final Duration ROUND = Duration.ofSeconds(6);

    private static final int STEPS = 150;

    /** One seed in this many has each of the optional activities. */
    private static final int SEEDS_PER_ACTIVITY = 6;

    /** The names of activities that every seed gets. */
    private static final List<String> WANTED =
            Splitter.on(',').omitEmptyStrings().splitToList(System.getProperty("walnut.activity", ""));

    private final Scheduler scheduler;
    private final Path directory;
    private final LoggedErrors errors;
    private final long weightSeed;

    /** Contains each event as many times as its weight. */
    private final List<Activity.Action> actions = new ArrayList<>();

    private Scene scene;
    private boolean finished;
    private Administration administration;
    private Reading reading;
    private List<Activity> activities;

    /** The activities whose events and final checks this seed runs. */
    private List<Activity> chosen;

    public static Simulation simulation(Situations situations) {
        return new Simulation(
                SmallWorld.of((scheduler, random) -> new ProductWorld(scheduler, random, situations)), STEPS);
    }

    private ProductWorld(Scheduler scheduler, RandomGenerator random, Situations situations) throws IOException {
        this.scheduler = scheduler;
        this.directory = Files.isWritable(MEMORY)
                ? Files.createTempDirectory(MEMORY, "walnut-")
                : Files.createTempDirectory("walnut-");
        this.errors = new LoggedErrors(scheduler);
        this.weightSeed = random.nextLong();
        var group = new ScriptedGroup(
                scheduler,
                new SimulatedStore(scheduler),
                new Model(situations, scheduler::say),
                new UUID(0, 1).toString(),
                limits(random),
                directory);
        scheduler.say("The cluster has " + group.settings + ".");
        // Version 1 ignores began_at, so it would append the retry of an evicted producer again.
        int oldest = group.model.limits.maxProducers < 10_000 ? 2 : 1;
        int version = Math.min(
                StateVersion.latest(),
                Scene.pick(random, List.of(oldest, 2, 3, 3, 4, 4, 5, 5, 5, 5)) + 9 * random.nextInt(3));
        if (version < StateVersion.latest()) {
            group.commit(1, scheduler.millis(), new Command.Upgrade(version).encode());
            group.commit(1, scheduler.millis(), new Command.Create(scheduler.millis(), "b").encode());
            if (version == 1) {
                var settings = new LogSettings(0, random.nextLong(40), 0, 0);
                group.commit(1, scheduler.millis(), new Command.Alter("b", Command.ANY_LOG, settings).encode());
            }
            group.nodes.forEach(node -> node.reportedVersion = version);
        }
        continueOn(group);
        administration.setUp(random);
    }

    /** Small limits make a short run cross them. */
    private static Map<String, String> limits(RandomGenerator random) {
        Map<String, String> limits = new TreeMap<>();
        limits.put("index.heap-batches", Scene.pick(random, List.of("10", "30", "500000")));
        limits.put("append.in-flight-entries", Scene.pick(random, List.of("1", "8")));
        limits.put("producers.idle-time", Scene.pick(random, List.of("1m", "1d")));
        limits.put("tier.pack-size", Scene.pick(random, List.of("4KiB", "64KiB")));
        limits.put("tier.block-size", Scene.pick(random, List.of("256B", "1KiB")));
        limits.put("tier.cache-size", Scene.pick(random, List.of("16KiB", "1MiB")));
        limits.put("tier.uploads", Scene.pick(random, List.of("1", "3")));
        limits.put("tier.max-delay", Scene.pick(random, List.of("1s", "10m")));
        limits.put("tier.delete-delay", Scene.pick(random, List.of("10m", "24h")));
        limits.put("storage.erase-within", Archiving.eraseWithin(random, limits.get("tier.delete-delay")));
        limits.putAll(ClientQuotas.choose(random));
        return limits;
    }

    /** Starts the nodes of a group, and gives it new clients. */
    private void continueOn(ScriptedGroup group) throws IOException {
        var weights = new SplittableRandom(weightSeed);
        scene = new Scene(group, Scene.anyTargets(weights));
        administration = new Administration(scene);
        reading = new Reading(scene);
        var packs = new PackLedger(scene);
        var backups = new Backups(scene, packs, this::continueOn);
        var writer = new Writing(scene, "Writer 1");
        var mishaps = new Mishaps(scene);
        var smallHeap = new SmallHeap(scene, WANTED.contains("SmallHeap"));
        activities = List.of(
                mishaps,
                backups,
                new LostPacks(scene, packs, backups),
                new Takeovers(scene, this::continueOn),
                new OlderVolumes(scene),
                administration,
                reading,
                writer,
                new Writing(scene, "Writer 2"),
                new KafkaClients(scene),
                new Recipes(scene),
                new Redelivering(scene),
                new Jobs(scene),
                new Crowds(scene),
                smallHeap,
                new IndexDamage(scene),
                new Races(scene),
                new Describing(scene),
                new BadRequests(scene),
                new TopicUse(scene),
                new GrowingMap(scene),
                new EventStore(scene),
                new TopicChanges(scene),
                new TopicViews(scene),
                new ShareGroup(scene),
                new LimitedUsers(scene),
                new WaitingConsumers(scene),
                new Metering(scene),
                new ClientQuotas(scene),
                new LargestRequests(scene),
                new FullDisks(scene),
                new StoreFailures(scene, packs),
                // These come last, because their final checks let days pass, and weaken the rules about times.
                new Archiving(scene, packs),
                new ClockCorrection(scene));
        List<String> names =
                activities.stream().map(ProductWorld::nameOf).distinct().toList();
        if (!names.containsAll(WANTED)) {
            throw new IllegalArgumentException("walnut.activity is " + WANTED + ", expected some of " + names);
        }
        List<Activity> always = List.of(mishaps, administration, writer, smallHeap);
        chosen = activities.stream()
                .filter(activity -> weights.nextInt(SEEDS_PER_ACTIVITY) == 0
                        || always.contains(activity)
                        || WANTED.contains(nameOf(activity)))
                .toList();
        scheduler.say("The activities are "
                + chosen.stream().map(ProductWorld::nameOf).toList() + ".");
        actions.clear();
        for (Activity activity : chosen) {
            // The activities that a seed has in addition are what it is about.
            int factor = always.contains(activity) ? 1 : 3;
            for (Activity.Event event : activity.events()) {
                actions.addAll(Collections.nCopies(
                        factor * event.weight() * Scene.pick(weights, List.of(0, 1, 1, 3)), event.action()));
            }
        }
        actions.addAll(Collections.nCopies(
                Scene.pick(weights, List.of(2, 4, 4, 10)), new Combinations(scene, administration, activities)));
        actions.addAll(Collections.nCopies(actions.size() / 25 + 1, this::letTimePass));
        for (SimulatedNode node : group.nodes) {
            node.start();
        }
        scheduler.runFor(Duration.ofSeconds(2));
    }

    private static String nameOf(Activity activity) {
        return activity.getClass().getSimpleName();
    }

    @Override
    public void step(RandomGenerator random) throws Exception {
        Duration pause =
                Duration.ofNanos(random.nextLong(Scene.pick(random, List.of(1L, 10L, 100L, 400L)) * 1_000_000));
        Scene.pick(random, actions).run(random);
        scene.troubles.look();
        scheduler.runFor(pause);
    }

    private void letTimePass(RandomGenerator random) {
        Duration time = Scene.anyDuration(random).multipliedBy(1 + random.nextInt(3));
        scheduler.say(TimeSpan.print(time) + " pass.");
        scheduler.jump(time);
        scheduler.runFor(Duration.ofMillis(random.nextLong(2000)));
    }

    @Override
    public void finish() throws Exception {
        RandomGenerator random = scheduler.random();
        scheduler.say("All faults end.");
        for (Activity activity : activities) {
            activity.heal();
        }
        scene.awaitClients();
        scheduler.jump(Duration.ofMinutes(1));
        scheduler.runFor(ROUND);
        scene.calm = true;
        reading.verifyAll(random);

        letDaysPass(8);
        // Each jump of the clock times out the reads from the archive that the trim of a topic needs.
        boolean _ = scheduler.runUntil(
                () -> scene.model.logs().stream()
                        .allMatch(log -> FinalChecks.isWithinLimits(scene, log) && scene.model.isWithinBytes(log)),
                ROUND.multipliedBy(20));
        reading.verifyAll(random);
        FinalChecks.afterQuietWeek(scene);
        scene.model.requireSettingsApplied(scheduler.millis());
        for (Activity activity : chosen) {
            activity.afterQuietWeek(random);
            scene.awaitClients();
        }

        administration.deleteAll(random);
        scene.awaitClients();
        letDaysPass(16);
        FinalChecks.afterDeletion(scene);
        finished = true;
    }

    /** Time passes in several steps, because some jobs first note a deadline, and act only when they later find that it has passed. */
    private void letDaysPass(int days) {
        scheduler.say(days + " quiet days pass.");
        for (int part = 0; part < 6; part++) {
            scheduler.jump(Duration.ofDays(days)
                    .plusMillis(scene.model.clocks.totalSlack())
                    .dividedBy(6));
            scheduler.runFor(part < 5 ? Duration.ofSeconds(2) : ROUND);
        }
    }

    @Override
    public void close() throws IOException {
        errors.stop();
        try {
            scene.group.close();
            if (finished) {
                FinalChecks.afterStop(directory);
            }
        } finally {
            DurableFiles.deleteTree(directory);
        }
    }
}
