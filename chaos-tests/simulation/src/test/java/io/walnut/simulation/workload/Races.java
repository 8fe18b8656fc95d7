package io.walnut.simulation.workload;

import io.walnut.simulation.model.ModelLog;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Settlement;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Holds a command between its planning and its commit, as if its thread had paused, and changes one of its logs meanwhile. */
public final class Races implements Activity {
    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(1);

    private final Scene scene;
    private final Administration administration;
    private final Writing writing;

    /** The share of the leader's own commands that are held. Those of clients are more frequent, and are held less often. */
    private double rate;

    public Races(Scene scene) {
        this.scene = scene;
        this.administration = new Administration(scene, "The rival admin");
        this.writing = new Writing(scene, "The rival writer");
        scene.group.beforeProposal = this::mayHold;
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(3, random -> rate = Scene.pick(random, List.of(0.0, 0.3, 0.8))));
    }

    @Override
    public void heal() {
        rate = 0;
    }

    private void mayHold(ByteBuffer encoded) {
        RandomGenerator random = scene.scheduler.random();
        if (scene.racesPaused || scene.troubles.heldCommands > 0 || random.nextDouble() >= rate) {
            return;
        }
        try {
            Command command = Command.decode(encoded);
            List<ModelLog> logs = logIds(command)
                    .map(scene.model::log)
                    .filter(Objects::nonNull)
                    .filter(log -> Scene.LOGS.contains(log.name))
                    .toList();
            if (!logs.isEmpty() && (!(command instanceof Command.AtomicAppend) || random.nextInt(3) == 0)) {
                hold(random, command, Scene.pick(random, logs).name);
            }
        } catch (MalformedException e) {
            scene.scheduler.fail(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void hold(RandomGenerator random, Command command, String log) throws InterruptedException {
        scene.scheduler.say(
                "The leader pauses before it proposes " + command.getClass().getSimpleName() + " for " + log + ".");
        boolean appends = random.nextInt(3) == 0;
        SimulatedClient rival = appends ? writing.writer : administration.admin;
        rival.start(random, appends ? writing.appendTo(log) : administration.change(log));
        scene.troubles.heldCommands++;
        try {
            scene.troubles.look();
            long endNanos = scene.scheduler.nanoTime() + LONGEST_PAUSE.toNanos();
            while (rival.busy && scene.scheduler.nanoTime() < endNanos) {
                rival.environment.sleep(Duration.ofMillis(10));
            }
        } finally {
            scene.troubles.heldCommands--;
        }
    }

    /** Returns the logs that a command affects, if the command depends on state that was read before it was proposed. */
    private static Stream<Long> logIds(Command command) {
        return switch (command) {
            case Command.Retain retain -> retain.logs().stream().map(Command.Retain.Due::logId);
            case Command.Expire expire -> expire.logIds().stream();
            case Command.Compact compact -> Stream.of(compact.logId());
            case Command.Archive archive -> archive.extents().stream().map(Extent::logId);
            case Command.ForgetProducers forget -> forget.logIds().stream();
            case Command.SkipOffsets skip -> Stream.of(skip.logId());
            case Command.AtomicAppend atomic ->
                Stream.of(
                                atomic.items().stream().map(Command.AppendItem::logId),
                                atomic.moves().stream().map(Command.CursorMove::logId),
                                atomic.settlements().stream().map(Settlement::logId))
                        .flatMap(ids -> ids);
            default -> Stream.empty();
        };
    }
}
