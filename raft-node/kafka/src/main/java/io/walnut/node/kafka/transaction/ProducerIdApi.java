package io.walnut.node.kafka.transaction;

import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import java.security.SecureRandom;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.InitProducerIdResponse;

/** Gives producers their ids. */
public final class ProducerIdApi {
    private final SecureRandom random = new SecureRandom();

    public void addTo(Apis apis) {
        apis.add(ApiKeys.INIT_PRODUCER_ID, 0, 4, InitProducerIdRequest.class, this::init);
    }

    /** An idempotent producer gets a random id, so any node can answer without a write. */
    private InitProducerIdResponse init(KafkaRequest<InitProducerIdRequest> request) {
        if (request.body().data().transactionalId() != null) {
            throw new InvalidRequestException("transactions are not supported");
        }
        return new InitProducerIdResponse(
                new InitProducerIdResponseData().setProducerId(random.nextLong(1, Long.MAX_VALUE)));
    }
}
