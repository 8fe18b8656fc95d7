package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.TopicRouter;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.read.TopicScan;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.topic.KeyMap;
import io.walnut.simulation.topic.ModelTopic;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** Appends, gets and reads by the name of the topic, while the other activities put the same keys into any of its partitions. */
public final class TopicUse implements Activity {
    private final Scene scene;
    private final Model model;
    private final SimulatedClient client;
    private final KeyMap keys;

    /** Where the last read of each topic has stopped. */
    private final Map<String, String> positions = new HashMap<>();

    public TopicUse(Scene scene) {
        this(scene, "The topic's user");
    }

    public TopicUse(Scene scene, String user) {
        this.scene = scene;
        this.model = scene.model;
        this.client = new SimulatedClient(scene, user);
        this.keys = new KeyMap(scene, Scene.TOPIC);
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(4, this::append), client.event(3, this::get), client.event(3, this::read));
    }

    @Override
    public List<Event> observations() {
        return List.of(client.event(1, this::get), client.event(1, this::read));
    }

    /** A batch with an idempotency key is repeated until it gets an answer. */
    private void append(RandomGenerator random) throws Exception {
        List<WrittenRecord> records = scene.newRecords(random, Scene.TOPIC + "/0");
        ByteBuffer bytes = WrittenRecord.encode(records);
        boolean repeats = random.nextBoolean();
        NewBatch batch = NewBatch.of(Scene.TOPIC, bytes, records.size(), "")
                .withConditions(
                        OptionalLong.empty(),
                        model.find(Scene.TOPIC + "/0")
                                .map(log -> log.writerEpoch)
                                .orElse(0L))
                .withKeys(new NewBatch.Keys(repeats ? scene.newValue() : null, null, KeyChecks.ABSENT));
        client.say("appends " + records + " to the topic" + (repeats ? " with an idempotency key" : ""));
        Reasons reasons = scene.reasons().logOrTopic(Scene.TOPIC);
        for (int number = 0; number < Scene.MAX_PARTITIONS; number++) { // a record may go to any partition
            reasons.possibly(scene.reasonsToRefuse(Scene.TOPIC + "/" + number, records), Code.LOG_NOT_FOUND);
            reasons.copyingDeletes(Scene.TOPIC + "/" + number, records);
        }
        reasons.needs(repeats ? StateVersion.KEY_CHECKS : StateVersion.SETTINGS);
        long beganIndex = model.index();
        List<TopicRouter.Appended> parts = client.call(
                repeats ? 4 : 1,
                reasons,
                (node, call) -> node.service().router().append(call, batch));
        for (WrittenRecord payload : records) {
            check(
                    payload.value() == null
                            || model.promises.copies(payload).stream()
                                    .anyMatch(copy -> parts.stream().anyMatch(part -> holds(part, copy, beganIndex))),
                    "an acknowledged record is at its offset",
                    () -> payload + " is not in " + parts);
        }
    }

    /** The log may have got another name during the call. */
    private static boolean holds(TopicRouter.Appended part, ModelRecord record, long beganIndex) {
        return record.log.id == part.receipt().logId()
                && record.log.hasHadName(part.log(), beganIndex)
                && record.offset >= part.receipt().firstOffset()
                && record.offset < part.receipt().nextOffset();
    }

    private void get(RandomGenerator random) throws Exception {
        String key = Scene.anyKey(random);
        long index = model.index();
        long beganMs = scene.scheduler.millis();
        Reply<Optional<KeyMap.Found>> reply = Reply.callAt(
                client,
                client.anyNode(random),
                (node, call) -> node.service()
                        .gets()
                        .get(
                                call,
                                TopicName.of(Scene.TOPIC),
                                StandardCharsets.UTF_8.encode(key),
                                Consistency.LINEARIZABLE,
                                null)
                        .found()
                        .map(KeyMap.Found::of));
        if (index == model.index()) {
            keys.judge(key, reply, beganMs);
        }
    }

    /** For another activity that has just appended records whose order matters. */
    public void startRead(RandomGenerator random) {
        client.start(random, this::read);
    }

    /** Reads a topic to its end, from its start or from where the last read has stopped, and may then wait for more. */
    private void read(RandomGenerator random) throws Exception {
        String name = Scene.TOPIC;
        var topic = new ModelTopic(scene.group, name);
        String resumed = random.nextBoolean() ? positions.remove(name) : null;
        Duration wait = Duration.ofMillis(random.nextInt(3) == 0 ? random.nextLong(3000) : 0);
        Consistency consistency =
                random.nextInt(4) == 0 && wait.isZero() ? Consistency.COMMITTED : Consistency.LINEARIZABLE;
        var expected = new ReadCheck(model, consistency == Consistency.LINEARIZABLE ? model.index() : -1);
        long index = model.index();
        client.say("reads the topic " + name + (resumed == null ? "" : " from " + resumed));
        TopicPosition position =
                resumed == null ? null : TopicPosition.parse(resumed).orElseThrow();
        Reply<TopicPosition> reply = Reply.callAt(client, client.anyNode(random), (node, call) -> {
            TopicOperations topics = node.service().topics();
            LogSeries series = topics.find(call, ServiceOperation.READ, TopicName.of(name), consistency);
            OffsetSpec spec = position == null ? OffsetSpec.START : new OffsetSpec.Resume(position);
            List<LogOffset> from = topics.offsets(call, ServiceOperation.READ, series, spec, consistency);
            for (int number = 0; position != null && number < from.size(); number++) {
                check(
                        from.get(number).offset()
                                        == (number < position.offsets().size()
                                                ? position.offsets().get(number)
                                                : 0)
                                && (number >= position.offsets().size()
                                        || from.get(number).log().id() <= position.newestLogId()),
                        "a reader resumes at its position",
                        () -> from + " for " + position);
            }
            try (TopicScan scan = node.service().reads().scan(call, series, from, null, consistency)) {
                follow(scan, topic, expected, wait, node);
                return scan.position();
            }
        });
        if (reply.ok()) {
            positions.put(name, reply.value().toString());
        } else if (reply.isFinal() && consistency == Consistency.LINEARIZABLE && index == model.index()) {
            check(reply.code() == refusalOfRead(topic.logs(), position), "each error has a reason", reply::toString);
        }
    }

    private void follow(TopicScan scan, ModelTopic topic, ReadCheck expected, Duration wait, SimulatedNode.Running node)
            throws ServiceException {
        if (!wait.isZero()) {
            scan.countAsTail();
        }
        long endNanos = scene.scheduler.nanoTime() + wait.toNanos();
        while (scan.await(Duration.ofNanos(endNanos - scene.scheduler.nanoTime()), node::hasCrashed)) {
            var pages = new Scan(expected, scan.current().offset(), 3);
            long readableEnd = scan.readableEnd();
            check(
                    readableEnd > pages.nextOffset && !scan.isAtEnd(),
                    "a reader of a topic waits only at its end",
                    () -> "at " + scan.current());
            pages.limitsBytes = scan.isTopic(); // its turn also ends at a growth
            pages.wholeTopic = scan.isTopic();
            scan.read(3, Long.MAX_VALUE, pages);
            checkOrder(scan, topic.logsAt(node.member().appliedIndex()), pages);
            scan.advance(pages.nextOffset);
        }
        if (node.hasCrashed()) {
            return;
        }
        // The reader has received everything that its node has applied, including the partitions that were added
        // meanwhile.
        long applied = node.member().appliedIndex();
        List<ModelLog> partitions = topic.logsAt(applied);
        List<Long> offsets = scan.position().offsets();
        check(
                offsets.size() == partitions.size()
                        && scan.isAtEnd()
                        && (scan.hasEnded()
                                ? partitions.stream().allMatch(log -> log.sealed)
                                : scene.scheduler.nanoTime() >= endNanos),
                "a reader of a topic waits only at its end",
                () -> "it stops at " + offsets);
        // partitions.md: an open transaction from before a growth "holds back the records after the growth in all
        // partitions".
        // The partition with the oldest unread record is therefore checked. Bug: reader-waits-at-every-growth.
        List<Long> unread = IntStream.range(0, offsets.size())
                .mapToObj(number -> partitions.get(number).records.ceilingEntry(offsets.get(number)))
                .map(next -> next == null ? ModelRecord.NEVER : next.getValue().appendedIndex)
                .toList();
        for (int number = 0; number < offsets.size(); number++) {
            long next = unread.get(number);
            if (model.version() < StateVersion.BOUNDARIES
                    || next == ModelRecord.NEVER
                    || next == Collections.min(unread)) {
                new ReadCheck(model, Math.max(applied, expected.entitled()))
                        .end(partitions.get(number), offsets.get(number));
            }
        }
    }

    /** Checks that the records of a page have not overtaken one from before a growth, or an earlier one of their key. */
    private void checkOrder(TopicScan scan, List<ModelLog> partitions, Scan pages) {
        if (pages.records.isEmpty()) {
            return;
        }
        ModelRecord newest = model.log(pages.log.id()).records.get(pages.records.lastKey());
        List<Long> offsets = scan.position().offsets();
        for (int number = 0; number < partitions.size(); number++) {
            ModelLog other = partitions.get(number);
            for (ModelRecord older : other.records
                    .tailMap(number < offsets.size() ? offsets.get(number) : 0, true)
                    .values()) {
                check(
                        other.equals(newest.log) || !older.isLive() || !model.topics.grewBetween(older, newest),
                        "a reader gets the records from before a growth first",
                        () -> newest + " comes before " + older);
                for (long offset : pages.records.keySet()) {
                    ModelRecord newer = newest.log.records.get(offset);
                    check(
                            other.equals(newer.log) || !older.isLive() || !model.topics.keepsOrderOfKey(older, newer),
                            "a reader of a topic gets the records of a key in order",
                            () -> newer + " comes before " + older);
                }
            }
        }
    }

    /** Returns null if the read must succeed. */
    private static Code refusalOfRead(List<ModelLog> partitions, TopicPosition position) {
        int known = position == null ? 0 : position.offsets().size();
        if (partitions.isEmpty()
                || partitions.size() < known
                || (known > 0
                        && partitions.subList(0, known).stream()
                                        .mapToLong(log -> log.id)
                                        .max()
                                        .orElseThrow()
                                != position.newestLogId())) {
            return Code.LOG_NOT_FOUND;
        }
        return position != null
                        && IntStream.range(0, partitions.size())
                                .anyMatch(number -> partitions.get(number).start
                                        > (number < known ? position.offsets().get(number) : 0))
                ? Code.OFFSET_TRIMMED
                : null;
    }
}
