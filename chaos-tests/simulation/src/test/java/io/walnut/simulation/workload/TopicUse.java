package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.Consistency;
import io.walnut.node.service.LogOffset;
import io.walnut.node.service.NewBatch;
import io.walnut.node.service.OffsetSpec;
import io.walnut.node.service.ServiceOperation;
import io.walnut.node.service.TopicName;
import io.walnut.node.service.TopicOperations;
import io.walnut.node.service.TopicRouter;
import io.walnut.node.service.TopicScan;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import jdk.jfr.Event;

/** Appends, gets and reads by the name of the topic, while the other activities put the same keys into any of its partitions. */
public final class TopicUse implements Activity {
    private final Scene scene;
    private final Model model;
    private final SimulatedClient client;

    public TopicUse(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.client = new SimulatedClient(scene, "The topic's user");
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(4, this::append), client.event(3, this::get), client.event(2, this::read));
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
        List<TopicRouter.Appended> parts = client.call(
                repeats ? 4 : 1, (node, call) -> node.service().router().append(call, batch));
        for (WrittenRecord payload : records) {
            check(
                    payload.value() == null
                            || model.promises.copies(payload).stream()
                                    .anyMatch(copy -> parts.stream().anyMatch(part -> holds(part, copy))),
                    "an acknowledged record is at its offset",
                    () -> payload + " is not in " + parts);
        }
    }

    private static boolean holds(TopicRouter.Appended part, ModelRecord record) {
        return part.log().equals(record.log.name)
                && record.offset >= part.receipt().firstOffset()
                && record.offset < part.receipt().nextOffset();
    }

    private void get(RandomGenerator random) throws Exception {
        String key = Scene.anyKey(random);
        long index = model.index();
        long earliestMs = scene.scheduler.millis();
        Optional<TopicRouter.Found> found = client.callAt(
                client.anyNode(random),
                (node, call) -> node.service()
                        .reads()
                        .get(
                                call,
                                TopicName.of(Scene.TOPIC),
                                StandardCharsets.UTF_8.encode(key),
                                Consistency.LINEARIZABLE,
                                null));
        if (index != model.index() || model.clockSlackMs > 0) {
            return;
        }
        List<ModelRecord> newest = partitions()
                .flatMap(log -> log.newest(key, index).stream())
                .filter(ModelRecord::isLive)
                .toList();
        long latestMs =
                newest.stream().mapToLong(record -> record.appendedMs).max().orElse(0);
        List<ModelRecord> latest =
                newest.stream().filter(record -> record.appendedMs == latestMs).toList();
        check(
                found.isEmpty()
                        ? latest.isEmpty()
                                || latest.stream()
                                        .anyMatch(record -> record.payload.value() == null
                                                || record.expiresMs() <= scene.scheduler.millis())
                        : latest.stream()
                                .anyMatch(record -> record.log.name.equals(
                                                found.get().log())
                                        && record.expiresMs() >= earliestMs
                                        && WrittenRecord.decode(
                                                        found.get().record().bytes())
                                                .equals(List.of(record.payload))),
                "a get finds the newest record of all partitions",
                () -> "found " + key + " in " + found.map(TopicRouter.Found::log) + ", expected one of " + latest);
    }

    private Stream<ModelLog> partitions() {
        return Stream.iterate(0, number -> number + 1)
                .map(number -> model.find(Scene.TOPIC + "/" + number))
                .takeWhile(Optional::isPresent)
                .map(Optional::get);
    }

    private void read(RandomGenerator random) throws Exception {
        var expected = new ReadCheck(model);
        client.say("reads the topic");
        client.callAt(client.anyNode(random), (node, call) -> {
            TopicOperations topics = node.service().topics();
            LogSeries series =
                    topics.find(call, ServiceOperation.READ, TopicName.of(Scene.TOPIC), Consistency.LINEARIZABLE);
            List<LogOffset> from =
                    topics.offsets(call, ServiceOperation.READ, series, OffsetSpec.START, Consistency.LINEARIZABLE);
            Map<Long, Long> reached = new HashMap<>();
            from.forEach(start -> reached.put(start.log().id(), start.offset()));
            try (TopicScan scan = node.service().reads().scan(call, series, from, null, Consistency.LINEARIZABLE)) {
                while (scan.chooseNext()) {
                    var pages = new Scan(expected, scan.current().offset(), 3);
                    scan.read(3, Long.MAX_VALUE, pages);
                    scan.advance(pages.nextOffset);
                    reached.put(scan.current().log().id(), pages.nextOffset);
                }
            }
            reached.forEach((id, offset) -> expected.end(model.log(id), offset));
            return null;
        });
    }
}
