package io.walnut.chaos.workload.kafka;

import io.walnut.chaos.workload.Workload;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.common.TopicPartition;

/** Sends bursts of records without waiting for answers. Now and then, it starts a new producer with other settings. */
final class IdempotentClient implements Workload.Client {
    static final String SENDS = "idempotent sends";
    private static final int LARGEST_BURST = 8;
    private static final int MOST_IN_FLIGHT = 60;
    private static final int REPLACE_ONE_IN = 100;

    private final Workload.Context context;
    private RecordedProducer producer;
    private long acknowledged;

    IdempotentClient(Workload.Context context) {
        this.context = context;
        this.producer = new RecordedProducer(context, null);
    }

    @Override
    public void step() throws InterruptedException {
        Thread.sleep(KafkaClientSettings.PAUSE);
        if (producer.acknowledged() > acknowledged) {
            acknowledged = producer.acknowledged();
            context.recorder().progress(SENDS);
        }
        if (producer.inFlight() >= MOST_IN_FLIGHT) {
            return;
        }
        Random random = context.random();
        if (random.nextInt(REPLACE_ONE_IN) == 0) {
            producer.close();
            producer = new RecordedProducer(context, null);
            acknowledged = 0;
        }
        // No fault may put an idempotent producer into a fatal state, so an exception here fails the run.
        TopicPartition partition = WorkloadTopics.anyInput(random);
        for (int left = 1 + random.nextInt(LARGEST_BURST); left > 0; left--) {
            producer.send(partition, Map.of());
        }
    }

    @Override
    public void close() {
        producer.close();
    }
}
