package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.TRANSACTION;

import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.Workload;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.jspecify.annotations.Nullable;

/** A Kafka producer that records its calls. Each record is an append of its own, because the library forms the batches. */
final class RecordedProducer implements AutoCloseable {
    private final KafkaProducer<byte[], byte[]> producer;
    private final Recorder recorder;
    private final PartitionProcesses commands;
    private final Map<TopicPartition, Long> lastIds = new HashMap<>();

    // Guarded by this, because the library's thread reports the answers.
    private final Map<Long, PartitionCall> inFlight = new HashMap<>();
    private final Queue<Integer> idleProcesses = new ArrayDeque<>();
    private long acknowledged;

    private boolean initialised;
    private long transaction = Operation.UNKNOWN;

    /** The end of a transaction is recorded in the log of its last record. */
    private TopicPartition lastPartition = WorkloadTopics.INPUT.getFirst();

    RecordedProducer(Workload.Context context, @Nullable String transactionalId) {
        this.producer = new KafkaProducer<>(
                KafkaClientSettings.producer(context, transactionalId),
                new ByteArraySerializer(),
                new ByteArraySerializer());
        this.recorder = context.recorder();
        this.commands = new PartitionProcesses(recorder);
    }

    /** Sends a new record without waiting for the answer. */
    void send(TopicPartition partition, Map<Fact, Long> facts) {
        long id = lastIds.compute(partition, (_, last) -> last == null ? Ids.of(recorder.newProcess(), 0) : last + 1);
        lastPartition = partition;
        int process = beginSend(id, partition, facts);
        var _ = producer.send(KafkaPayload.of(partition, id), (answer, error) -> answered(id, process, answer, error));
    }

    private synchronized int beginSend(long id, TopicPartition partition, Map<Fact, Long> facts) {
        int process = idleProcesses.isEmpty() ? recorder.newProcess() : idleProcesses.remove();
        PartitionCall call = new PartitionCall(recorder, process, partition, recorder.now());
        facts.forEach(call::with);
        inFlight.put(id, transaction == Operation.UNKNOWN ? call : call.with(TRANSACTION, transaction));
        return process;
    }

    private synchronized void answered(long id, int process, RecordMetadata answer, @Nullable Exception error) {
        PartitionCall call = inFlight.remove(id);
        if (call == null) {
            return; // close() has recorded it
        }
        if (error == null && answer.hasOffset()) {
            acknowledged++;
            recorder.add(new Append(call.end(null), id, 1, answer.offset(), true));
        } else {
            recordUnknown(id, call, error == null ? new KafkaException("acknowledged without an offset") : error);
        }
        idleProcesses.add(process);
    }

    private void recordUnknown(long id, PartitionCall call, Exception error) {
        recorder.add(new Append(call.end(error), id, 1, Operation.UNKNOWN, true));
    }

    synchronized int inFlight() {
        return inFlight.size();
    }

    synchronized long acknowledged() {
        return acknowledged;
    }

    void flush() {
        producer.flush();
    }

    /** Begins a transaction. Before the first one, takes over the transactional id. */
    void begin() {
        init();
        producer.beginTransaction();
        transaction = recorder.newGroup();
    }

    /** Takes over the transactional id, unless this producer has done so before. That aborts the id's open transaction. */
    void init() {
        if (!initialised) {
            producer.initTransactions();
            initialised = true;
        }
    }

    /** Lets a new producer with the same transactional id take over during the current transaction. */
    void fenceBy(RecordedProducer successor) {
        run(Action.FENCE, successor::init);
    }

    void sendOffsets(
            WorkloadGroup group, Map<TopicPartition, OffsetAndMetadata> offsets, ConsumerGroupMetadata member) {
        run(
                Action.COMMIT_OFFSET,
                commands.beginCommit(group, offsets),
                () -> producer.sendOffsetsToTransaction(offsets, member));
    }

    void commit() {
        run(Action.COMMIT, producer::commitTransaction);
    }

    void abort() {
        run(Action.ABORT, producer::abortTransaction);
    }

    /** Aborts after an error, as an application does. Returns false if this producer must be replaced instead. */
    boolean recover() {
        if (transaction == Operation.UNKNOWN) {
            return false;
        }
        try {
            abort();
            return true;
        } catch (KafkaException | IllegalStateException e) {
            return false;
        }
    }

    private void run(Action action, Runnable request) {
        run(action, List.of(commands.begin(lastPartition, recorder.now())), request);
    }

    private void run(Action action, List<PartitionCall> calls, Runnable request) {
        calls.forEach(call -> call.with(TRANSACTION, transaction));
        try {
            request.run();
        } catch (RuntimeException e) {
            calls.forEach(call -> call.command(action, e));
            throw e;
        }
        calls.forEach(call -> call.command(action, null));
    }

    /** Ends like a crash: waits for no answer, and leaves a transaction open. */
    @Override
    public void close() {
        synchronized (this) {
            inFlight.forEach((id, call) -> recordUnknown(id, call, new KafkaException("the producer was closed")));
            inFlight.clear();
        }
        producer.close(Duration.ZERO);
    }
}
