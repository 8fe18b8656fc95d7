package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.ForwardedCalls;
import io.walnut.node.service.log.LogCatalog;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.UnsupportedVersionException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.utils.Utils;

/**
 * Runs changes at the leader, whichever node has received them. Clients send some changes to any broker, and do not try another one.
 * Requests and responses travel between the nodes in Kafka's encoding; a request has its header, and a response has none. Thread-safe
 * once {@link #serveFollowers} has been called.
 */
final class LeaderDispatch {
    private static final int MAX_FORWARDED_BYTES = 4 << 20;
    private static final Duration CATCH_UP = Duration.ofSeconds(1);

    private final LogCatalog logs;
    private final Brokers brokers;
    private final ForwardedCalls forwarded;
    private final Map<ApiKeys, ChangeHandler<AbstractRequest>> changes = new EnumMap<>(ApiKeys.class);

    /** Runs at the leader. An exception fails the whole request. */
    interface ChangeHandler<T> {
        AbstractResponse apply(CallContext call, T request) throws ServiceException;
    }

    LeaderDispatch(LogCatalog logs, Brokers brokers, ForwardedCalls forwarded) {
        this.logs = logs;
        this.brokers = brokers;
        this.forwarded = forwarded;
    }

    /** Adds a request whose handler runs at the leader, after a read barrier. */
    <T extends AbstractRequest> void add(
            Apis apis, ApiKeys key, int minVersion, int maxVersion, Class<T> type, ChangeHandler<T> handler) {
        changes.put(key, (call, request) -> handler.apply(call, type.cast(request)));
        apis.add(key, minVersion, maxVersion, type, request -> {
            try {
                AdminRequests.admit(logs, request.call());
                AdminRequests.barrier(logs, request.call());
                return run(request, request.body());
            } catch (ServiceException e) {
                throw AdminRequests.error(e).exception();
            }
        });
    }

    void serveFollowers() {
        forwarded.serve(ForwardedCalls.Protocol.KAFKA, this::answerFollower);
    }

    /** Runs a change on behalf of the sender of a request, which has passed a read barrier. */
    AbstractResponse run(KafkaRequest<?> origin, AbstractRequest change) throws ServiceException {
        if (brokers.view(false).isLeader()) {
            return runHere(origin.call(), change);
        }
        ByteBuffer request = change.serializeWithHeader(new RequestHeader(change.apiKey(), change.version(), "", 0));
        if (request.remaining() > MAX_FORWARDED_BYTES) {
            throw ServiceException.invalid("the request has " + request.remaining() + " bytes; expected at most "
                    + MAX_FORWARDED_BYTES + ", so split it");
        }
        byte[] response = forwarded.forward(
                ForwardedCalls.Protocol.KAFKA,
                origin.call(),
                origin.body().apiKey().name,
                origin.context().clientAddress().getHostAddress(),
                Utils.toArray(request));
        boolean _ = logs.tryBarrier(origin.call(), CATCH_UP); // so that this node sees the change
        return AbstractResponse.parseResponse(
                change.apiKey(), new ByteBufferAccessor(ByteBuffer.wrap(response)), change.version());
    }

    private byte[] answerFollower(CallContext call, byte[] bytes) {
        ByteBuffer buffer = ByteBuffer.wrap(bytes);
        RequestHeader header = RequestHeader.parse(buffer);
        AbstractRequest change = AbstractRequest.parseRequest(
                        header.apiKey(), header.apiVersion(), new ByteBufferAccessor(buffer))
                .request;
        ApiError stale = AdminRequests.attempt(() -> logs.barrier(call));
        AbstractResponse response =
                stale.isFailure() ? change.getErrorResponse(stale.exception()) : runHere(call, change);
        return Utils.toArray(MessageUtil.toByteBufferAccessor(response.data(), change.version())
                .buffer());
    }

    private AbstractResponse runHere(CallContext call, AbstractRequest change) {
        var handler = changes.get(change.apiKey());
        if (handler == null) {
            return change.getErrorResponse(
                    new UnsupportedVersionException("the leader does not support this request; upgrade all nodes"));
        }
        try {
            return handler.apply(call, change);
        } catch (ServiceException e) {
            return change.getErrorResponse(AdminRequests.error(e).exception());
        } catch (ApiException e) {
            return change.getErrorResponse(e);
        }
    }
}
