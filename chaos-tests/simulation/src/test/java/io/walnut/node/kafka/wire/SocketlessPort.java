package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.kafka.KafkaProtocol;
import io.walnut.node.kafka.group.ShareApis;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.wal.logs.LogInfo;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.jspecify.annotations.NullUnmarked;

/** Calls Kafka's handlers as {@link KafkaConnection} does. Requests and responses pass through their encodings. */
@NullUnmarked
public final class SocketlessPort {
    private final Apis apis;
    private final Topics topics;
    private final Set<String> abandoned = new HashSet<>();
    private final Map<String, ConnectionAttachment> attachments = new HashMap<>();

    /** This budget is never exhausted, because a wait for it would use the real clock. */
    private final MemoryBudget memory = new MemoryBudget(Long.MAX_VALUE, new LongAdder());

    public SocketlessPort(NodeService service, LeadershipView leadership, NodeConfig config) {
        apis = new Apis(service.catalog()::stateVersion);
        topics = new Topics(service, config);
        // Only a consumer with a rack needs the brokers.
        KafkaProtocol.addRecordApis(apis, service, leadership, topics, null);
        ShareApis.addTo(apis, service, leadership, topics);
    }

    /** Returns the id of a new connection. Only the order of the ids is the same in every run. */
    public String accept() {
        return Long.toString(KafkaPort.ACCEPTED_CONNECTIONS.incrementAndGet());
    }

    /** Returns the id of the topic that begins with a log, as Metadata would. */
    public Uuid topicId(long firstLogId, String name) {
        return topics.id(new LogInfo(firstLogId, name, 0, 0, false, 0, 0));
    }

    /** Lets the running request of a connection see that its client has gone. */
    public void abandon(String connection) {
        abandoned.add(connection);
    }

    /** Ends a connection after its last request. */
    public void close(String connection) {
        Optional.ofNullable(attachments.remove(connection)).ifPresent(ConnectionAttachment::close);
    }

    /**
     * Returns when the connection may read its next request.
     *
     * @param inEventLoop whether a Produce is first tried without blocking
     * @throws CloseConnectionException if the handler closes the connection
     */
    public CompletableFuture<AbstractResponse> serve(
            String connection, AbstractRequest sent, CallContext call, boolean inEventLoop) {
        apis.requireSupported(sent.apiKey().id, sent.version());
        var header = new RequestHeader(sent.apiKey(), sent.version(), "", 0);
        var context = new RequestContext(
                header,
                connection,
                InetAddress.getLoopbackAddress(),
                KafkaPrincipal.ANONYMOUS,
                ListenerName.forSecurityProtocol(SecurityProtocol.PLAINTEXT),
                SecurityProtocol.PLAINTEXT,
                ClientInformation.EMPTY,
                false);
        AbstractRequest body = AbstractRequest.parseRequest(sent.apiKey(), sent.version(), sent.serialize()).request;
        boolean mayBlock = !inEventLoop || !apis.isPipelined(sent.apiKey());
        // Only fetches use these, and their responses are complete when their handlers return.
        try (var buffers = new ResponseBuffers();
                var reserved = memory.newReservation()) {
            return apis.handle(new KafkaRequest<>(
                            body,
                            context,
                            call,
                            false,
                            mayBlock,
                            () -> abandoned.contains(connection),
                            attachments.computeIfAbsent(connection, _ -> new ConnectionAttachment()),
                            memory.newReservation(),
                            memory.newReservation(),
                            reserved,
                            buffers))
                    .thenApply(response -> transfer(header, response.orElseThrow()));
        } catch (WouldBlockException e) {
            return serve(connection, sent, call, false);
        } catch (ServiceException e) {
            return CompletableFuture.completedFuture(
                    body.getErrorResponse(KafkaErrors.of(e).exception()));
        } catch (ApiException e) {
            return CompletableFuture.completedFuture(body.getErrorResponse(e));
        }
    }

    private static AbstractResponse transfer(RequestHeader header, AbstractResponse response) {
        try (var buffers = new ResponseBuffers()) {
            ByteBuf frame =
                    ResponseEncoder.encode(header.toResponseHeader(), response.data(), header.apiVersion(), buffers);
            byte[] bytes = ByteBufUtil.getBytes(frame.skipBytes(Integer.BYTES));
            frame.release();
            return AbstractResponse.parseResponse(ByteBuffer.wrap(bytes), header);
        }
    }
}
