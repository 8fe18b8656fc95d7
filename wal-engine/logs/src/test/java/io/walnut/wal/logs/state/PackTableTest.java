package io.walnut.wal.logs.state;

import static io.walnut.wal.logs.archive.PackUsage.NOT_SWEPT;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.command.Command;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the table with a map that follows the rules of the format. */
@Tag("full")
class PackTableTest {
    private static final long DELAY_MS = 20;

    private final NavigableMap<PackId, PackUsage> model = new TreeMap<>();
    private PackTable table = new PackTable();

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void chunksBehaveLikeAMap(long seed) {
        var random = new Random(seed);
        PackId last = PackId.NONE;
        for (int step = 0; step < 150; step++) {
            List<PackUsage> before = List.copyOf(model.values());
            List<PackUsage> captured = table.all();
            for (int i = random.nextInt(30); i >= 0; i--) {
                last = random.nextInt(500) == 0
                        ? new PackId(last.term() + 1, random.nextInt(9))
                        : new PackId(
                                last.term(), last.number() + random.nextInt(1, random.nextInt(300) == 0 ? 200_000 : 3));
                var pack = new Pack(last, step < 75 ? "old" : "new", random.nextInt(1, 1_000), random.nextInt());
                table.add(pack);
                model.put(last, new PackUsage(pack, pack.bytes(), NOT_SWEPT));
            }
            before.stream()
                    .skip(random.nextInt(before.size() + 1))
                    .limit(random.nextInt(40))
                    .filter(usage -> !usage.isUnused())
                    .forEach(usage -> {
                        long live = random.nextBoolean() ? 0 : usage.liveBytes() / 2;
                        table.addLiveBytes(usage.pack().id(), live - usage.liveBytes());
                        model.put(
                                usage.pack().id(),
                                new PackUsage(usage.pack(), live, live == 0 ? NOT_SWEPT : usage.sinceMs()));
                    });
            sweep(step + random.nextInt(1, 10));
            sweep(step + random.nextInt(1, 10));
            if (random.nextInt(20) == 0) {
                var packs = new PackTable.Builder();
                table.all().forEach(packs::add);
                table = new PackTable();
                table.restore(new PackTable.Saved(last, packs.build(), List.of()));
            }
            assertThat(captured).isEqualTo(before);
            compare(
                    before.isEmpty()
                            ? PackId.NONE
                            : before.get(random.nextInt(before.size())).pack().id());
        }
    }

    private void sweep(long nowMs) {
        List<PackUsage> before = List.copyOf(model.values());
        model.replaceAll((_, usage) -> usage.hasDeadBytes() && (usage.sinceMs() == NOT_SWEPT || usage.sinceMs() > nowMs)
                ? new PackUsage(usage.pack(), usage.liveBytes(), nowMs)
                : usage);
        model.values().removeIf(usage -> usage.isUnused() && usage.hasWaited(DELAY_MS, nowMs));
        assertThat(table.needsSweep(nowMs, DELAY_MS)).isEqualTo(!before.equals(List.copyOf(model.values())));
        Stream<Pack> expired = table.expired(nowMs, DELAY_MS);
        table.sweep(new Command.SweepPacks(nowMs, DELAY_MS, PackId.NONE));
        assertThat(expired)
                .isEqualTo(before.stream()
                        .map(PackUsage::pack)
                        .filter(pack -> !model.containsKey(pack.id()))
                        .toList());
    }

    private void compare(PackId some) {
        List<Pack> used = model.values().stream()
                .filter(usage -> !usage.isUnused())
                .map(PackUsage::pack)
                .toList();
        assertThat(table.all()).hasSize(table.size()).isEqualTo(List.copyOf(model.values()));
        assertThat(table.used()).isEqualTo(used);
        assertThat(table.withDeadBytes())
                .isEqualTo(
                        model.values().stream().filter(PackUsage::hasDeadBytes).toList());
        assertThat(table.storedBytes())
                .isEqualTo(model.values().stream()
                        .mapToLong(usage -> usage.pack().bytes())
                        .sum());
        for (PackId id : List.of(
                some, new PackId(some.term(), some.number() + 1), new PackId(some.term(), some.number() + 65_536))) {
            assertThat(table.get(id)).isEqualTo(Optional.ofNullable(model.get(id)));
            assertThat(table.usedAfter(id))
                    .isEqualTo(used.stream()
                            .filter(pack -> pack.id().compareTo(id) > 0)
                            .findFirst());
        }
    }
}
