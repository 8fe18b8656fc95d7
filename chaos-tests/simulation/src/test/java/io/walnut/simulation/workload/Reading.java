package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.MinFreshness;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.read.ReadFilter;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.service.read.TopicScan;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import jdk.jfr.Event;

/** Reads, tails, gets, searches and counts at any node. Each answer must agree with a scan of the model. */
public final class Reading implements Activity {
    private static final Duration HEARTBEAT = Duration.ofSeconds(1);

    private final Scene scene;
    private final Model model;
    private final SimulatedClient reader;
    private final SimulatedClient follower;

    public Reading(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.reader = new SimulatedClient(scene, "The reader");
        this.follower = new SimulatedClient(scene, "The tail");
    }

    @Override
    public List<Event> observations() {
        return events();
    }

    @Override
    public List<Event> events() {
        return List.of(
                reader.event(8, this::read),
                follower.event(2, this::tail),
                reader.event(5, random -> get(reader.anyNode(random), scene.anyLog(random), Scene.anyKey(random))),
                reader.event(3, this::search),
                reader.event(3, random -> count(reader.anyNode(random), scene.anyLog(random))));
    }

    private void read(RandomGenerator random) throws Exception {
        String log = scene.anyLog(random);
        SimulatedNode at = reader.anyNode(random);
        long from = scene.anyOffset(random, log);
        long maxRecords = random.nextBoolean() ? 0 : random.nextLong(10);
        long maxBytes = random.nextInt(5) == 0 ? random.nextLong(200) : 0;
        Freshness freshness = anyFreshness(random);
        String key = random.nextInt(4) == 0 ? Scene.anyKey(random) : null;
        boolean byPrefix = key != null && random.nextBoolean();
        ReadFilter filter = key == null
                ? null
                : new ReadFilter(byPrefix ? null : bytes(key), byPrefix ? bytes("k") : null, List.of());
        boolean acceptsGaps = random.nextInt(5) > 0;
        var spec =
                new ReadSpec(log, Command.ANY_LOG, from, freshness.consistency, freshness.demand, filter, acceptsGaps);
        var expected = new ReadCheck(model, freshness.entitled);
        var scan = new Scan(expected, from, maxRecords);
        scan.limitsBytes = maxBytes > 0;
        scan.filter = record -> key == null
                || (byPrefix ? record.key() != null && record.key().startsWith("k") : key.equals(record.key()));
        boolean stopsAtGaps = !acceptsGaps && key == null;
        List<ModelLog> before = model.named(log, freshness.entitled).toList();
        Reasons reasons = scan.reasons(scene, log)
                .at(freshness.consistency)
                .may(Code.LOG_NOT_FOUND, () -> !before.stream().allMatch(each -> each.existsAs(log)))
                .may(Code.OFFSET_TRIMMED, log, found -> stopsAtGaps && hasGap(found, scan.nextOffset, found.end));
        reader.say("reads " + log + " from offset " + from + " at " + at.id + freshness.text
                + (key == null ? "" : ", with a filter"));
        long pauseMs = random.nextInt(6) == 0 ? random.nextLong(1000) : 0;
        reader.callAt(at, reasons, (node, call) -> {
            if (pauseMs > 0) {
                pause(scan, pauseMs);
            }
            node.service().reads().read(call, spec, maxRecords, maxBytes, scan);
            return null;
        });
        check(
                maxRecords == 0 || scan.records.size() - scan.lastBatchRecords < maxRecords,
                "a read keeps its limit",
                scan.records::toString);
        check(
                !stopsAtGaps || scan.records.size() == Math.max(0, scan.nextOffset - from),
                "a reader that accepts no gaps gets none",
                scan.records::toString);
    }

    /** Acts like a client whose connection is congested. */
    private void pause(Scan scan, long millis) {
        Thread thread = Thread.currentThread();
        scan.paused = true;
        scene.scheduler.after(Duration.ofMillis(millis).toNanos(), () -> {
            scan.paused = false;
            LockSupport.unpark(thread);
        });
    }

    private static boolean hasGap(ModelLog log, long from, long to) {
        return log.live().filter(record -> record.offset >= from).count() < to - from;
    }

    /** @param entitled the index of the last entry that the reader must see */
    private record Freshness(Consistency consistency, MinFreshness demand, long entitled, String text) {}

    private Freshness anyFreshness(RandomGenerator random) {
        long stalenessMs = Scene.pick(random, List.of(1L, 50L, 2000L));
        return switch (random.nextInt(5)) {
            case 0 -> new Freshness(Consistency.COMMITTED, null, -1, " locally");
            case 1 ->
                new Freshness(
                        Consistency.COMMITTED, new MinFreshness(model.index(), 0), model.index(), " after a token");
            case 2 -> {
                long index = model.index();
                while (index >= 0 && scene.group.entry(index).timeMs() >= scene.scheduler.millis() - stalenessMs) {
                    index--;
                }
                yield new Freshness(
                        Consistency.COMMITTED,
                        new MinFreshness(0, stalenessMs),
                        index,
                        ", at most " + stalenessMs + " ms behind");
            }
            default -> new Freshness(Consistency.LINEARIZABLE, null, model.index(), "");
        };
    }

    private static ByteBuffer bytes(String text) {
        return StandardCharsets.UTF_8.encode(text);
    }

    private void tail(RandomGenerator random) throws Exception {
        LogInfo log = follower.describe(scene.anyLog(random));
        SimulatedNode at = follower.anyNode(random);
        var spec = new ReadSpec(log.name(), log.id(), log.startOffset(), Consistency.LINEARIZABLE, null, null, true);
        var scan = new Scan(new ReadCheck(model), spec.fromOffset(), 0);
        follower.say("follows " + log.name() + " at " + at.id);
        follower.callAt(at, scan.reasons(scene, log.name()).log(log), (node, call) -> {
            Thread thread = Thread.currentThread();
            scene.scheduler.after(Duration.ofSeconds(3).toNanos(), () -> {
                long index = model.index();
                long nanos = scene.scheduler.nanoTime();
                scene.scheduler.after(Duration.ofMillis(900).toNanos(), () -> {
                    if (!scan.cancelled
                            && scene.troubles.wasStableSince(nanos)
                            && scan.nextOffset
                                    >= model.archive().extents(log.id()).endOffset()) {
                        new ReadCheck(model, index).end(model.log(log.id()), scan.nextOffset);
                    }
                });
            });
            scene.scheduler.after(Duration.ofSeconds(5).toNanos(), () -> {
                scan.cancelled = true;
                LockSupport.unpark(thread);
            });
            watchHeartbeats(scan, log);
            try {
                node.service().reads().tail(call, spec, HEARTBEAT.toMillis(), scan);
            } finally {
                scan.cancelled = true;
            }
            return null;
        });
    }

    /** A tail without new records gets heartbeats at the interval that it has asked for, and no more. */
    private void watchHeartbeats(Scan scan, LogInfo log) {
        long[] pages = {0};
        long[] lastNanos = {0};
        scan.onPage = advanced -> {
            long sentNanos = scene.scheduler.nanoTime();
            boolean atEnd = scan.nextOffset >= model.log(log.id()).end;
            long page = ++pages[0];
            check(
                    advanced
                            || page == 1
                            || !atEnd
                            || model.log(log.id()).sealed
                            || sentNanos - lastNanos[0] >= HEARTBEAT.toNanos() / 2,
                    "a tail gets its heartbeats",
                    () -> "one comes too early");
            lastNanos[0] = sentNanos;
            scene.scheduler.after(HEARTBEAT.plusMillis(50).toNanos(), () -> {
                if (pages[0] == page && atEnd && !scan.cancelled && scene.troubles.wasStableSince(sentNanos)) {
                    scene.scheduler.fail(new BrokenRule("a tail gets its heartbeats", "one is missing"));
                }
            });
        };
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        if (Scene.LOGS.stream().allMatch(log -> model.find(log).isPresent())) {
            follower.start(random, own -> {
                tail(own);
                tailAtLostNode(scene.anyLog(own), own.nextBoolean());
            });
        }
    }

    private void tailAtLostNode(String name, boolean asTopic) throws Exception {
        LogInfo log = follower.describe(name);
        SimulatedNode leader = scene.group.leader().orElseThrow();
        SimulatedNode lost = scene.group.nodes.stream()
                .filter(node -> !node.equals(leader))
                .findFirst()
                .orElseThrow();
        var spec = new ReadSpec(name, log.id(), log.endOffset(), Consistency.LINEARIZABLE, null, null, true);
        var scan = new Scan(new ReadCheck(model), spec.fromOffset(), 0);
        scan.onPage = _ -> {
            if (!lost.isCutOff()) {
                lost.setCutOff(true);
            }
        };
        follower.say("follows " + name + " at " + lost.id + ", which is then cut off");
        long beganMs = scene.scheduler.millis();
        Reply<?> reply = Reply.callAt(follower, lost, (node, call) -> {
            if (asTopic) {
                LogSeries series = node.service()
                        .topics()
                        .find(call, ServiceOperation.READ, TopicName.of(name), Consistency.LINEARIZABLE);
                List<LogOffset> end = List.of(new LogOffset(log, log.endOffset()));
                try (TopicScan topic = node.service().reads().scan(call, series, end, null, Consistency.LINEARIZABLE)) {
                    lost.setCutOff(true);
                    return topic.await(Duration.ofSeconds(10), () -> false);
                }
            }
            node.service().reads().tail(call, spec, 0, scan);
            return null;
        });
        long tookMs = scene.scheduler.millis() - beganMs;
        check(
                log.sealed() || (reply.code() == Code.UNAVAILABLE && tookMs < 5_000),
                "a tail leaves a node that is cut off",
                () -> reply + " after " + tookMs + " ms");
        lost.setCutOff(false);
        follower.environment.sleep(Duration.ofSeconds(1));
    }

    private void get(SimulatedNode at, String name, String key) throws Exception {
        var expected = new ReadCheck(model);
        long earliestMs = scene.scheduler.millis();
        Optional<RecordPage.Run> found = reader.callAt(
                at,
                scene.reasons().logOrTopic(name).must(Code.INVALID_ARGUMENT, name, log -> !log.findsKeys()),
                (node, call) -> node.service()
                        .gets()
                        .get(
                                call,
                                TopicName.of(name),
                                StandardCharsets.UTF_8.encode(key),
                                Consistency.LINEARIZABLE,
                                null)
                        .found()
                        .map(GetOperations.Found::record));
        check(
                expected.everHeld(name, (log, index) -> {
                    Optional<ModelRecord> newest = log.newest(key, index)
                            .filter(record -> record.isReadableAt(index) && record.payload.value() != null);
                    return found.isEmpty()
                            ? newest.filter(record -> record.expiresMs()
                                            > scene.scheduler.millis() + model.clocks.slackSince(record.appendedIndex))
                                    .isEmpty()
                            : newest.filter(record -> record.expiresMs()
                                                    >= earliestMs - model.clocks.slackSince(record.appendedIndex)
                                            && record.offset == found.get().baseOffset()
                                            && WrittenRecord.decode(found.get().bytes())
                                                    .equals(List.of(record.payload)))
                                    .isPresent();
                }),
                "a get agrees with a scan",
                () -> at.id + " finds " + key + " of " + name + " at " + found.map(RecordPage.Run::baseOffset)
                        + "; its newest record is " + model.find(name).flatMap(log -> log.newest(key, model.index())));
    }

    private void search(RandomGenerator random) throws Exception {
        String name = scene.anyLog(random);
        long near = scene.anyOffset(random, name);
        boolean byEventTime = random.nextBoolean();
        ToLongFunction<ModelRecord> time = record -> byEventTime ? record.timeMs() : record.appendedMs;
        long timeMs = random.nextInt(2)
                + model.find(name)
                        .map(log -> log.records.get(near))
                        .map(time::applyAsLong)
                        .orElse(0L);
        var expected = new ReadCheck(model);
        long found = reader.callAt(reader.anyNode(random), scene.reasons().logOrTopic(name), (node, call) -> {
            ReadOperations reads = node.service().reads();
            if (!byEventTime) {
                return reads.findOffset(call, name, timeMs, Consistency.LINEARIZABLE);
            }
            LogInfo log = reads.open(call, name, Consistency.LINEARIZABLE);
            long stable = reads.stableOffset(log);
            return reads.findByRecordTime(call, log, timeMs, stable)
                    .map(ReadOperations.TimedOffset::offset)
                    .orElse(Long.MAX_VALUE);
        });
        check(
                expected.everHeld(
                        name,
                        (log, index) -> log.live()
                                .filter(record -> record.visibleIndex <= index)
                                .takeWhile(record -> !byEventTime || record.offset <= found)
                                .allMatch(record -> (record.offset < found) == (time.applyAsLong(record) < timeMs)
                                        || Math.abs(time.applyAsLong(record) - timeMs)
                                                < model.clocks.slackSince(record.appendedIndex))),
                "a search agrees with a scan",
                () -> "found offset " + found + " of " + name + " for the " + (byEventTime ? "event time" : "time")
                        + " near offset " + near);
    }

    private void count(SimulatedNode at, String name) throws Exception {
        long index = model.index();
        LogDescription found = reader.callAt(
                at,
                scene.reasons().log(name),
                (node, call) -> node.service().logs().describe(call, name, Consistency.LINEARIZABLE));
        if (index == model.index()) {
            ModelLog log = model.find(name).orElseThrow();
            LogInfo info = found.details().info();
            check(
                    info.startOffset() == log.start
                            && info.endOffset() == log.end
                            && found.stableOffset() == log.stableOffset()
                            && log.end - log.start - found.compactedRecords()
                                    == log.live().count()
                            && found.details().cursors().equals(log.cursors)
                            && info.sealed() == log.sealed
                            && found.details().writerEpoch() == log.writerEpoch
                            && Stream.of(Setting.values())
                                    .allMatch(setting ->
                                            found.settings().getOrDefault(setting, 0L) == log.setting(setting)),
                    "a description agrees with a scan",
                    () -> at.id + " says " + found);
            found.cursors()
                    .forEach(cursor -> check(
                            cursor.lag()
                                    == log.live()
                                                    .filter(record -> record.offset
                                                            >= cursor.state().offset())
                                                    .count()
                                            + model.redeliveries
                                                    .of(log, cursor.name())
                                                    .size(),
                            "a lag agrees with a scan",
                            () -> name + " " + cursor));
        }
    }

    /** Reads everything at every node. No record may be removed meanwhile. */
    public void verifyAll(RandomGenerator random) {
        reader.start(random, _ -> {
            reader.say("reads all logs at all nodes");
            for (SimulatedNode node : scene.group.nodes) {
                for (ModelLog log : model.logs()) {
                    try {
                        reader.read(node, reader.describe(log.name), log.start, 0);
                    } catch (ServiceException e) {
                        check(
                                e.code() == Code.OFFSET_TRIMMED,
                                "every record is readable",
                                () -> node.id + ": " + e.getMessage());
                    }
                    count(node, log.name);
                    for (int key = 0; key < 6 && log.findsKeys(); key++) {
                        get(node, log.name, "k" + key);
                    }
                }
            }
        });
        scene.awaitClients();
    }
}
