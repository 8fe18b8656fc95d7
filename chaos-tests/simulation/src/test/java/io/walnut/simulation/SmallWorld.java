package io.walnut.simulation;

import io.walnut.node.simulation.Scheduler;
import io.walnut.node.simulation.World;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.check.Threshold;
import java.io.IOException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/** Runs a world with the thresholds that its seed has lowered, so that a short run reaches the code of a large cluster. */
record SmallWorld(World world, Scheduler scheduler, ScopedValue.Carrier thresholds) implements World {
    static Factory of(Factory worlds) {
        return (scheduler, random) -> {
            Map<Threshold, Integer> lowered = choose(random);
            scheduler.say("The thresholds are " + lowered + ".");
            ScopedValue.Carrier scope = Threshold.lowering(lowered);
            return new SmallWorld(scope.call(() -> worlds.create(scheduler, random)), scheduler, scope);
        };
    }

    /** Some thresholds matter only together with others, so most seeds lower most of them. */
    private static Map<Threshold, Integer> choose(RandomGenerator random) {
        double share = Scene.pick(random, List.of(0.0, 0.5, 0.9, 0.9, 1.0));
        Map<Threshold, Integer> lowered = new EnumMap<>(Threshold.class);
        for (Threshold threshold : Threshold.values()) {
            int value = Scene.pick(random, choices(threshold));
            if (random.nextDouble() < (isRare(threshold) ? share / 3 : share)) {
                lowered.put(threshold, value);
            }
        }
        // Backups and restores would otherwise use threads that the scheduler does not control.
        lowered.put(Threshold.FILES_AT_ONCE, 1);
        // The heap must hold enough keys to trigger their move to the internal log.
        if (lowered.containsKey(Threshold.HEAP_KEYS)) {
            lowered.putIfAbsent(Threshold.KEY_FILE_RECORDS, 3);
        }
        if (lowered.containsKey(Threshold.HEAP_IDEMPOTENCY_KEYS)) {
            lowered.putIfAbsent(Threshold.UNSTORED_IDEMPOTENCY_KEYS, 2);
        }
        return lowered;
    }

    /** Lowering these thresholds makes nodes refuse the work of other clients, or bypass the usual code. */
    private static boolean isRare(Threshold threshold) {
        return switch (threshold) {
            case PRODUCERS, LOCKED_JOBS, WAITING_JOBS, KEY_WRITES, SORTED_RECORDS -> true;
            default -> false;
        };
    }

    private static List<Integer> choices(Threshold threshold) {
        return switch (threshold) {
            case CHUNK_BYTES -> List.of(1, 1, 24);
            case INDEX_LEAF_BYTES -> List.of(1, 64);
            case INDEX_CHILDREN, CHUNK_PACKS, HEAP_EXTENTS, READ_BATCHES -> List.of(2, 3);
            case INDEX_MERGE_WIDTH -> List.of(5, 6);
            case INDEX_STEP_BATCHES, CHUNK_RANGES, KEY_FILE_RECORDS -> List.of(1, 2, 3);
            case OPEN_INDEX_FILES,
                    IMAGE_LOGS,
                    PACKED_PRODUCERS,
                    UNPACKED_LOGS,
                    LOGS_PER_COMMAND,
                    KEY_BLOCK_ENTRIES,
                    COMPACTION_RANGES,
                    SORT_BLOCK_ROWS,
                    UNSTORED_IDEMPOTENCY_KEYS -> List.of(1, 2);
            case NAME_BLOCK_LOGS, PAGE_EXTENTS, HEAP_IDEMPOTENCY_KEYS, KEY_WRITES -> List.of(4, 8);
            case HEAP_KEYS, LOCKED_JOBS, WAITING_JOBS -> List.of(3, 6);
            case COMPACTION_KEY_BYTES -> List.of(1, 400);
            case SORTED_RECORDS -> List.of(0);
            case FILES_AT_ONCE -> List.of(1);
            case PRODUCERS -> List.of(3, 6);
            // Only the clients of {@code Crowds} reach these thresholds.
            case NAMED_PRODUCERS, CURSORS -> List.of(12);
            case TRANSACTIONAL_IDS -> List.of(20);
        };
    }

    @Override
    public void step(RandomGenerator random) throws Exception {
        Void _ = thresholds.call(() -> {
            world.step(random);
            scheduler.runReady(); // the caller would do this outside the scope
            return null;
        });
    }

    @Override
    public void finish() throws Exception {
        Void _ = thresholds.call(() -> {
            world.finish();
            scheduler.runReady();
            return null;
        });
    }

    @Override
    public void close() throws IOException {
        Void _ = thresholds.call(() -> {
            world.close();
            return null;
        });
    }
}
