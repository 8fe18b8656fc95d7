package io.walnut.node.kafka.fetch;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaPort;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.producer.ProducerOperations;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerInfo;
import java.time.Duration;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.message.DescribeProducersResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.DescribeProducersRequest;
import org.apache.kafka.common.requests.DescribeProducersResponse;

/** Lists the producers that partitions remember, after a read barrier. Flink finds its open transactions this way. */
public final class DescribeProducersApi {

    private static final int PRODUCER_BYTES = 100;
    private static final int MAX_PRODUCERS = Math.min(200_000, KafkaPort.OBJECT_BYTES / 5 / PRODUCER_BYTES);
    private static final Duration WAIT_FOR_MEMORY = Duration.ofSeconds(5);

    private final NodeService service;
    private final Topics topics;

    public DescribeProducersApi(NodeService service, Topics topics) {
        this.service = service;
        this.topics = topics;
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.DESCRIBE_PRODUCERS, 0, 0, DescribeProducersRequest.class, this::describe);
    }

    private DescribeProducersResponse describe(KafkaRequest<DescribeProducersRequest> request) throws ServiceException {
        CallContext call = request.call();
        service.catalog().admit(call);
        var lookup = new PartitionLookup(service, topics, call);
        lookup.confirm();
        var data = new DescribeProducersResponseData();
        int listed = 0;
        for (var topic : request.body().data().topics()) {
            var ofTopic = new DescribeProducersResponseData.TopicResponse().setName(topic.name());
            data.topics().add(ofTopic);
            for (int partition : topic.partitionIndexes()) {
                var response = new DescribeProducersResponseData.PartitionResponse().setPartitionIndex(partition);
                ofTopic.partitions().add(response);
                try {
                    LogInfo log = lookup.find(ServiceOperation.READ, topic.name(), partition, 0);
                    response.setActiveProducers(service.producers().list(call, log).stream()
                            .filter(DescribeProducersApi::fitsKafka)
                            .map(DescribeProducersApi::state)
                            .toList());
                } catch (ServiceException e) {
                    response.setErrorCode(KafkaErrors.of(e).code());
                }
                listed += response.activeProducers().size();
                if (listed > MAX_PRODUCERS) {
                    throw new PolicyViolationException(
                            "the partitions have more than " + MAX_PRODUCERS + " producers; ask for fewer at once");
                }
            }
        }
        if (!request.responseMemory().tryGrow(listed * PRODUCER_BYTES, WAIT_FOR_MEMORY)) {
            throw ServiceException.unavailable(
                    "other responses take all the memory of the Kafka port; try again later");
        }
        return new DescribeProducersResponse(data);
    }

    /** Walnut's own clients may have ids and epochs that Kafka's clients would take for invalid. */
    private static boolean fitsKafka(ProducerOperations.ActiveProducer active) {
        ProducerEpoch producer = active.info().producer();
        return producer.producerId() > 0 && producer.epoch() >= 0 && producer.epoch() <= Short.MAX_VALUE;
    }

    private static DescribeProducersResponseData.ProducerState state(ProducerOperations.ActiveProducer active) {
        ProducerInfo info = active.info();
        return new DescribeProducersResponseData.ProducerState()
                .setProducerId(info.producer().producerId())
                .setProducerEpoch(info.producer().epoch())
                .setLastSequence(info.nextSequence() == 0 ? -1 : (int) ((info.nextSequence() - 1) & Integer.MAX_VALUE))
                .setLastTimestamp(info.lastAppendMs())
                .setCoordinatorEpoch(-1)
                .setCurrentTxnStartOffset(active.transactionOffset());
    }
}
