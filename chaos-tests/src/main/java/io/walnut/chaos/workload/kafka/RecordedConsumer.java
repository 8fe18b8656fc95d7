package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.workload.RecordRuns;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.Workload;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.jspecify.annotations.Nullable;

/**
 * A member of a group that records its polls. Each time it starts from a committed offset, it becomes a new process of the history. The
 * first poll of that process begins before the offset was fetched.
 */
final class RecordedConsumer implements ConsumerRebalanceListener, AutoCloseable {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(200);
    private static final int REJOIN_ONE_IN = 300;

    private final Supplier<KafkaConsumer<byte[], byte[]>> consumers;
    private final WorkloadGroup group;
    private final Recorder recorder;
    private final Random random;
    private final PartitionProcesses commits;
    private final Map<TopicPartition, Integer> processes = new HashMap<>();

    /** When each process began, until its first poll is recorded. */
    private final Map<TopicPartition, Long> starts = new HashMap<>();

    private final Map<TopicPartition, OffsetAndMetadata> uncommitted = new HashMap<>();
    private final List<PartitionCall> committing = new ArrayList<>();
    private KafkaConsumer<byte[], byte[]> consumer;
    private long pollInvoked;

    RecordedConsumer(Workload.Context context, WorkloadGroup group, GroupProtocol protocol, String rack) {
        this.consumers = () -> new KafkaConsumer<>(
                KafkaClientSettings.consumer(context, group, protocol, rack),
                new ByteArrayDeserializer(),
                new ByteArrayDeserializer());
        this.consumer = consumers.get();
        this.group = group;
        this.recorder = context.recorder();
        this.random = context.random();
        this.commits = new PartitionProcesses(recorder);
    }

    /** Polls once. Now and then, it first leaves the group and joins it again. An unexpected error fails the run. */
    ConsumerRecords<byte[], byte[]> poll() {
        try {
            return pollOrThrow();
        } catch (RetriableException e) {
            return ConsumerRecords.empty();
        } catch (UnknownMemberIdException | GroupIdNotFoundException e) {
            // A KIP-848 member keeps its id, so a delayed request to leave can remove it after it has joined again.
            close();
            uncommitted.clear();
            consumer = consumers.get();
            return ConsumerRecords.empty();
        }
    }

    private ConsumerRecords<byte[], byte[]> pollOrThrow() {
        pollInvoked = recorder.now();
        if (random.nextInt(REJOIN_ONE_IN) == 0) {
            consumer.unsubscribe();
        }
        if (consumer.subscription().isEmpty()) {
            consumer.subscribe(WorkloadTopics.namesOf(group.partitions()), this);
        }
        ConsumerRecords<byte[], byte[]> records = consumer.poll(POLL_TIMEOUT);
        records.nextOffsets()
                .forEach((partition, next) -> recordPoll(partition, records.records(partition), next.offset()));
        uncommitted.putAll(records.nextOffsets());
        return records;
    }

    private void recordPoll(TopicPartition partition, List<ConsumerRecord<byte[], byte[]>> records, long to) {
        RecordRuns runs = new RecordRuns();
        for (ConsumerRecord<byte[], byte[]> record : records) {
            runs.add(
                    record.offset(),
                    KafkaPayload.idOf(
                            partition,
                            record.timestamp(),
                            record.key(),
                            record.value(),
                            record.headers().toArray()));
        }
        long from = records.isEmpty() ? to : records.getFirst().offset();
        long invoked = Objects.requireNonNullElse(starts.remove(partition), pollInvoked);
        Call call = new PartitionCall(recorder, Objects.requireNonNull(processes.get(partition)), partition, invoked)
                .with(CONSUMER_GROUP, group.number)
                .endRead(from, to, runs);
        recorder.add(new Read(call, Mode.COMMITTED, "", from, runs.list(), Operation.UNKNOWN, Operation.UNKNOWN));
    }

    /**
     * Commits the positions unless a commit is in flight. A synchronous commit would retry, and could thus take effect again after its
     * acknowledgement.
     */
    void commitAsync() {
        if (!committing.isEmpty() || uncommitted.isEmpty()) {
            return;
        }
        Map<TopicPartition, OffsetAndMetadata> offsets = Map.copyOf(uncommitted);
        uncommitted.clear();
        committing.addAll(commits.beginCommit(group, offsets));
        consumer.commitAsync(offsets, (_, error) -> {
            endCommit(error);
            if (error == null) {
                offsets.keySet().forEach(partition -> recorder.progress(group.commitsIn(partition)));
            }
        });
    }

    private void endCommit(@Nullable Exception error) {
        committing.forEach(call -> call.command(Action.COMMIT_OFFSET, error));
        committing.clear();
    }

    /** Returns to the committed offsets. */
    void rewind() {
        Set<TopicPartition> partitions = consumer.assignment();
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(partitions);
        for (TopicPartition partition : partitions) {
            OffsetAndMetadata offset = committed.get(partition);
            consumer.seek(partition, offset == null ? 0 : offset.offset());
        }
        onPartitionsAssigned(partitions);
    }

    ConsumerGroupMetadata member() {
        return consumer.groupMetadata();
    }

    /** Returns whether the leader has sent this consumer to a follower. */
    boolean usesFollower() {
        return consumer.metrics().values().stream()
                .filter(metric -> metric.metricName().name().equals("preferred-read-replica"))
                .anyMatch(metric -> ((Number) metric.metricValue()).intValue() >= 0);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        for (TopicPartition partition : partitions) {
            processes.put(partition, recorder.newProcess());
            starts.put(partition, pollInvoked);
        }
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        partitions.forEach(uncommitted::remove);
    }

    @Override
    public void close() {
        try {
            consumer.close(CloseOptions.timeout(KafkaClientSettings.CALL_TIMEOUT));
        } catch (KafkaException e) {
            // If the member has not left its group, its session expires.
        } finally {
            endCommit(new KafkaException("the consumer was closed"));
        }
    }
}
