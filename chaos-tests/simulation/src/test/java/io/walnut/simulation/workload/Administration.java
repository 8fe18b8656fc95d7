package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.append.ImportOperations;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.state.LogLeader;
import io.walnut.simulation.model.ModelDeletions;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.TopicTables;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import jdk.jfr.Event;

/** Creates, changes and deletes logs, and upgrades the cluster. Many of its calls are pointless or refused. */
public final class Administration implements Activity {
    private final Scene scene;

    final SimulatedClient admin;

    public Administration(Scene scene) {
        this(scene, "The admin");
    }

    Administration(Scene scene, String name) {
        this.scene = scene;
        scene.model.deletions.mayPurge = this::mayPurge;
        this.admin = new SimulatedClient(scene, name);
    }

    @Override
    public List<Event> events() {
        return List.of(
                admin.event(4, random -> create(random, scene.anyLog(random))),
                admin.event(5, random -> alter(random, scene.anyLog(random))),
                admin.event(2, random -> trim(random, scene.anyLog(random))),
                admin.event(3, random -> compact(random, scene.anyLog(random))),
                admin.event(1, random -> replace(random, scene.anyLog(random))),
                admin.event(1, random -> sealOrFence(random, scene.anyLog(random))),
                admin.event(2, this::undelete),
                admin.event(1, random -> rename(random, scene.anyLog(random))),
                admin.event(1, this::changeTopic),
                admin.event(1, this::changeEachPartition),
                admin.event(2, this::moveCursor),
                admin.event(1, random -> importRecords(random, scene.anyLog(random))),
                admin.event(1, this::changeAccess),
                admin.event(1, this::upgrade));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(admin.on(
                (random, log) -> alter(admin.describe(log), Map.of(Setting.MAX_RECORDS, random.nextLong(4, 40)))));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(
                admin.on(this::alter),
                admin.on(this::trim),
                admin.on(this::compact),
                admin.on(this::sealOrFence),
                admin.on(this::replace),
                admin.on(this::rename),
                admin.on(this::importRecords),
                admin.on((random, _) -> changeTopic(random)),
                admin.on((random, _) -> changeEachPartition(random)),
                admin.on((random, _) -> upgrade(random)));
    }

    /** Returns a task that changes a log, mostly so that it keeps more records. */
    SimulatedClient.Task change(String log) {
        return random -> {
            switch (random.nextInt(12)) {
                case 0 -> replace(random, log);
                case 1, 2 -> trim(random, log);
                case 3 -> sealOrFence(random, log);
                case 4 -> alter(random, log);
                default -> relax(random, log);
            }
        };
    }

    private void relax(RandomGenerator random, String name) throws Exception {
        Map<Setting, Long> changes = new EnumMap<>(Setting.class);
        long longMs = Duration.ofDays(3).toMillis();
        scene.model.find(name).ifPresent(log -> {
            for (Setting limit :
                    List.of(Setting.MAX_AGE_MS, Setting.MAX_BYTES, Setting.MAX_RECORDS, Setting.IDLE_SEAL_MS)) {
                if (log.setting(limit) > 0) {
                    changes.put(
                            limit,
                            random.nextBoolean() ? 0 : limit == Setting.MAX_AGE_MS ? longMs : log.setting(limit) + 100);
                }
            }
            if (log.isCompacted()) {
                Setting setting = Scene.pick(
                        random,
                        List.of(Setting.KEEP_DELETES_MS, Setting.MIN_COMPACTION_LAG_MS, Setting.COMPACT_BY_KEY));
                changes.put(setting, setting == Setting.COMPACT_BY_KEY ? 0 : longMs);
            }
        });
        if (!changes.isEmpty()) {
            alter(admin.describe(name), changes);
        }
    }

    /** Creates the logs with which a run begins. */
    public void setUp(RandomGenerator random) {
        for (String log : Scene.LOGS.subList(0, 3)) {
            admin.start(random, own -> create(own, log));
            scene.awaitClients();
        }
    }

    private static Map<Setting, Long> settings(RandomGenerator random, int version, int count) {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        for (int i = 0; i < count; i++) {
            Setting setting = Scene.pick(
                    random,
                    random.nextInt(3) == 0
                            ? List.of(Setting.COMPACT_BY_KEY, Setting.KEEP_LOCAL_MS, Setting.INDEX_KEYS)
                            : List.of(Setting.values()));
            long value = switch (setting) {
                case MAX_AGE_MS, KEEP_DELETES_MS, MIN_COMPACTION_LAG_MS, KEEP_LOCAL_MS, IDEMPOTENCY_WINDOW_MS ->
                    Scene.anyDuration(random).toMillis();
                case IDLE_SEAL_MS -> Duration.ofDays(4).toMillis();
                case MAX_RECORDS, MAX_APPENDS_PER_SECOND -> random.nextLong(1, 40);
                case MAX_BYTES, KEEP_LOCAL_BYTES -> random.nextLong(1, 2000);
                case MAX_RECORD_BYTES, MAX_BYTES_PER_SECOND -> random.nextLong(300, 3000);
                case COMPACT_BY_KEY, INDEX_KEYS -> 1;
                case COMPRESSION -> random.nextLong(1, 3);
            };
            // This setting would switch the state to its version, and other activities need time on the older ones.
            boolean early =
                    setting == Setting.INDEX_KEYS && version < StateVersion.KEY_HISTORY && random.nextInt(10) > 0;
            settings.put(setting, early || random.nextInt(4) == 0 ? 0 : value);
        }
        return settings;
    }

    private void create(RandomGenerator random, String log) throws Exception {
        Map<Setting, Long> settings = settings(random, scene.model.version(), random.nextInt(3));
        int kind = scene.model.version() < StateVersion.ARCHIVE ? -1 : random.nextInt(5);
        if (kind > 0) {
            settings.keySet()
                    .removeAll(List.of(Setting.COMPACT_BY_KEY, Setting.KEEP_LOCAL_MS, Setting.KEEP_LOCAL_BYTES));
            settings.put(kind < 3 ? Setting.COMPACT_BY_KEY : Setting.KEEP_LOCAL_MS, 1L);
        }
        long requestId = random.nextLong();
        boolean topic = log.startsWith(Scene.TOPIC) && kind >= 0;
        admin.say("creates " + (topic ? "the topic " + Scene.TOPIC : log) + " with " + settings);
        Reasons reasons = scene.reasons()
                .needs(settings)
                .may(
                        Code.LOG_EXISTS,
                        () -> !scene.model.logsOf(topic ? Scene.TOPIC : log).isEmpty())
                .may(Code.REFUSED, () -> log.startsWith(Scene.TOPIC));
        admin.call(reasons, (node, call) -> {
            if (topic) {
                node.service().topics().create(call, Scene.TOPIC, 2, settings, requestId);
                return null;
            }
            return node.service().logs().create(call, log, settings, false, requestId);
        });
    }

    /** Replaces a single log with an empty one that is compacted. */
    void replaceWithMap(RandomGenerator random, String log) throws Exception {
        Optional<ModelLog> old = scene.model.find(log);
        delete(log);
        if (old.filter(deleted -> deleted.recoverable).isPresent() && random.nextBoolean()) {
            recover(log, old.get(), null);
        }
        Map<Setting, Long> settings = Map.of(Setting.COMPACT_BY_KEY, 1L);
        long requestId = random.nextLong();
        admin.say("creates " + log + " with " + settings);
        admin.call(
                scene.reasons()
                        .needs(settings)
                        .may(Code.LOG_EXISTS, () -> !scene.model.logsOf(log).isEmpty()),
                (node, call) -> node.service().logs().create(call, log, settings, false, requestId));
    }

    private void alter(RandomGenerator random, String name) throws Exception {
        alter(admin.describe(name), settings(random, scene.model.version(), 1 + random.nextInt(2)));
    }

    private void alter(LogInfo log, Map<Setting, Long> changes) throws Exception {
        admin.say("alters " + log.name() + " to " + changes);
        admin.call(
                scene.reasons().log(log).needs(changes),
                (node, call) -> node.service().alters().alter(call, log.name(), log.id(), changes));
    }

    private void trim(RandomGenerator random, String name) throws Exception {
        LogInfo log = admin.describe(name);
        long offset = scene.anyOffset(random, log.name());
        admin.say("trims " + log.name() + " before offset " + offset);
        admin.call(
                removal(name, offset).log(log).readable(name, offset),
                (node, call) -> node.service().trims().trim(call, log.name(), log.id(), offset));
    }

    /** partitions.md: a trim "can fail with `Unavailable`" while the leader reads, while a transaction hides records, or if the topic changes meanwhile. Bug: partition-cannot-be-trimmed. */
    private Reasons removal(String name, long beforeOffset) {
        List<ModelLog> read = scene.model
                .find(name)
                .filter(log -> log.findsKeys() && scene.model.topics.isDeclared(log))
                .map(scene.model.topics::partitionsWith)
                .orElse(List.of());
        long beganIndex = scene.model.index();
        return scene.reasons()
                .may(Code.UNAVAILABLE, () -> read.stream().anyMatch(partition -> !partition.exists()))
                .may(
                        Code.UNAVAILABLE,
                        name,
                        log -> log.findsKeys()
                                && scene.model.topics.isDeclared(log)
                                && scene.model.topics.partitionsWith(log).stream()
                                        .anyMatch(other -> other.namedIndex > beganIndex))
                .may(
                        Code.UNAVAILABLE,
                        name,
                        log -> log.findsKeys()
                                && scene.model.topics.isDeclared(log)
                                && (Math.min(beforeOffset, log.end) - log.start > 100
                                        || log.stableOffset() < Math.min(beforeOffset, log.end)
                                        || log.live()
                                                .anyMatch(record ->
                                                        record.offset < beforeOffset && record.isArchived())));
    }

    private void compact(RandomGenerator random, String name) throws Exception {
        LogInfo log = admin.describe(name);
        admin.say("compacts " + log.name());
        ModelLog expected = scene.model.log(log.id());
        long beganIndex = scene.model.index();
        long oldMs = scene.scheduler.millis() - expected.setting(Setting.MIN_COMPACTION_LAG_MS);
        Map<String, List<ModelRecord>> byKey = expected.live()
                .takeWhile(record -> record.offset < expected.stableOffset()
                        && record.appendedMs + scene.model.clocks.slackSince(record.appendedIndex) < oldMs)
                .filter(record -> record.payload.key() != null)
                .collect(Collectors.groupingBy(record -> record.payload.key(), TreeMap::new, Collectors.toList()));
        admin.call(
                scene.reasons()
                        .log(log)
                        .must(Code.INVALID_ARGUMENT, () -> !expected.isCompacted())
                        .may(Code.UNAVAILABLE, () -> expected.alteredIndex > beganIndex),
                (node, call) -> node.service().logs().compact(call, log.name(), log.id()));
        if (expected.alteredIndex <= beganIndex && scene.model.clocks.slackSince(beganIndex) == 0) {
            byKey.values()
                    .forEach(records -> check(
                            records.stream().filter(ModelRecord::isLive).count() <= 1,
                            "compaction takes effect",
                            records::toString));
        }
    }

    LogAction creation() {
        return admin.on((random, log) -> {
            if (scene.model.find(log).isEmpty()) {
                create(random, log);
            }
        });
    }

    LogAction deletion() {
        return admin.on((_, log) -> delete(log.replaceFirst("/.*", "/0")));
    }

    LogAction undeletion() {
        return admin.on((random, _) -> undelete(random));
    }

    private void replace(RandomGenerator random, String name) throws Exception {
        delete(name);
        if (random.nextInt(3) == 0) {
            undelete(random);
        }
        create(random, name);
    }

    /** Moves a log or the topic to the other name, and mostly back. A log that has the name already is deleted. */
    private void rename(RandomGenerator random, String log) throws Exception {
        String name = Scene.nameOf(log);
        for (int left = random.nextInt(4) == 0 ? 1 : 2; left > 0; left--, name = otherName(name)) {
            List<ModelLog> logs = scene.model.logsOf(name);
            if (logs.isEmpty() || scene.model.version() < StateVersion.SOFT_DELETES) {
                return;
            }
            for (String each : List.of(otherName(name), name)) {
                if (!scene.model.logsOf(each).isEmpty()) {
                    delete(scene.model.logsOf(each).getFirst().name);
                }
            }
            recover(name, logs.getFirst(), otherName(name));
            admin.environment.sleep(Duration.ofMillis(random.nextLong(1 + random.nextLong(3000))));
        }
    }

    public static String otherName(String name) {
        return Map.of("a", "b", "b", "a", Scene.TOPIC, Scene.FORMER_TOPIC, Scene.FORMER_TOPIC, Scene.TOPIC)
                .getOrDefault(name, name);
    }

    private void delete(String name) throws Exception {
        LogInfo log = admin.describe(name);
        boolean topic = name.endsWith("/0");
        admin.say("deletes " + (topic ? "the topic " + Scene.nameOf(name) : name));
        admin.call(
                scene.reasons()
                        .log(log)
                        .needs(topic ? StateVersion.SERIES : 1)
                        .may(Code.REFUSED, () -> !topic && name.contains("/")),
                (node, call) -> {
                    if (topic) {
                        node.service().deletes().deletePartitions(call, Scene.nameOf(name), log.id());
                    } else {
                        node.service().deletes().delete(call, log.name(), log.id(), false);
                    }
                    return null;
                });
    }

    /** See the table "How long deleted logs stay" in docs/operate/recovery.md. Only a shortage since the deletion counts. Bug: full-disk-shortens-later-deletions. */
    private boolean mayPurge(long ageMs, boolean hasArchived, long deletedIndex) {
        Duration eraseWithin = scene.group.nodes.getFirst().config.eraseWithin();
        long keepMs = Math.min(
                Duration.ofDays(1).toMillis(), eraseWithin.isZero() ? Long.MAX_VALUE : eraseWithin.toMillis() / 4);
        return ageMs >= keepMs
                || (hasArchived && eraseWithin.isPositive())
                || scene.heapWasShortIndex >= deletedIndex
                || scene.troubles.explain(
                        Code.STORAGE_FULL,
                        scene.scheduler.nanoTimeAt(
                                scene.group.entry(deletedIndex).timeMs()));
    }

    /** Sometimes purges instead. It leaves the logs of other activities alone, because those rely on their deletions. */
    private void undelete(RandomGenerator random) throws Exception {
        List<ModelDeletions.Deleted> all = scene.model.deletions.all().stream()
                .filter(deleted -> Scene.LOGS.contains(deleted.logs().getFirst().name)
                        || deleted.name().equals(Scene.FORMER_TOPIC))
                .toList();
        if (all.isEmpty()) {
            return;
        }
        ModelDeletions.Deleted deleted = random.nextInt(4) > 0
                ? Collections.max(
                        all, Comparator.comparingLong(each -> each.logs().getFirst().deletedIndex))
                : Scene.pick(random, all);
        String name = deleted.name();
        boolean renames = name.equals(Scene.FORMER_TOPIC) || random.nextInt(6) == 0;
        recover(name, deleted.logs().getFirst(), random.nextInt(6) == 0 ? null : renames ? otherName(name) : name);
    }

    /** Purges if the new name is null. */
    private void recover(String name, ModelLog first, String as) throws Exception {
        boolean purges = as == null;
        admin.say((purges ? "purges " : "brings back ") + name + " with the id " + first.id
                + (purges ? "" : " as " + as));
        int earlierOverlaps = first.overlappingRecoveries;
        Reasons reasons = scene.reasons()
                .may(
                        Code.LOG_NOT_FOUND,
                        () -> scene.model.deletions.all().stream()
                                .noneMatch(deleted -> deleted.name().equals(name)
                                        && deleted.logs().getFirst().equals(first)))
                // protocol.md: an undelete fails "while another attempt for the log is in progress".
                .may(Code.UNAVAILABLE, () -> !purges && first.overlappingRecoveries > earlierOverlaps)
                .may(Code.REFUSED, () -> first.name.contains("/"))
                // partitions.md: "A log and a topic cannot have the same name".
                .may(Code.UNAVAILABLE, () -> first.name.equals(name) && scene.creatingTopics.contains(as))
                .may(
                        Code.REFUSED,
                        () -> !purges && !scene.model.logsOf(as + "/0").isEmpty());
        admin.call(reasons, (node, call) -> {
            scene.recover(node.service(), call, name, first, as, first.id % 4 == 0, admin.name);
            return null;
        });
    }

    private void sealOrFence(RandomGenerator random, String name) throws Exception {
        sealOrFence(admin.describe(name), random.nextLong(3));
    }

    /** Seals if the epoch is 0. */
    private void sealOrFence(LogInfo log, long epoch) throws Exception {
        admin.say(epoch == 0 ? "seals " + log.name() : "fences " + log.name() + " with epoch " + epoch);
        LogInfo after = admin.call(
                scene.reasons().log(log).may(Code.OVERLOADED, log.name(), found -> found.stableOffset() < found.end),
                (node, call) -> epoch == 0
                        ? node.service().fences().seal(call, log.name(), log.id())
                        : node.service().fences().fence(call, log.name(), log.id(), epoch));
        ModelLog expected = scene.model.log(log.id());
        check(
                !expected.exists() || expected.stableOffset() >= after.endOffset(),
                "all is readable after a seal or a fence",
                log::name);
    }

    private void changeTopic(RandomGenerator random) throws Exception {
        long firstId = admin.describe(Scene.TOPIC + "/0").id();
        var series = new LogSeries(
                Scene.TOPIC, firstId, Math.clamp(scene.model.logsOf(Scene.TOPIC).size(), 1, Scene.MAX_PARTITIONS - 1));
        Map<Setting, Long> changes = settings(random, scene.model.version(), random.nextInt(3));
        admin.say(changes.isEmpty() ? "adds a partition" : "alters the topic to " + changes);
        admin.call(scene.reasons().needs(StateVersion.SERIES).needs(changes), (node, call) -> {
            LogCatalog catalog = node.service().catalog();
            if (changes.isEmpty()) {
                catalog.grow(call, series, series.count() + 1);
            } else {
                node.service()
                        .alters()
                        .alter(
                                call,
                                series,
                                changes,
                                catalog.attributes(series.firstLogId()).kafka());
            }
            return null;
        });
    }

    /** Gives all partitions the same value one by one, and then creates the next one. */
    private void changeEachPartition(RandomGenerator random) throws Exception {
        List<String> names =
                scene.model.logsOf(Scene.TOPIC).stream().map(log -> log.name).toList();
        Map<Setting, Long> changes = settings(random, scene.model.version(), random.nextInt(2));
        long epoch = random.nextLong(1, 3);
        for (String name : names) {
            if (changes.isEmpty()) {
                sealOrFence(admin.describe(name), epoch);
            } else {
                alter(admin.describe(name), changes);
            }
        }
        String next = Scene.TOPIC + "/" + Math.min(names.size(), Scene.MAX_PARTITIONS - 1);
        admin.say("creates " + next);
        admin.call(
                scene.reasons()
                        .may(
                                Code.REFUSED,
                                () -> !scene.model.logsOf(Scene.TOPIC).stream()
                                                .map(log -> log.name)
                                                .toList()
                                                .equals(names)
                                        || names.contains(Scene.TOPIC)),
                (node, call) -> node.service().logs().create(call, next, Map.of(), true));
    }

    /** Submits the command itself, because the simulated callers have no TLS, and could not add an ACL. */
    private void changeAccess(RandomGenerator random) throws Exception {
        var changes =
                new TreeMap<>(Map.of("entry-" + random.nextInt(3), random.nextInt(3) == 0 ? "" : scene.newValue()));
        admin.say("changes the users and ACLs with " + changes);
        admin.call(scene.reasons().needs(StateVersion.ACCESS_TABLE), (node, _) -> {
            LogLeader leader = node.logs().leader();
            leader.requireLeader();
            leader.requireStateVersion(StateVersion.ACCESS_TABLE);
            var _ = leader.apply(new Command.ChangeAccess(changes));
            return null;
        });
    }

    private void moveCursor(RandomGenerator random) throws Exception {
        LogInfo log = admin.describe(scene.anyLog(random));
        var update = new CursorUpdate(
                log.name(), "mark", scene.anyOffset(random, log.name()), OptionalLong.empty(), Command.NO_EPOCH);
        boolean remove = random.nextInt(5) == 0;
        admin.say(
                remove
                        ? "removes a cursor of " + log.name()
                        : "moves a cursor of " + log.name() + " to " + update.offset());
        Reasons reasons = scene.reasons().log(log).readable(log.name(), remove ? 0 : update.offset());
        admin.call(
                reasons,
                (node, call) -> remove
                        ? node.service().cursors().remove(call, log.id(), update)
                        : node.service().cursors().commit(call, log.id(), update));
    }

    /** Makes the calls of {@code restore-log}. */
    private void importRecords(RandomGenerator random, String name) throws Exception {
        LogInfo log = admin.describe(name);
        List<WrittenRecord> records = scene.newRecords(random, log.name());
        NewBatch batch = admin.batch(log.name(), records, null, OptionalLong.empty());
        long offset = log.endOffset() + random.nextInt(3);
        long end = offset + records.size() + random.nextInt(2);
        admin.say("imports " + records + " at offset " + offset + " of " + log.name());
        ModelLog target = scene.model.log(log.id());
        Reasons reasons = scene.reasons()
                .log(log)
                .needs(StateVersion.IMPORTS)
                .may(Code.OVERLOADED, target::hasQuota)
                .may(Code.REFUSED, () -> target.writerEpoch != 1)
                .may(
                        Code.UNAVAILABLE,
                        () -> scene.model.hasRefused(Result.Reason.OFFSET_MISMATCH, target.createdIndex));
        admin.call(1, reasons, (node, call) -> {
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
                // The leader may not have heard yet that a member is upgraded.
                admin.call(
                        scene.reasons().may(Code.REFUSED, () -> scene.model.version() < StateVersion.latest()),
                        (node, _) -> node.logs().leader().finalizer().finalizeNow());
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
                    .sorted(Comparator.comparingInt((ModelLog each) -> each.name.length())
                            .thenComparing(each -> each.name)
                            .reversed())
                    .toList()) {
                if (!log.exists()) { // it went with its topic
                    continue;
                }
                // partitions.md: the command can fail while the leader reads the records; "repeat it to continue".
                for (long left = log.end - log.start; log.exists(); left--) {
                    try {
                        deleteForcibly(log);
                        break;
                    } catch (ServiceException e) {
                        if (e.code() != Code.UNAVAILABLE || left == 0) {
                            throw e;
                        }
                    }
                }
            }
        });
    }

    private void deleteForcibly(ModelLog log) throws ServiceException, InterruptedException {
        Reasons reasons = removal(log.name, log.end).may(Code.LOG_NOT_FOUND, () -> !log.exists());
        admin.call(reasons, (node, call) -> {
            try {
                node.service().deletes().delete(call, log.name, log.id, true);
            } catch (ServiceException e) {
                if (e.code() != Code.REFUSED || !new TopicTables(scene.model).hasUnreadDelete(log)) {
                    throw e;
                }
                node.service().deletes().deletePartitions(call, Scene.nameOf(log.name), Command.ANY_LOG);
            }
            return null;
        });
    }
}
