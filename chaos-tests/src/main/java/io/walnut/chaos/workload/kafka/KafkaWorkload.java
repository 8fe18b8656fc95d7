package io.walnut.chaos.workload.kafka;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.Workload;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;

/** Runs two clients of each kind against the Kafka ports, and one client that watches the committed offsets. */
public final class KafkaWorkload implements Workload {
    private static final int KINDS = 5;
    private static final int CLIENTS_PER_KIND = 2;
    private static final Duration SETUP_TIMEOUT = Duration.ofSeconds(60);

    @Override
    public String name() {
        return "kafka";
    }

    @Override
    public String text() {
        return "Kafka's Java client: idempotent and transactional producers, consumer groups, and exactly-once processing";
    }

    @Override
    public boolean usesKafka() {
        return true;
    }

    @Override
    public int clients(int suggested) {
        return KINDS * CLIENTS_PER_KIND + 1;
    }

    @Override
    public List<String> activities(int nodes) {
        List<String> activities = new ArrayList<>(List.of(IdempotentClient.SENDS, OffsetMonitor.QUERIES));
        Stream.of(TransactionalClient.Ending.values()).forEach(ending -> activities.add(ending.activity()));
        for (WorkloadGroup group : WorkloadGroup.values()) {
            group.partitions().forEach(partition -> activities.add(group.commitsIn(partition)));
        }
        if (nodes > 1) {
            activities.add(ConsumingClient.FOLLOWER_READS);
        }
        return activities;
    }

    @Override
    public List<String> createLogs(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder, List<String> suggested)
            throws IOException, InterruptedException {
        long invoked = recorder.now();
        try (Admin admin = Admin.create(KafkaClientSettings.common(nodes, "setup"))) {
            for (String topic : WorkloadTopics.namesOf(WorkloadTopics.ALL)) {
                create(admin, topic);
            }
        }
        for (TopicPartition partition : WorkloadTopics.ALL) {
            new PartitionCall(recorder, recorder.newProcess(), partition, invoked).command(Action.CREATE, null);
        }
        return WorkloadTopics.ALL.stream().map(WorkloadTopics::log).toList();
    }

    private static void create(Admin admin, String topic) throws IOException, InterruptedException {
        try {
            admin.createTopics(List.of(new NewTopic(topic, Optional.of(WorkloadTopics.PARTITIONS), Optional.empty())))
                    .all()
                    .get();
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof TopicExistsException)) { // the answer to a retry
                throw new IOException("cannot create topic " + topic + ": " + e.getCause(), e);
            }
        }
    }

    @Override
    public Workload.Client client(Context context) {
        int instance = context.number() % CLIENTS_PER_KIND;
        // Two consumers name different racks, so that at least one of them reads from a follower.
        return switch (context.number() / CLIENTS_PER_KIND) {
            case 0 -> new IdempotentClient(context);
            case 1 -> new TransactionalClient(context, TransactionalClient.id(instance));
            case 2 ->
                new ProcessingClient(
                        context,
                        ProcessingClient.id(instance),
                        instance == 0 ? GroupProtocol.CLASSIC : GroupProtocol.CONSUMER);
            case 3 ->
                new ConsumingClient(
                        context,
                        WorkloadGroup.CLASSIC,
                        GroupProtocol.CLASSIC,
                        instance == 0 ? context.nodes().getFirst().id() : "");
            case 4 ->
                new ConsumingClient(
                        context,
                        WorkloadGroup.CONSUMER,
                        GroupProtocol.CONSUMER,
                        instance == 0 ? context.nodes().getLast().id() : "");
            default -> new OffsetMonitor(context.nodes(), context.recorder());
        };
    }

    /** Aborts the open transactions, and then records the committed offsets and what each node's Kafka port serves. */
    @Override
    public void finish(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder)
            throws IOException, InterruptedException {
        try (Admin admin = Admin.create(KafkaClientSettings.common(nodes, "finish"))) {
            for (int i = 0; i < CLIENTS_PER_KIND; i++) {
                admin.fenceProducers(List.of(TransactionalClient.id(i), ProcessingClient.id(i)))
                        .all()
                        .get();
            }
        } catch (ExecutionException e) {
            throw new IOException("cannot abort the open transactions: " + e.getCause(), e);
        }
        try (OffsetMonitor offsets = new OffsetMonitor(nodes, recorder)) {
            offsets.recordFinal(SETUP_TIMEOUT);
        }
        for (TopicPartition partition : WorkloadTopics.ALL) {
            long end = walnut.describe(WorkloadTopics.log(partition)).endOffset();
            for (Cluster.Node node : nodes) {
                new FinalFetcher(node, partition, recorder).read(end, SETUP_TIMEOUT);
            }
        }
    }
}
