package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.SOURCE;

import io.walnut.chaos.workload.Workload;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes one output record for each input record, and commits the input offsets in the same transaction. */
final class ProcessingClient implements Workload.Client {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessingClient.class);
    private static final WorkloadGroup GROUP = WorkloadGroup.PROCESSORS;
    private static final int ABORT_ONE_IN = 8;

    private final Workload.Context context;
    private final String id;
    private final RecordedConsumer consumer;
    private RecordedProducer producer;

    /** Whether the consumer has returned records whose results may not be committed. */
    private boolean mustRewind;

    ProcessingClient(Workload.Context context, String id, GroupProtocol protocol) {
        this.context = context;
        this.id = id;
        this.consumer = new RecordedConsumer(context, GROUP, protocol, "");
        this.producer = new RecordedProducer(context, id);
    }

    static String id(int instance) {
        return "processor-" + instance;
    }

    @Override
    public void step() throws InterruptedException {
        Thread.sleep(KafkaClientSettings.PAUSE);
        if (mustRewind) {
            attempt(this::rewind);
            return;
        }
        ConsumerRecords<byte[], byte[]> input = consumer.poll();
        if (!input.isEmpty()) {
            attempt(() -> process(input));
        }
    }

    private void rewind() {
        producer.init(); // settles the outcome of the previous producer's transaction
        consumer.rewind();
        mustRewind = false;
    }

    private void process(ConsumerRecords<byte[], byte[]> input) {
        mustRewind = true;
        producer.begin();
        for (TopicPartition partition : input.partitions()) {
            for (ConsumerRecord<byte[], byte[]> record : input.records(partition)) {
                producer.send(
                        WorkloadTopics.OUTPUT.get(partition.partition()),
                        Map.of(
                                SOURCE,
                                WorkloadTopics.number(partition),
                                FROM,
                                record.offset(),
                                CONSUMER_GROUP,
                                GROUP.number));
            }
        }
        producer.sendOffsets(GROUP, input.nextOffsets(), consumer.member());
        if (context.random().nextInt(ABORT_ONE_IN) == 0) {
            producer.abort();
            return;
        }
        producer.commit();
        mustRewind = false;
        input.partitions().forEach(partition -> context.recorder().progress(GROUP.commitsIn(partition)));
    }

    private void attempt(Runnable work) {
        try {
            work.run();
        } catch (KafkaException | IllegalStateException e) {
            LOG.debug("id={} transaction failed", id, e);
            if (!producer.recover()) {
                producer.close();
                producer = new RecordedProducer(context, id);
            }
        }
    }

    @Override
    public void close() {
        try (consumer) {
            producer.close();
        }
    }
}
