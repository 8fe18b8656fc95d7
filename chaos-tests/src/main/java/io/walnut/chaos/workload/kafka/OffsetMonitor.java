package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.SETTLED;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.Workload;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsOptions;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** Queries and records the committed offsets of all groups. */
final class OffsetMonitor implements Workload.Client {
    static final String QUERIES = "queries of committed offsets";
    private static final Duration INTERVAL = Duration.ofMillis(500);

    private final Admin admin;
    private final Recorder recorder;
    private final PartitionProcesses processes;

    OffsetMonitor(List<Cluster.Node> nodes, Recorder recorder) {
        this.admin = Admin.create(KafkaClientSettings.common(nodes, "offsets"));
        this.recorder = recorder;
        this.processes = new PartitionProcesses(recorder);
    }

    @Override
    public void step() throws InterruptedException {
        Thread.sleep(INTERVAL);
        for (WorkloadGroup group : WorkloadGroup.values()) {
            if (query(group, Map.of())) {
                recorder.progress(QUERIES);
            }
        }
    }

    /** Records all offsets after the run. */
    void recordFinal(Duration timeout) throws IOException, InterruptedException {
        long deadline = recorder.now() + timeout.toNanos();
        for (WorkloadGroup group : WorkloadGroup.values()) {
            while (!query(group, Map.of(SETTLED, 1L))) {
                if (recorder.now() > deadline) {
                    throw new IOException("group " + group.id() + " has no stable offsets " + timeout.toSeconds()
                            + " s after its last transaction");
                }
                Thread.sleep(INTERVAL);
            }
        }
    }

    /** Returns whether the answer has all partitions. It lacks those that have an offset in an open transaction. */
    private boolean query(WorkloadGroup group, Map<Fact, Long> facts) throws InterruptedException {
        long invoked = recorder.now();
        var request = Map.of(group.id(), new ListConsumerGroupOffsetsSpec().topicPartitions(group.partitions()));
        var options = new ListConsumerGroupOffsetsOptions().requireStable(true).timeoutMs((int)
                KafkaClientSettings.CALL_TIMEOUT.toMillis());
        try {
            Map<TopicPartition, OffsetAndMetadata> offsets = admin.listConsumerGroupOffsets(request, options)
                    .partitionsToOffsetAndMetadata()
                    .get();
            offsets.forEach((partition, offset) -> {
                PartitionCall call = processes.begin(partition, invoked).with(CONSUMER_GROUP, group.number);
                facts.forEach(call::with);
                call.with(POSITION, offset == null ? 0 : offset.offset()).command(Action.FETCH_OFFSET, null);
            });
            return offsets.size() == group.partitions().size();
        } catch (ExecutionException e) {
            processes
                    .begin(group.partitions().getFirst(), invoked)
                    .with(CONSUMER_GROUP, group.number)
                    .command(Action.FETCH_OFFSET, e.getCause());
            return false;
        }
    }

    @Override
    public void close() {
        admin.close(Duration.ZERO);
    }
}
