package io.walnut.node.kafka.fetch;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServiceException;
import java.util.List;
import java.util.OptionalInt;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.errors.NotLeaderOrFollowerException;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;

/** Answers Fetch requests. It creates no sessions, so each request names all its partitions. */
public final class FetchApi {
    private final NodeService service;
    private final Topics topics;
    private final Brokers brokers;

    public FetchApi(NodeService service, Topics topics, Brokers brokers) {
        this.service = service;
        this.topics = topics;
        this.brokers = brokers;
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.FETCH, 4, 12, FetchRequest.class, this::fetch);
    }

    private FetchResponse fetch(KafkaRequest<FetchRequest> request) throws ServiceException {
        if (!request.body().metadata().isFull()) {
            return FetchResponse.of(new FetchResponseData().setErrorCode(Errors.FETCH_SESSION_ID_NOT_FOUND.code()));
        }
        var fetch = new PendingFetch(request, service, new PartitionLookup(service, topics, request.call()));
        try {
            service.catalog().admit(request.call());
            OptionalInt nearer = nearerBroker(request);
            return nearer.isPresent() ? fetch.redirect(nearer.getAsInt()) : fetch.complete();
        } catch (ServiceException | NotLeaderOrFollowerException e) {
            // Not as an error of the whole response, after which the Java client would not refresh its metadata.
            return fetch.fail(Errors.NOT_LEADER_OR_FOLLOWER);
        }
    }

    /** Returns a follower in the consumer's rack, if this node leads and is in another one. */
    private OptionalInt nearerBroker(KafkaRequest<FetchRequest> request) {
        String rack = request.body().rackId();
        if (rack.isEmpty()) {
            return OptionalInt.empty();
        }
        Brokers.View view = brokers.view(request.external());
        List<Integer> near = view.nodes().stream()
                .filter(node -> rack.equals(node.rack()))
                .map(Node::id)
                .filter(view.inSync()::contains)
                // The Java client comes back for ever if it is sent to a broker that is not among the replicas.
                .filter(id -> request.body().data().topics().stream()
                        .allMatch(topic -> view.replicasFor(topics.replicationFactor(topic.topic()))
                                .contains(id)))
                .toList();
        return !view.isLeader() || near.isEmpty() || near.contains(view.selfId())
                ? OptionalInt.empty()
                : OptionalInt.of(
                        near.get(Math.floorMod(request.context().connectionId().hashCode(), near.size())));
    }
}
