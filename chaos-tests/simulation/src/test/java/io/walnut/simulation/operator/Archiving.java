package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import io.walnut.node.batch.BatchCompression;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.units.TimeSpan;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/** Checks that records move to the store when they are due, and that removed ones leave the members' entries and the store. */
public final class Archiving implements Activity {
    private final Scene scene;
    private final PackLedger ledger;
    private final SimulatedClient operator;

    public Archiving(Scene scene, PackLedger ledger) {
        this.scene = scene;
        this.ledger = ledger;
        this.operator = new SimulatedClient(scene, "The archivist");
    }

    /** Returns no deadline, or the shortest that the manual allows. */
    public static String eraseWithin(RandomGenerator random, String deleteDelay) {
        return random.nextInt(3) > 0
                ? "0s"
                : TimeSpan.print(TimeSpan.parse(deleteDelay).multipliedBy(4));
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(1, random -> erase(operator.anyNode(random))));
    }

    /** The repair world checks when and in which files a member erases. This checks what is left of entries that all features have used. */
    private void erase(SimulatedNode node) throws IOException {
        long index = scene.model.index();
        if (scene.model.version() < StateVersion.REDUCED_ENTRIES
                || node.running()
                        .filter(run -> run.member().appliedIndex() == index)
                        .isEmpty()) {
            return;
        }
        scene.scheduler.say(node.id + " erases the removed records.");
        node.takeSnapshot();
        Map<Long, Multiset<WrittenRecord>> local = new HashMap<>();
        for (ModelLog log : scene.model.allLogs()) {
            long archivedEnd = scene.model.archive().extents(log.id).endOffset();
            for (ModelRecord record : log.records.values()) {
                // backup.md: such a log "stays hidden in the cluster". Bug: entries-not-reduced.
                boolean hidden = log.hidden && record.removal == ModelRecord.Removal.DELETED;
                if (hidden || (record.isLive() && record.offset >= archivedEnd)) {
                    local.computeIfAbsent(record.appendedIndex, _ -> HashMultiset.create())
                            .add(record.payload);
                }
            }
        }
        for (Map.Entry<Long, ByteBuffer> entry :
                node.disk.entries().headMap(index).entrySet()) {
            Multiset<WrittenRecord> allowed = local.getOrDefault(entry.getKey(), HashMultiset.create());
            for (Command.AppendItem item : BatchReader.items(entry.getValue().duplicate(), entry.getKey())) {
                if (scene.model.log(item.logId()) != null) { // the model does not know the internal logs
                    for (WrittenRecord payload : WrittenRecord.decode(
                            BatchCompression.expand(item.bytes(), item.crc32c()).records())) {
                        check(
                                allowed.remove(payload),
                                "erasure leaves only live local records",
                                () -> "entry " + entry.getKey() + " of " + node.id + " has " + payload);
                    }
                }
            }
        }
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) throws IOException {
        for (Pack pack : scene.model.archive().neededPacks()) {
            check(pack.history().equals(scene.group.history), "a cluster copies its inherited packs", pack::name);
        }
        if (ledger.config.eraseWithin().isPositive() || random.nextBoolean()) {
            archiveAll(random);
            checkPaging();
            var deadlines = new PackDeadlines(scene, ledger);
            removeSome(random);
            deadlines.watch();
            erase(operator.anyNode(random));
        }
    }

    /** The logs have the gaps of all earlier compactions and aborts. */
    private void archiveAll(RandomGenerator random) {
        Map<Setting, Long> settings = Map.of(Setting.COMPACT_BY_KEY, 0L, Setting.KEEP_LOCAL_MS, 1L);
        List<ModelLog> logs = scene.model.logs();
        operator.start(random, _ -> {
            operator.say("has all logs archived");
            for (ModelLog log : logs) {
                operator.call((node, call) -> node.service().alters().alter(call, log.name, log.id, settings));
            }
        });
        scene.awaitClients();
        List<ModelRecord> due = logs.stream()
                .flatMap(log -> log.live().filter(record -> record.offset < log.stableOffset()))
                .toList();
        scene.scheduler.runFor(ledger.config.interval().multipliedBy(2));
        scene.scheduler.jump(ledger.config.maxDelay());
        check(
                scene.scheduler.runUntil(() -> due.stream().noneMatch(this::isLocal), Duration.ofSeconds(30)),
                "records are archived within tier.max-delay",
                () -> due.stream().filter(this::isLocal).toList().toString());
    }

    /** The first extent and the small ones at the end may stay in the heap, in addition to those that are too few to fill a page. */
    private void checkPaging() {
        int most = 2 * Threshold.HEAP_EXTENTS.or(1_000);
        check(
                scene.scheduler.runUntil(
                        () -> scene.model.logs().stream()
                                .allMatch(log -> scene.model
                                                .archive()
                                                .extents(log.id)
                                                .inHeap()
                                                .size()
                                        <= most),
                        Duration.ofSeconds(10)),
                "extents move from the heap into pages",
                () -> "a log has more than " + most);
    }

    private boolean isLocal(ModelRecord record) {
        return record.isLive()
                && record.offset >= scene.model.archive().extents(record.log.id).endOffset();
    }

    private void removeSome(RandomGenerator random) {
        operator.start(random, own -> {
            for (ModelLog log : scene.model.logs()) {
                long offset = own.nextLong(log.start, log.stableOffset() + 1);
                int kind = own.nextInt(4);
                if (kind == 0 && !log.name.contains("/")) {
                    operator.say("deletes " + log.name);
                    operator.call((node, call) -> {
                        node.service().deletes().delete(call, log.name, log.id, true);
                        return null;
                    });
                } else if (kind < 3) {
                    operator.say("trims " + log.name + " before offset " + offset);
                    operator.call((node, call) -> node.service().trims().trim(call, log.name, log.id, offset));
                }
            }
        });
        scene.awaitClients();
    }
}
