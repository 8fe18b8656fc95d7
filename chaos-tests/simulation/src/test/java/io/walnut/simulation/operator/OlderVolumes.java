package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.cluster.MemberDisk;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Administration;
import io.walnut.simulation.workload.Scene;
import io.walnut.units.TimeSpan;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import jdk.jfr.Event;

/**
 * Starts a cluster for a while on an older copy of the volumes, in place of its source or beside it, with the same store. See "Copies of
 * the data directories" in docs/operate/tiered-storage.md.
 */
public final class OlderVolumes implements Activity {
    private final Scene scene;
    private final ScriptedGroup source;
    private final List<Volumes> copies = new ArrayList<>();
    private boolean copyHasRun;

    private record Volumes(
            long index,
            PackId barred,
            Optional<MemberDisk.Snapshot> snapshot,
            NavigableMap<Long, ByteBuffer> entries) {}

    public OlderVolumes(Scene scene) {
        this.scene = scene;
        this.source = scene.group;
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(2, random -> {
            int kind = random.nextInt(5);
            if (kind < 2 || copies.isEmpty() || scene.model.archive().packCount() == 0) {
                copy(Scene.pick(random, source.nodes).disk);
            } else if (kind < 4) {
                runOn(random, Scene.pick(random, copies));
            } else {
                claimArchive();
            }
        }));
    }

    private void copy(MemberDisk disk) {
        scene.scheduler.say("The operator copies the volumes at index " + source.commitIndex() + ".");
        copies.add(new Volumes(
                source.commitIndex(), scene.model.archive().barred(), disk.snapshot(), new TreeMap<>(disk.entries())));
    }

    private void runOn(RandomGenerator random, Volumes volumes) throws IOException {
        boolean beside = random.nextBoolean();
        scene.scheduler.say("The operator starts the volumes of index " + volumes.index
                + (beside ? " beside" : " in place of") + " the cluster.");
        List<SimulatedNode> stopped = beside ? List.of() : source.nodes;
        for (SimulatedNode node : stopped) {
            node.crash();
        }
        copyHasRun = true;
        try (ScriptedGroup copy = source.fork(
                source.history,
                LongStream.rangeClosed(0, volumes.index).mapToObj(source::entry).toList())) {
            for (SimulatedNode node : copy.nodes) {
                volumes.snapshot.ifPresent(snapshot -> node.disk.install(snapshot, volumes.entries));
                node.start();
            }
            scene.scheduler.runFor(Duration.ofSeconds(3));
            if (random.nextBoolean()) {
                scene.scheduler.say("The admin connects to the copy.");
                new Administration(new Scene(copy)).deleteAll(random);
                scene.scheduler.runFor(Duration.ofSeconds(1));
            }
            // tiered-storage.md: a copy that cannot detect its source "deletes what it has not needed for
            // tier.delete-delay". Bug: older-directory-deletes-packs.
            for (int left = random.nextInt(4); left > 0 && isDetectable(volumes); left--) {
                Duration time = Scene.anyDuration(random);
                scene.scheduler.say(TimeSpan.print(time) + " pass.");
                scene.scheduler.jump(time);
                scene.scheduler.runFor(Duration.ofSeconds(1));
            }
        }
        scene.scheduler.say("The operator stops the copy" + (beside ? "." : ", and returns to the newest volumes."));
        for (Pack pack : scene.model.archive().neededPacks()) {
            check(source.store.original(pack.name()).isPresent(), "a copy spares the packs of its source", pack::name);
        }
        for (SimulatedNode node : stopped) {
            if (!node.isRunning()) {
                node.start();
            }
        }
    }

    /** Returns whether the store has a mark of something that the source has committed since the copy was made. */
    private boolean isDetectable(Volumes volumes) {
        PackId barred = scene.model.archive().barred();
        String mark = "lineage/" + source.history + "/" + barred.fileName().replace(".pack", ".mark");
        return !barred.equals(volumes.barred) && !source.store.names(mark).isEmpty();
    }

    private void claimArchive() {
        source.leader().flatMap(SimulatedNode::running).ifPresent(leader -> {
            scene.scheduler.say("The operator claims the archive.");
            leader.node()
                    .environment
                    .startVirtual(
                            () -> leader.logs().tier().admin().orElseThrow().claim());
        });
    }

    @Override
    public void heal() {
        if (copyHasRun) {
            scene.scheduler.jump(Duration.ofMinutes(1)); // the store may still carry out requests of the copy
            for (int attempt = 0; attempt < 3; attempt++) {
                scene.scheduler.runFor(Duration.ofSeconds(3));
                long term = source.entry(source.commitIndex()).term();
                claimArchive();
                scene.scheduler.runFor(Duration.ofSeconds(1));
                if (source.leader().isPresent()
                        && source.entry(source.commitIndex()).term() == term) {
                    return; // otherwise the command would still show the alarm, and the operator would repeat it
                }
            }
        }
    }
}
