package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** Compares the leader's metrics with the calls of a client that has a calm cluster to itself. See docs/reference/metrics.md. */
public final class Metering implements Activity {
    private static final String LOG = "metered";

    private final Scene scene;
    private final SimulatedClient client;

    private record Counts(
            long appends, long appendedRecords, long appendedBytes, long errors, long readRecords, long readBytes) {
        static Counts of(NodeMetrics metrics) {
            return new Counts(
                    metrics.append.getCount(),
                    metrics.appendedRecords.getCount(),
                    metrics.appendedBytes.getCount(),
                    metrics.appendErrors.getCount(),
                    metrics.readRecords.getCount(),
                    metrics.readBytes.getCount());
        }

        Counts minus(Counts other) {
            return new Counts(
                    appends - other.appends,
                    appendedRecords - other.appendedRecords,
                    appendedBytes - other.appendedBytes,
                    errors - other.errors,
                    readRecords - other.readRecords,
                    readBytes - other.readBytes);
        }
    }

    private interface Calls {
        void make() throws Exception;
    }

    public Metering(Scene scene) {
        this.scene = scene;
        this.client = new SimulatedClient(scene, "The metered client");
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        for (SimulatedNode node : scene.group.nodes) {
            long tails = node.running().orElseThrow().metrics().tails.sum();
            check(tails == 0, "the metrics count what has happened", () -> node.id + " has " + tails + " open tails");
        }
        client.start(random, _ -> {
            LogInfo log = client.call((node, call) ->
                            node.service().logs().create(call, LOG, Map.of(Setting.COMPACT_BY_KEY, 1L), false))
                    .log();
            tryAppends();
            tryReads(log);
        });
    }

    private void tryAppends() throws Exception {
        NewBatch single = batch("k0", OptionalLong.empty());
        expect("appends", new Counts(1, 1, single.records().remaining(), 0, 0, 0), () -> client.append(1, single));

        NewBatch atomic = batch("k1", OptionalLong.empty());
        var move = new CursorUpdate(LOG, "reader", 0, OptionalLong.empty(), Command.NO_EPOCH);
        expect(
                "appends atomically",
                new Counts(1, 1, atomic.records().remaining(), 0, 0, 0),
                () -> client.call(
                        (node, call) -> node.service().appends().appendAll(call, List.of(atomic), List.of(move))));

        NewBatch lost =
                client.batch("missing", List.of(new WrittenRecord(null, scene.newValue())), null, OptionalLong.empty());
        expect(
                "appends to a missing topic",
                new Counts(0, 0, 0, 1, 0, 0),
                () -> Reply.call(
                        client, 1, (node, call) -> node.service().router().append(call, lost)));

        NewBatch late = batch("k2", OptionalLong.of(0));
        expect(
                "appends at an offset that is taken",
                new Counts(1, 0, 0, 1, 0, 0),
                () -> Reply.call(
                        client,
                        1,
                        (node, call) ->
                                node.service().appends().append(call, late).get()));
    }

    private void tryReads(LogInfo log) throws Exception {
        List<Long> bytes = scene.model
                .log(log.id())
                .live()
                .map(record ->
                        (long) WrittenRecord.encode(List.of(record.payload)).remaining())
                .toList();
        expect(
                "reads",
                new Counts(0, 0, 0, 0, 2, bytes.getFirst() + bytes.getLast()),
                () -> client.read(scene.group.leader().orElseThrow(), log, 0, 0));
        ByteBuffer key = StandardCharsets.UTF_8.encode("k0");
        expect(
                "gets a key",
                new Counts(0, 0, 0, 0, 1, bytes.getFirst()),
                () -> client.call((node, call) ->
                        node.service().gets().get(call, TopicName.of(LOG), key, Consistency.LINEARIZABLE, null)));
    }

    private NewBatch batch(String key, OptionalLong expectedOffset) {
        return client.batch(LOG, List.of(new WrittenRecord(key, scene.newValue())), null, expectedOffset);
    }

    /** The leader's own appends, such as dead letters, would count too. */
    private void expect(String predicate, Counts expected, Calls calls) throws Exception {
        NodeMetrics metrics =
                scene.group.leader().orElseThrow().running().orElseThrow().metrics();
        Counts before = Counts.of(metrics);
        long others = otherRecords();
        client.say(predicate);
        calls.make();
        Counts found = Counts.of(metrics).minus(before);
        check(
                found.equals(expected) || otherRecords() != others,
                "the metrics count what has happened",
                () -> "after a client " + predicate + ": " + found + ", expected " + expected);
    }

    private long otherRecords() {
        return scene.model.allLogs().stream()
                .filter(log -> !log.name.equals(LOG))
                .mapToLong(log -> log.end)
                .sum();
    }
}
