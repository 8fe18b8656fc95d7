package io.walnut.simulation.topic;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** Lets the leader route the records, as the REST port does. */
record ServiceWriter(Model model, SimulatedClient client, String topic) implements TopicWriter {
    @Override
    public Reply<List<Stored>> append(RandomGenerator random, Append append) throws InterruptedException {
        ByteBuffer key = append.conditionKey() == null ? null : UTF_8.encode(append.conditionKey());
        NewBatch batch = NewBatch.of(
                        topic,
                        WrittenRecord.encode(append.records()),
                        append.records().size(),
                        "")
                .withConditions(append.endsAt(), append.epoch())
                .withKeys(new NewBatch.Keys(
                                append.id(),
                                key,
                                append.keyOffset() < 0 ? KeyChecks.ABSENT : append.keyOffset(),
                                append.anyRecords())
                        .withKeyLog(append.keyLog()));
        return Reply.call(
                client,
                append.id() == null ? 1 : 4,
                (node, call) -> node.service().router().append(call, batch).stream()
                        .map(part -> new Stored(
                                part.log(),
                                part.receipt().firstOffset(),
                                part.receipt().nextOffset(),
                                part.receipt().duplicate()))
                        .toList());
    }

    @Override
    public Reply<Optional<KeyMap.Found>> get(RandomGenerator random, String key) throws InterruptedException {
        return Reply.callAt(
                client,
                client.anyNode(random),
                (node, call) -> node.service()
                        .gets()
                        .get(call, TopicName.of(topic), UTF_8.encode(key), Consistency.LINEARIZABLE, null)
                        .found()
                        .map(KeyMap.Found::of));
    }

    @Override
    public long knowsIndex() {
        return model.index();
    }

    @Override
    public boolean splitsByItself() {
        return false;
    }

    @Override
    public String toString() {
        return "the service";
    }
}
