package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.CursorUpdate;
import io.walnut.node.service.ImportOperations;
import io.walnut.node.service.LogCatalog;
import io.walnut.node.service.LogLeader;
import io.walnut.node.service.NewBatch;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/** Creates, changes and deletes logs, and upgrades the cluster. Many of its calls are pointless or refused. */
public final class Administration implements Activity {
    private final Scene scene;
    private final SimulatedClient admin;

    public Administration(Scene scene) {
        this.scene = scene;
        this.admin = new SimulatedClient(scene, "The admin");
    }

    @Override
    public List<Event> events() {
        return List.of(
                admin.event(4, random -> create(random, Scene.anyLog(random))),
                admin.event(5, this::alter),
                admin.event(2, this::trim),
                admin.event(3, this::compact),
                admin.event(1, this::replace),
                admin.event(1, this::sealOrFence),
                admin.event(1, this::changeTopic),
                admin.event(2, this::moveCursor),
                admin.event(1, this::importRecords),
                admin.event(1, this::changeAccess),
                admin.event(1, this::upgrade));
    }

    /** Creates the logs with which a run begins. */
    public void setUp(RandomGenerator random) {
        for (String log : Scene.LOGS.subList(0, 3)) {
            admin.start(random, own -> create(own, log));
            scene.awaitClients();
        }
    }

    private static Map<Setting, Long> settings(RandomGenerator random, int count) {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        for (int i = 0; i < count; i++) {
            Setting setting = Scene.pick(
                    random,
                    random.nextInt(3) == 0
                            ? List.of(Setting.COMPACT_BY_KEY, Setting.KEEP_LOCAL_MS)
                            : List.of(Setting.values()));
            long value = switch (setting) {
                case MAX_AGE_MS, KEEP_DELETES_MS, MIN_COMPACTION_LAG_MS, KEEP_LOCAL_MS, IDEMPOTENCY_WINDOW_MS ->
                    Scene.anyDuration(random).toMillis();
                case IDLE_SEAL_MS -> Duration.ofDays(4).toMillis();
                case MAX_RECORDS, MAX_APPENDS_PER_SECOND -> random.nextLong(1, 40);
                case MAX_BYTES, KEEP_LOCAL_BYTES -> random.nextLong(1, 2000);
                case MAX_RECORD_BYTES, MAX_BYTES_PER_SECOND -> random.nextLong(300, 3000);
                case COMPACT_BY_KEY -> 1;
                case COMPRESSION -> random.nextLong(1, 3);
            };
            settings.put(setting, random.nextInt(4) == 0 ? 0 : value);
        }
        return settings;
    }

    private void create(RandomGenerator random, String log) throws Exception {
        Map<Setting, Long> settings = settings(random, random.nextInt(3));
        int kind = scene.model.version() < StateVersion.ARCHIVE ? -1 : random.nextInt(5);
        if (kind > 0) {
            settings.keySet()
                    .removeAll(List.of(Setting.COMPACT_BY_KEY, Setting.KEEP_LOCAL_MS, Setting.KEEP_LOCAL_BYTES));
            settings.put(kind < 3 ? Setting.COMPACT_BY_KEY : Setting.KEEP_LOCAL_MS, 1L);
        }
        long requestId = random.nextLong();
        boolean topic = log.startsWith(Scene.TOPIC) && kind >= 0;
        admin.say("creates " + (topic ? "the topic " + Scene.TOPIC : log) + " with " + settings);
        admin.call((node, call) -> {
            if (topic) {
                node.service().topics().create(call, Scene.TOPIC, 2, settings, requestId);
                return null;
            }
            return node.service().logs().create(call, log, settings, false, requestId);
        });
    }

    private void alter(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        Map<Setting, Long> changes = settings(random, 1 + random.nextInt(2));
        admin.say("alters " + log.name() + " to " + changes);
        admin.call((node, call) -> node.service().logs().alter(call, log.name(), log.id(), changes));
    }

    private void trim(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        long offset = scene.anyOffset(random, log.name());
        admin.say("trims " + log.name() + " before offset " + offset);
        admin.call((node, call) -> node.service().logs().trim(call, log.name(), log.id(), offset));
    }

    private void compact(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        admin.say("compacts " + log.name());
        admin.call((node, call) -> node.service().logs().compact(call, log.name(), log.id()));
    }

    private void replace(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        boolean topic = log.name().equals(Scene.TOPIC + "/0");
        admin.say("deletes " + (topic ? "the topic " + Scene.TOPIC : log.name()));
        admin.call((node, call) -> {
            if (topic) {
                node.service().topics().deletePartitions(call, Scene.TOPIC, log.id());
            } else {
                node.service().logs().delete(call, log.name(), log.id(), false);
            }
            return null;
        });
        create(random, log.name());
    }

    private void sealOrFence(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        long epoch = random.nextLong(3);
        admin.say(epoch == 0 ? "seals " + log.name() : "fences " + log.name() + " with epoch " + epoch);
        LogInfo after = admin.call((node, call) -> epoch == 0
                ? node.service().logs().seal(call, log.name(), log.id())
                : node.service().logs().fence(call, log.name(), log.id(), epoch));
        ModelLog expected = scene.model.log(log.id());
        check(
                !expected.exists() || expected.stableOffset() >= after.endOffset(),
                "all is readable after a seal or a fence",
                log::name);
    }

    private void changeTopic(RandomGenerator random) throws Exception {
        var series =
                new LogSeries(Scene.TOPIC, admin.describe(Scene.TOPIC + "/0").id(), 2);
        Map<Setting, Long> changes = settings(random, random.nextInt(3));
        admin.say(changes.isEmpty() ? "adds a partition" : "alters the topic to " + changes);
        admin.call((node, call) -> {
            LogCatalog catalog = node.service().catalog();
            if (changes.isEmpty()) {
                catalog.grow(call, series, 3);
            } else {
                catalog.configure(call, series, changes, catalog.attributes(series.firstLogId()));
            }
            return null;
        });
    }

    /** Submits the command itself, because the simulated callers have no TLS, and could not add an ACL. */
    private void changeAccess(RandomGenerator random) throws Exception {
        var changes =
                new TreeMap<>(Map.of("entry-" + random.nextInt(3), random.nextInt(3) == 0 ? "" : scene.newValue()));
        admin.say("changes the users and ACLs with " + changes);
        admin.call((node, _) -> {
            LogLeader leader = node.logs().leader();
            leader.requireLeader();
            leader.requireStateVersion(StateVersion.ACCESS_TABLE);
            var _ = leader.apply(new Command.ChangeAccess(changes));
            return null;
        });
    }

    private void moveCursor(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        var update = new CursorUpdate(
                log.name(), "mark", scene.anyOffset(random, log.name()), OptionalLong.empty(), Command.NO_EPOCH);
        boolean remove = random.nextInt(5) == 0;
        admin.say(
                remove
                        ? "removes a cursor of " + log.name()
                        : "moves a cursor of " + log.name() + " to " + update.offset());
        admin.call((node, call) -> remove
                ? node.service().cursors().remove(call, log.id(), update)
                : node.service().cursors().commit(call, log.id(), update));
    }

    /** Makes the calls of {@code restore-log}. */
    private void importRecords(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(Scene.anyLog(random));
        List<WrittenRecord> records = scene.newRecords(random, log.name());
        NewBatch batch = admin.batch(log.name(), records, null, OptionalLong.empty());
        long offset = log.endOffset() + random.nextInt(3);
        long end = offset + records.size() + random.nextInt(2);
        admin.say("imports " + records + " at offset " + offset + " of " + log.name());
        admin.call(1, (node, call) -> {
            ImportOperations imports = node.service().imports();
            imports.swapEpoch(call, imports.target(call, log.name(), log.id()), log.endOffset(), Command.NO_EPOCH, 1);
            imports.extend(
                    call,
                    log,
                    1,
                    List.of(new RecordPage.Run(offset, batch.count(), 0, batch.records(), batch.crc32c())),
                    end);
            imports.swapEpoch(call, imports.target(call, log.name(), log.id()), end, 1, Command.NO_EPOCH);
            return null;
        });
        scene.model.promises.acknowledged(log.name(), offset, records);
    }

    private void upgrade(RandomGenerator random) throws Exception {
        if (scene.model.version() < StateVersion.latest()) {
            admin.say("upgrades all nodes");
            heal();
            if (random.nextBoolean()) {
                admin.say("finalizes the upgrade");
                admin.call((node, _) -> node.logs().leader().finalizer().finalizeNow());
            }
        }
    }

    @Override
    public void heal() {
        scene.group.nodes.forEach(node -> node.reportedVersion = StateVersion.latest());
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        check(
                scene.model.version() == StateVersion.latest(),
                "an upgrade finalizes itself",
                () -> "the state has version " + scene.model.version());
    }

    public void deleteAll(RandomGenerator random) {
        admin.start(random, _ -> {
            admin.say("deletes all logs");
            // Only the last partition of a topic can be deleted.
            for (ModelLog log : scene.model.logs().stream()
                    .sorted(Comparator.comparing((ModelLog each) -> each.name).reversed())
                    .toList()) {
                admin.call((node, call) -> {
                    node.service().logs().delete(call, log.name, log.id, true);
                    return null;
                });
            }
        });
    }
}
