package io.walnut.chaos.workload.kafka;

import io.walnut.chaos.workload.Workload;
import org.apache.kafka.clients.consumer.GroupProtocol;

/** Reads both topics as a member of a group, and commits its positions. */
final class ConsumingClient implements Workload.Client {
    static final String FOLLOWER_READS = "reads from a follower";
    private static final int COMMIT_ONE_IN = 3;

    private final Workload.Context context;
    private final RecordedConsumer consumer;

    /** With an empty rack, the client reads from the leader. */
    ConsumingClient(Workload.Context context, WorkloadGroup group, GroupProtocol protocol, String rack) {
        this.context = context;
        this.consumer = new RecordedConsumer(context, group, protocol, rack);
    }

    @Override
    public void step() throws InterruptedException {
        Thread.sleep(KafkaClientSettings.PAUSE);
        if (!consumer.poll().isEmpty() && consumer.usesFollower()) {
            context.recorder().progress(FOLLOWER_READS);
        }
        if (context.random().nextInt(COMMIT_ONE_IN) == 0) {
            consumer.commitAsync();
        }
    }

    @Override
    public void close() {
        consumer.close();
    }
}
