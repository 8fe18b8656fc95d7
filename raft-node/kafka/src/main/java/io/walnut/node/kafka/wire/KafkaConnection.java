package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFutureListener;
import io.walnut.node.net.BufferPool;
import io.walnut.node.net.GatedConnection;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.task.Environment;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseBroker;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsRequest;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslAuthenticateResponse;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves one connection in a virtual thread of its own. Requests take effect and are answered in the order in which they arrive.
 * Only Produce requests overlap. While that thread waits for the next request, the event loop serves small Produce requests itself, which
 * saves waking a thread for each.
 */
final class KafkaConnection {
    private static final Logger LOG = LoggerFactory.getLogger(KafkaConnection.class);

    /** Larger than the largest batch that a cluster can be configured to accept. */
    private static final int MAX_REQUEST_BYTES = 17 << 20;

    private static final int MAX_UNAUTHENTICATED_BYTES = 32 << 10;
    private static final int MAX_HEADER_BYTES = 33 << 10;
    private static final int KEY_AND_VERSION_BYTES = 2 * Short.BYTES;

    /** Requests up to this size do not wait for memory, so that heartbeats get through while producers wait. */
    private static final int SMALL_REQUEST_BYTES = 4 << 10;

    /** A larger request would hold up the other connections of the event loop. */
    private static final int QUICK_REQUEST_BYTES = 32 << 10;

    /** A request whose objects do not fit at once waits for this much memory, and then for four times as much each time. */
    private static final int FIRST_WAIT_BYTES = 64 << 10;

    private static final int MAX_PIPELINED = 64;
    private static final Duration IDLE_TIME = Duration.ofMinutes(10);
    private static final Duration TRANSFER_TIME = Duration.ofMinutes(2);

    /** The time for a transfer whose memory other connections need. */
    private static final Duration CONTENDED_TRANSFER_TIME = Duration.ofSeconds(5);

    /** A stop does not wait for these requests. Clients repeat them at another node, which is always safe. */
    private static final Set<ApiKeys> LONG_POLLS = Set.of(ApiKeys.FETCH, ApiKeys.JOIN_GROUP, ApiKeys.SYNC_GROUP);

    /** Requests whose response can copy much of the state, however small the request is. Five of them can run at a time. */
    private static final Set<ApiKeys> LISTINGS = Set.of(
            ApiKeys.LIST_GROUPS,
            ApiKeys.DESCRIBE_GROUPS,
            ApiKeys.CONSUMER_GROUP_DESCRIBE,
            ApiKeys.SHARE_GROUP_DESCRIBE,
            ApiKeys.OFFSET_FETCH,
            ApiKeys.DESCRIBE_SHARE_GROUP_OFFSETS,
            ApiKeys.LIST_TRANSACTIONS,
            ApiKeys.DESCRIBE_TRANSACTIONS,
            ApiKeys.DESCRIBE_PRODUCERS,
            ApiKeys.DESCRIBE_ACLS,
            ApiKeys.DELETE_ACLS,
            ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS);

    private static final int LISTING_BYTES = KafkaPort.OBJECT_BYTES / 5;

    private final KafkaPort port;
    private final Channel channel;
    private final GatedConnection socket;
    private final SocketInput input;
    private final ConnectionAttachment attachment = new ConnectionAttachment();
    private final InetSocketAddress remote;
    private final String remoteName;
    private final boolean external;

    /** A number that is higher for later connections. */
    private final String id;

    /** The responses that may not have been sent yet, oldest first. */
    private final Deque<Transfer> responses = new ArrayDeque<>();

    private record Transfer(CompletableFuture<?> done, MemoryBudget.Reservation memory) {}

    private record Source(
            GatedConnection socket,
            String connection,
            @Nullable String clientId) implements CallContext.Source {
        @Override
        public String address() {
            return socket.address();
        }

        @Override
        public String refused(String call, AccessRefusedException reason) {
            return socket.refused(call, reason);
        }
    }

    KafkaConnection(KafkaPort port, Channel channel, GatedConnection socket, boolean external) {
        this.port = port;
        this.channel = channel;
        this.socket = socket;
        this.external = external;
        this.id = Long.toString(KafkaPort.ACCEPTED_CONNECTIONS.incrementAndGet());
        this.remote = (InetSocketAddress) channel.remoteAddress();
        this.remoteName = String.valueOf(remote);
        this.input = new SocketInput(socket::suspendReading, channel.eventLoop(), IDLE_TIME);
    }

    void start() {
        channel.config().setAllocator(BufferPool.ALLOCATOR);
        channel.pipeline().addLast(input);
        Thread.ofVirtual().name("kafka-connection").start(this::run);
    }

    @SuppressWarnings("ThreadPriorityCheck")
    private void run() {
        port.metrics.kafkaConnections.increment();
        try (input) {
            int size = read(Integer.BYTES).getInt();
            var authentication = new KafkaAuthentication(socket, port.catchUp);
            while (true) {
                serve(size, authentication);
                if (input.hasBytes()) {
                    Thread.yield(); // virtual threads are not preempted
                }
                size = awaitRequest(authentication);
            }
        } catch (CloseConnectionException e) {
            port.metrics.kafkaDisconnects.inc();
            port.warnings.warn("closed the Kafka connection of " + socket.address() + ": " + e.getMessage());
        } catch (ExecutionException | InterruptedException | RejectedExecutionException e) {
            LOG.debug("the Kafka connection of {} has ended", remote, e);
        } catch (RuntimeException e) {
            LOG.warn("closed the Kafka connection of {} after an unexpected exception", remote, e);
        } finally {
            if (port.stopping) {
                attachment.stop();
            } else {
                attachment.close();
            }
            port.metrics.kafkaConnections.decrement();
            close();
        }
    }

    private void close() {
        if (channel.isOpen()) {
            var _ = channel.close();
        }
    }

    /** Returns the size of the next request that the event loop has not served. */
    private int awaitRequest(KafkaAuthentication authentication) throws ExecutionException, InterruptedException {
        ByteBuffer size = ByteBuffer.allocate(Integer.BYTES);
        input.readUnless(size, bytes -> serveInEventLoop(bytes, authentication)).get();
        return size.getInt(0);
    }

    /** Serves and consumes the first request in the bytes, unless it is incomplete, invalid or may have to wait. */
    private boolean serveInEventLoop(ByteBuf bytes, KafkaAuthentication authentication) {
        int start = bytes.readerIndex() + Integer.BYTES;
        int size = bytes.readableBytes() < Integer.BYTES ? 0 : bytes.getInt(bytes.readerIndex());
        while (!responses.isEmpty() && responses.getFirst().done.state() == Future.State.SUCCESS) {
            responses.removeFirst();
        }
        if (size < KEY_AND_VERSION_BYTES
                || size > Math.min(QUICK_REQUEST_BYTES, bytes.writerIndex() - start)
                || bytes.getShort(start) != ApiKeys.PRODUCE.id
                || socket.isUnauthenticated()
                || authentication.expectsBareToken()
                || responses.size() >= MAX_PIPELINED
                || !channel.isWritable()) {
            return false;
        }
        MemoryBudget.Reservation memory = port.requestMemory.newReservation();
        MemoryBudget.Reservation objects = port.objectMemory.newReservation();
        CompletableFuture<?> answered = CompletableFuture.completedFuture(null);
        try {
            if (!memory.tryGrow(size, Duration.ZERO)) {
                return false;
            }
            port.apis.requireSupported(bytes.getShort(start), bytes.getShort(start + Short.BYTES));
            Parsed request = parse(ByteBuffer.wrap(ByteBufUtil.getBytes(bytes, start, size)), objects, 0, 0);
            answered = respond(
                    request,
                    (responseMemory, buffers) ->
                            dispatch(request, authentication, false, memory, responseMemory, buffers));
        } catch (WouldBlockException | CloseConnectionException e) {
            return false; // the virtual thread gets the same request, and reports any error
        } finally {
            var _ = answered.whenComplete((_, _) -> {
                memory.close();
                objects.close();
            });
        }
        port.metrics.kafkaRequests.inc();
        bytes.skipBytes(Integer.BYTES + size);
        return true;
    }

    private ByteBuffer read(int bytes) throws ExecutionException, InterruptedException {
        ByteBuffer buffer = ByteBuffer.allocate(bytes);
        input.read(buffer).get(); // a timed wait would wake another thread for each request
        return buffer.flip();
    }

    private void serve(int size, KafkaAuthentication authentication) throws ExecutionException, InterruptedException {
        if (authentication.expectsBareToken()) {
            checkSize(size, MAX_UNAUTHENTICATED_BYTES);
            SaslAuthenticateResponseData login = authentication.logIn(read(size).array());
            requireLoggedIn(login);
            var _ = channel.writeAndFlush(
                    Unpooled.copyInt(login.authBytes().length).writeBytes(login.authBytes()));
            return;
        }
        checkSize(size, MAX_REQUEST_BYTES);
        ByteBuffer start = read(KEY_AND_VERSION_BYTES);
        port.apis.requireSupported(start.getShort(0), start.getShort(Short.BYTES));
        authentication.admitIfPermitted();
        if (socket.isUnauthenticated()) {
            checkSize(size, MAX_UNAUTHENTICATED_BYTES);
        }
        boolean awaited = !LONG_POLLS.contains(ApiKeys.forId(start.getShort(0))) && port.unanswered.tryAcquire();
        try {
            readAndAnswer(size, start, authentication);
        } finally {
            if (awaited) {
                CompletableFuture<?> sent =
                        responses.isEmpty() ? CompletableFuture.completedFuture(null) : responses.getLast().done;
                var _ = sent.whenComplete((_, _) -> port.unanswered.release());
            }
        }
    }

    private void readAndAnswer(int size, ByteBuffer start, KafkaAuthentication authentication)
            throws ExecutionException, InterruptedException {
        port.metrics.kafkaRequests.inc();
        boolean pipelined = port.apis.isPipelined(ApiKeys.forId(start.getShort(0)));
        awaitResponses(pipelined ? MAX_PIPELINED - 1 : 0);

        MemoryBudget.Reservation memory = port.requestMemory.newReservation();
        MemoryBudget.Reservation objects = port.objectMemory.newReservation();
        CompletableFuture<?> answered = CompletableFuture.completedFuture(null);
        try {
            boolean counted = (pipelined || size > SMALL_REQUEST_BYTES) && !socket.isUnauthenticated();
            if (counted && !memory.tryGrow(size, TRANSFER_TIME)) {
                throw new CloseConnectionException(
                        "no memory became free for a request of " + size + " bytes; give the node a larger heap");
            }
            ByteBuffer frame = ByteBuffer.allocate(size).put(start);
            await(new Transfer(input.read(frame), memory), "send its request");
            memory.resize(counted ? size : 0);
            answered = answer(parseWhenAdmitted(frame, objects), authentication, memory);
        } finally {
            var _ = answered.whenComplete((_, _) -> memory.close());
            // The objects of the response live until the event loop has encoded them.
            var _ = answered.whenComplete((_, _) -> closeInEventLoop(objects));
        }
        if (!pipelined || !channel.isWritable()) {
            awaitResponses(0);
        }
    }

    private static void checkSize(int size, int limit) {
        if (size < KEY_AND_VERSION_BYTES || size > limit) {
            throw new CloseConnectionException(
                    "found a request of " + size + " bytes, expected at most " + limit
                            + "; check that this is a Kafka client with the right security.protocol, and lower its max.request.size");
        }
    }

    private void closeInEventLoop(MemoryBudget.Reservation memory) {
        try {
            channel.eventLoop().execute(memory::close);
        } catch (RejectedExecutionException stopped) {
            memory.close();
        }
    }

    private record Parsed(RequestHeader header, AbstractRequest body, MemoryBudget.Reservation memory) {}

    /** Begins again if memory runs out, because requests that kept their objects while they waited for more would block each other. */
    private Parsed parseWhenAdmitted(ByteBuffer frame, MemoryBudget.Reservation memory) {
        int leastBytes =
                LISTINGS.contains(ApiKeys.forId(frame.getShort(0))) && !socket.isUnauthenticated() ? LISTING_BYTES : 0;
        for (int bytes = leastBytes; ; bytes = Math.clamp(4L * bytes, FIRST_WAIT_BYTES, KafkaPort.OBJECT_BYTES)) {
            if (bytes > 0 && !memory.tryGrow(bytes, TRANSFER_TIME)) {
                throw new CloseConnectionException(
                        "no memory became free for the fields of a request; give the node a larger heap");
            }
            try {
                return parse(frame.clear(), memory, bytes, leastBytes);
            } catch (WouldBlockException e) {
                memory.close();
            }
        }
    }

    /**
     * Parses a request. On entry, {@code memory} holds {@code reservedBytes}. On return, it holds what the request needs, but at least
     * {@code leastBytes}.
     */
    private Parsed parse(ByteBuffer frame, MemoryBudget.Reservation memory, int reservedBytes, int leastBytes) {
        try {
            RequestHeader header = RequestHeader.parse(frame.limit(Math.min(frame.capacity(), MAX_HEADER_BYTES)));
            if (port.apis.isNewer(header)) { // only ApiVersions, which is then answered in version 0
                return new Parsed(
                        header,
                        new ApiVersionsRequest(new ApiVersionsRequestData(), (short) 0, header.apiVersion()),
                        memory);
            }
            header.data().unknownTaggedFields().clear(); // parsed, they can take many times their encoded size

            var fields =
                    new BoundedReadable(frame.limit(frame.capacity()), memory, reservedBytes, KafkaPort.OBJECT_BYTES);
            AbstractRequest body = AbstractRequest.parseRequest(header.apiKey(), header.apiVersion(), fields).request;
            memory.resize(Math.max(leastBytes, fields.neededBytes()));
            return new Parsed(header, body, memory);
        } catch (WouldBlockException | CloseConnectionException e) {
            throw e;
        } catch (RuntimeException e) {
            throw new CloseConnectionException("a request is malformed: " + e);
        }
    }

    /** Returns a future that completes when the request is no longer needed. */
    private CompletableFuture<?> answer(
            Parsed request, KafkaAuthentication authentication, MemoryBudget.Reservation requestMemory)
            throws ExecutionException, InterruptedException {
        if (request.body instanceof SaslAuthenticateRequest token) {
            SaslAuthenticateResponseData login =
                    authentication.logIn(token.data().authBytes());
            var response = respond(request, (_, _) -> ready(new SaslAuthenticateResponse(login)));
            awaitResponses(0);
            requireLoggedIn(login);
            return response;
        }
        return respond(request, (memory, buffers) -> switch (request.body) {
            case ApiVersionsRequest versions ->
                ready(port.apis.describe(
                        versions.hasUnsupportedRequestVersion()
                                ? Errors.UNSUPPORTED_VERSION
                                : versions.isValid() ? Errors.NONE : Errors.INVALID_REQUEST));
            case SaslHandshakeRequest handshake -> ready(authentication.handshake(handshake));
            default -> dispatch(request, authentication, true, requestMemory, memory, buffers);
        });
    }

    private interface Responder {
        CompletableFuture<Optional<AbstractResponse>> start(MemoryBudget.Reservation memory, ResponseBuffers buffers);
    }

    /** Starts a response with memory of its own, and sends it when it is ready and its turn has come. */
    private CompletableFuture<?> respond(Parsed request, Responder responder) {
        MemoryBudget.Reservation memory = port.responseMemory.newReservation();
        var buffers = new ResponseBuffers();
        CompletableFuture<Optional<AbstractResponse>> response;
        try {
            response = responder.start(memory, buffers);
        } catch (RuntimeException | Error e) {
            buffers.close();
            memory.close();
            throw e;
        }
        sendInOrder(request.header.toResponseHeader(), request.body.version(), response, memory, buffers);
        return response;
    }

    private static void requireLoggedIn(SaslAuthenticateResponseData login) {
        if (login.errorCode() != Errors.NONE.code()) {
            throw new CloseConnectionException(login.errorMessage());
        }
    }

    private CompletableFuture<Optional<AbstractResponse>> dispatch(
            Parsed request,
            KafkaAuthentication authentication,
            boolean mayBlock,
            MemoryBudget.Reservation requestMemory,
            MemoryBudget.Reservation responseMemory,
            ResponseBuffers buffers) {
        RequestHeader header = request.header;
        AbstractRequest body = request.body;
        String name = header.apiKey().name;
        ApiException failure;
        try {
            Caller caller = authentication.admit();

            var call = new CallContext(
                    name,
                    caller,
                    new Source(socket, remoteName, header.clientId()),
                    OptionalLong.empty(),
                    Environment.system());
            SecurityProtocol protocol = port.usesTls ? SecurityProtocol.SSL : SecurityProtocol.PLAINTEXT;
            var context = new RequestContext(
                    header,
                    id,
                    remote.getAddress(),
                    new KafkaPrincipal(KafkaPrincipal.USER_TYPE, caller.who().toString()),
                    ListenerName.forSecurityProtocol(protocol),
                    protocol,
                    ClientInformation.EMPTY,
                    false);
            return port.apis.handle(new KafkaRequest<>(
                    body,
                    context,
                    call,
                    external,
                    mayBlock,
                    () -> !channel.isActive(),
                    attachment,
                    requestMemory,
                    request.memory,
                    responseMemory,
                    buffers));
        } catch (AccessRefusedException e) {
            Errors error = body instanceof MetadataRequest
                    ? Errors.TOPIC_AUTHORIZATION_FAILED
                    : Errors.CLUSTER_AUTHORIZATION_FAILED;
            failure = error.exception(socket.refused(name, e));
        } catch (ServiceException e) {
            failure = KafkaErrors.of(e).exception(e.getMessage());
        } catch (ApiException e) {
            failure = e;
        }
        if (body instanceof DescribeUserScramCredentialsRequest all
                && all.data().users() == null) {
            // An empty list means the same as null, and Kafka's class cannot build an error response for null.
            all.data().setUsers(List.of());
        }
        AbstractResponse response = body.getErrorResponse(failure);
        // Neither a Produce with acks=0 nor a Metadata for all topics has a place for an error.
        if (response == null || (body instanceof MetadataRequest metadata && metadata.isAllTopics())) {
            throw new CloseConnectionException(String.valueOf(failure.getMessage()));
        }
        if (response instanceof MetadataResponse metadata
                && !metadata.data().topics().isEmpty()
                && failure instanceof TopicAuthorizationException
                && channel.localAddress() instanceof InetSocketAddress local) {
            // Clients ignore a response without brokers, and with it the error. A stranger learns of no other member.
            metadata.data()
                    .brokers()
                    .add(new MetadataResponseBroker()
                            .setNodeId(port.brokerId)
                            .setHost(local.getHostString())
                            .setPort(local.getPort()));
        }
        return ready(response);
    }

    private static CompletableFuture<Optional<AbstractResponse>> ready(AbstractResponse response) {
        return CompletableFuture.completedFuture(Optional.of(response));
    }

    /** Encodes in the event loop, because the result of an append arrives in the thread that applies entries. */
    private void sendInOrder(
            ResponseHeader header,
            short version,
            CompletableFuture<Optional<AbstractResponse>> response,
            MemoryBudget.Reservation memory,
            ResponseBuffers buffers) {
        var inTurn = responses.isEmpty() ? response : responses.getLast().done.thenCompose(_ -> response);
        var sent = inTurn.thenComposeAsync(
                        body -> body.isEmpty()
                                ? CompletableFuture.<Void>completedFuture(null)
                                : write(header, body.get().data(), version, memory, buffers),
                        channel.eventLoop())
                .whenComplete((_, failure) -> {
                    buffers.close();
                    memory.close();
                    if (failure != null && channel.isOpen()) {
                        port.warnings.warn("closed the Kafka connection of " + socket.address() + ": "
                                + ServiceException.unwrap(failure).getMessage());
                        close();
                    }
                });
        responses.add(new Transfer(sent, memory));
    }

    private CompletableFuture<Void> write(
            ResponseHeader header,
            ApiMessage body,
            short version,
            MemoryBudget.Reservation memory,
            ResponseBuffers buffers) {
        ByteBuf frame = ResponseEncoder.encode(header, body, version, buffers);
        memory.resize(buffers.heldBytes());
        var written = new CompletableFuture<Void>();
        var _ = channel.writeAndFlush(frame)
                .addListener(ChannelFutureListener.CLOSE_ON_FAILURE)
                .addListener(_ -> written.complete(null));
        return written;
    }

    private void awaitResponses(int mostPending) throws ExecutionException, InterruptedException {
        while (responses.size() > mostPending
                || (!responses.isEmpty() && responses.getFirst().done.isDone())) {
            await(responses.removeFirst(), "read its response");
        }
    }

    private static void await(Transfer transfer, String what) throws ExecutionException, InterruptedException {
        long step = CONTENDED_TRANSFER_TIME.toSeconds();
        for (long seconds = step; ; seconds += step) {
            try {
                transfer.done.get(step, TimeUnit.SECONDS);
                return;
            } catch (TimeoutException e) {
                if (transfer.memory.blocksOthers() || seconds >= TRANSFER_TIME.toSeconds()) {
                    throw new CloseConnectionException("the client did not " + what + " within " + seconds + " s");
                }
            }
        }
    }
}
