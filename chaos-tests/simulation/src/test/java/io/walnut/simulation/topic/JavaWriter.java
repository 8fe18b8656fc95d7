package io.walnut.simulation.topic;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.LogAppend;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.simulation.workload.SmallHeap;
import io.walnut.wal.record.BatchWriter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** Uses the real {@link PartitionedLog}, which routes by a number of partitions that it has cached. */
final class JavaWriter implements TopicWriter {
    /** "Running clients notice new partitions within 30 seconds." */
    private static final long NOTICES_MS = 30_000;

    private final Scene scene;
    private final GrpcNetwork network;
    private final String name;
    private final boolean splits;
    private final Deque<PastCall> recent = new ArrayDeque<>();
    private Walnut walnut;
    private PartitionedLog topic;

    private record PastCall(long beganIndex, long endedMs) {}

    JavaWriter(Scene scene, SimulatedClient client, String name, boolean splits) {
        this.splits = splits;
        this.scene = scene;
        this.network = new GrpcNetwork(scene, client);
        this.name = name;
    }

    @Override
    public Reply<List<Stored>> append(RandomGenerator random, Append append) {
        List<Record> records =
                append.records().stream().map(JavaWriter::toClient).toList();
        var condition = new AppendCondition(
                append.endsAt().orElse(-1),
                append.epoch(),
                append.id(),
                append.conditionKey() == null
                        ? null
                        : ByteBuffer.wrap(append.conditionKey().getBytes(UTF_8)),
                append.keyOffset(),
                append.keyLog());
        return call(() -> {
            if (!splits && records.size() > 1) {
                return topic.appendAll(condition, records).entrySet().stream()
                        .map(part -> stored(part.getKey(), part.getValue()))
                        .toList();
            }
            if (!splits) {
                return List.of(stored(
                        null,
                        random.nextInt(3) > 0
                                ? topic.append(condition, records.getFirst())
                                : walnut.appendAll(List.of(new LogAppend(name, condition, records)))
                                        .getFirst()));
            }
            List<LogAppend> parts = topic.split(condition, records);
            List<Appended> answers = walnut.appendAll(parts);
            return IntStream.range(0, parts.size())
                    .mapToObj(i -> stored(parts.get(i).log(), answers.get(i)))
                    .toList();
        });
    }

    @Override
    public Reply<Optional<KeyMap.Found>> get(RandomGenerator random, String key) {
        return call(() -> topic.get(key.getBytes(UTF_8))
                .map(found -> new KeyMap.Found(
                        found.log(),
                        found.record().offset(),
                        fromClient(found.record().record()))));
    }

    private <T> Reply<T> call(Supplier<T> call) {
        if (walnut == null) {
            walnut = network.connect();
            topic = walnut.partitioned(name);
        }
        long index = scene.model.index();
        try {
            return Reply.of(call.get());
        } catch (WalnutException e) {
            Code code = Code.valueOf(e.code().name().replace("ERROR_CODE_", ""));
            boolean isFinal = !e.retryable() && !(code == Code.HEAP_FULL && SmallHeap.mayRefuse(scene));
            return new Reply<>(null, code, e.getMessage(), isFinal, e.mayHaveBeenApplied());
        } finally {
            recent.add(new PastCall(index, scene.scheduler.millis()));
        }
    }

    /** The next call starts a new client. */
    void close() {
        if (walnut != null) {
            walnut.close();
            walnut = null;
            recent.clear();
        }
    }

    @Override
    public long knowsIndex() {
        recent.removeIf(call -> call.endedMs + NOTICES_MS < scene.scheduler.millis());
        return recent.isEmpty() ? scene.model.index() : recent.getFirst().beganIndex;
    }

    @Override
    public boolean splitsByItself() {
        return splits;
    }

    private static Stored stored(String log, Appended answer) {
        return new Stored(log, answer.firstOffset(), answer.nextOffset(), answer.duplicate());
    }

    private static Record toClient(WrittenRecord written) {
        Record record = written.value() == null
                ? Record.delete(written.key().getBytes(UTF_8))
                : written.key() == null
                        ? Record.of(written.value().getBytes(UTF_8))
                        : Record.of(
                                written.key().getBytes(UTF_8), written.value().getBytes(UTF_8));
        record = record.withTime(Instant.ofEpochMilli(written.eventMs()));
        return written.expires() ? record.withTimeToLive(Duration.ofMillis(written.timeToLiveMs())) : record;
    }

    private static WrittenRecord fromClient(Record record) {
        return new WrittenRecord(
                new String(record.key().orElseThrow(), UTF_8),
                new String(record.value(), UTF_8),
                record.time().map(Instant::toEpochMilli).orElse(BatchWriter.BATCH_TIME),
                record.timeToLive().map(Duration::toMillis).orElse(BatchWriter.FOR_EVER));
    }

    @Override
    public String toString() {
        return splits ? "the routing of release 0.4.0" : "the Java client";
    }
}
