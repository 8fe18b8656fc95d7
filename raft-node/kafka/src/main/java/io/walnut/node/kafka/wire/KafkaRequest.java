package io.walnut.node.kafka.wire;

import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.call.CallContext;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.RequestContext;

/**
 * A request of an authenticated client.
 *
 * @param external whether it came by the port for clients outside the cluster's network
 * @param mayBlock false in the thread of the socket; see {@link WouldBlockException}
 * @param cancelled tells whether the connection has been closed
 * @param requestMemory what the bytes of the request hold
 * @param objectMemory what its fields hold. A handler that counts them elsewhere may close it
 * @param responseMemory where a handler reserves the memory for a large response. It is released when the response has been sent
 * @param responseBuffers for the records of the response
 */
public record KafkaRequest<T extends AbstractRequest>(
        T body,
        RequestContext context,
        CallContext call,
        boolean external,
        boolean mayBlock,
        BooleanSupplier cancelled,
        ConnectionAttachment attachment,
        MemoryBudget.Reservation requestMemory,
        MemoryBudget.Reservation objectMemory,
        MemoryBudget.Reservation responseMemory,
        ResponseBuffers responseBuffers) {
    /** Returns whether other connections need this request's memory, so that its handler should stop waiting. */
    public boolean blocksOthers() {
        return requestMemory.blocksOthers() || objectMemory.blocksOthers() || responseMemory.blocksOthers();
    }

    <U extends AbstractRequest> KafkaRequest<U> as(Class<U> type) {
        return new KafkaRequest<>(
                type.cast(body),
                context,
                call,
                external,
                mayBlock,
                cancelled,
                attachment,
                requestMemory,
                objectMemory,
                responseMemory,
                responseBuffers);
    }
}
