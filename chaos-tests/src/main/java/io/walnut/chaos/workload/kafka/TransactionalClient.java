package io.walnut.chaos.workload.kafka;

import io.walnut.chaos.workload.Workload;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.common.KafkaException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes one transaction over several partitions in each step. */
final class TransactionalClient implements Workload.Client {
    private static final Logger LOG = LoggerFactory.getLogger(TransactionalClient.class);
    private static final int LARGEST_BURST = 3;
    private static final int FENCE_EVERY = 15;
    private static final int ABORT_ONE_IN = 4;

    enum Ending {
        COMMITTED,
        ABORTED,
        FENCED;

        String activity() {
            return name().toLowerCase(Locale.ROOT) + " transactions";
        }
    }

    private final Workload.Context context;
    private final String id;
    private RecordedProducer producer;
    private long transactions;

    TransactionalClient(Workload.Context context, String id) {
        this.context = context;
        this.id = id;
        this.producer = new RecordedProducer(context, id);
    }

    static String id(int instance) {
        return "writer-" + instance;
    }

    @Override
    public void step() throws InterruptedException {
        try {
            producer.begin();
            sendBurst(producer);
            Thread.sleep(KafkaClientSettings.PAUSE); // readers and faults meet an open transaction
            context.recorder().progress(end().activity());
        } catch (KafkaException | IllegalStateException e) {
            LOG.debug("id={} transaction failed", id, e);
            if (!producer.recover()) {
                producer.close();
                producer = new RecordedProducer(context, id);
            }
        }
    }

    private Ending end() {
        if (++transactions % FENCE_EVERY == 0) {
            fence();
            return Ending.FENCED;
        }
        sendBurst(producer);
        if (context.random().nextInt(ABORT_ONE_IN) == 0) {
            producer.abort();
            return Ending.ABORTED;
        }
        producer.commit();
        return Ending.COMMITTED;
    }

    /** Replaces the producer. The old one continues while the new one has a transaction open, and must not affect it. */
    private void fence() {
        producer.flush();
        try (RecordedProducer zombie = producer) {
            producer = new RecordedProducer(context, id);
            zombie.fenceBy(producer);
            producer.begin();
            sendBurst(producer);
            producer.flush();
            try {
                if (context.random().nextBoolean()) {
                    sendBurst(zombie);
                }
                zombie.commit();
            } catch (KafkaException | IllegalStateException e) {
                // Expected. If the commit succeeds, the checker reports it.
            }
            producer.commit();
        }
    }

    private void sendBurst(RecordedProducer sender) {
        for (int left = 1 + context.random().nextInt(LARGEST_BURST); left > 0; left--) {
            sender.send(WorkloadTopics.anyInput(context.random()), Map.of());
        }
    }

    @Override
    public void close() {
        producer.close();
    }
}
