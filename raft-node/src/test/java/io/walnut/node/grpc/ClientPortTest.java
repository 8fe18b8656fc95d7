package io.walnut.node.grpc;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.AccessControl;
import io.walnut.node.service.Batches;
import io.walnut.node.service.InMemoryGroup;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.CreateLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.TailRequest;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One client goes past a limit, and another one keeps its connection. */
@Tag("full")
class ClientPortTest {
    private static final int CALLS = 400;
    private static final AppendRequest BATCH = AppendRequest.newBuilder()
            .setLog("log")
            .setBatch(Batches.of("x".repeat(90_000)))
            .build();

    private final InMemoryGroup group = new InMemoryGroup();
    private final NodeMetrics metrics = new NodeMetrics();
    private final GrpcServer server;
    private final ManagedChannel greedy;
    private final ManagedChannel modest;
    private final CompletableFuture<Status> modestTail;

    ClientPortTest() throws Exception {
        NodeConfig config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n1",
                        "node.data-dir",
                        "unused",
                        "node.bind-host",
                        "127.0.0.1",
                        "cluster.id",
                        "test",
                        "cluster.peers",
                        "n1=127.0.0.1:1:2",
                        "client.port",
                        "" + FreePorts.onLoopback(1).getFirst(),
                        "append.timeout",
                        "60s",
                        "limits.connection-calls",
                        "" + CALLS));
        server = GrpcServer.start(
                config,
                group.service(config, metrics),
                metrics,
                AccessControl.start(config, metrics, InstantSource.system()),
                8 << 20);
        var channels = NettyChannelBuilder.forAddress("127.0.0.1", server.port())
                .usePlaintext()
                .disableRetry()
                .flowControlWindow(1 << 16);
        greedy = channels.build();
        modest = channels.build();
        var _ = LogServiceGrpc.newBlockingStub(modest)
                .createLog(CreateLogRequest.newBuilder().setName("log").build());
        modestTail = tail(modest, Integer.MAX_VALUE);
    }

    @AfterEach
    void theOtherClientHasNoticedNothing() throws Exception {
        try {
            var _ = LogServiceGrpc.newBlockingStub(modest).append(BATCH);
            assertThat(modestTail).isNotDone();
        } finally {
            greedy.shutdownNow();
            modest.shutdownNow();
            server.close();
            group.close();
        }
    }

    private static CompletableFuture<Status> tail(ManagedChannel channel, int answers) {
        return call(
                channel,
                LogServiceGrpc.getTailMethod(),
                TailRequest.newBuilder().setLog("log").build(),
                answers);
    }

    private static <Q, A> CompletableFuture<Status> call(
            ManagedChannel channel, MethodDescriptor<Q, A> method, Q request, int answers) {
        CompletableFuture<Status> end = new CompletableFuture<>();
        ClientCall<Q, A> call = channel.newCall(method, CallOptions.DEFAULT);
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        end.complete(status);
                    }
                },
                new Metadata());
        call.request(answers);
        call.sendMessage(request);
        call.halfClose();
        return end;
    }

    private void awaitExpulsion() {
        await(
                "a connection is closed for its memory",
                () -> metrics.refusals.getCount() > 0
                        && metrics.registry()
                                .gauge("walnut_connections_open")
                                .getValue()
                                .equals(1));
    }

    @Test
    void aCallBeyondTheLimitIsRefused() throws Exception {
        var open = Stream.generate(() -> tail(greedy, 100)).limit(CALLS).toList();
        await("the tails", () -> metrics.tails.sum() == CALLS + 1);

        assertThat(tail(greedy, 1).get()).asString().contains("RESOURCE_EXHAUSTED", "limits.connection-calls");
        assertThat(open).noneMatch(CompletableFuture::isDone);
        greedy.shutdownNow();
        await("their end", () -> metrics.tails.sum() == 1);
    }

    /** Begins calls on a connection that reads no answers. Each sends a message, or the beginning of a longer one, and then some zeros. */
    private Socket rawCalls(String method, int calls, int announced, byte[] message, int zeroFrames)
            throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port());
        ByteArrayOutputStream headers = new ByteArrayOutputStream();
        for (String header : List.of(
                ":method POST",
                ":scheme http",
                ":authority a",
                ":path /walnut.v1.LogService/" + method,
                "content-type application/grpc",
                "te trailers")) {
            headers.write(0);
            for (String part : header.split(" ", 2)) {
                headers.write(part.length());
                headers.writeBytes(part.getBytes(UTF_8));
            }
        }
        socket.getOutputStream().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(UTF_8));
        frame(socket, 4, 0, 0, new byte[0]);
        try {
            for (int stream = 1; stream < 2 * calls; stream += 2) {
                frame(socket, 1, 4, stream, headers.toByteArray());
                frame(
                        socket,
                        0,
                        zeroFrames == 0 ? 1 : 0,
                        stream,
                        ByteBuffer.allocate(5 + message.length)
                                .put((byte) 0)
                                .putInt(announced)
                                .put(message)
                                .array());
                for (int i = 0; i < zeroFrames; i++) {
                    frame(socket, 0, 0, stream, new byte[16_000]);
                }
            }
        } catch (SocketException e) {
            // The node has closed the connection, which the caller expects.
        }
        return socket;
    }

    private static void frame(Socket socket, int type, int flags, int stream, byte[] body) throws IOException {
        socket.getOutputStream()
                .write(ByteBuffer.allocate(9 + body.length)
                        .putInt(body.length << 8 | type)
                        .put((byte) flags)
                        .putInt(stream)
                        .put(body)
                        .array());
    }

    @Test
    void requestsThatNeverEndCostTheirConnection() throws Exception {
        try (var _ = rawCalls("AppendStream", 300, 1 << 20, new byte[0], 4)) {
            awaitExpulsion();
        }
    }

    @Test
    void answersThatAreNeverReadCostTheirConnection() throws Exception {
        for (int i = 0; i < 10; i++) {
            var _ = LogServiceGrpc.newBlockingStub(modest).append(BATCH);
        }
        byte[] read = ReadRequest.newBuilder().setLog("log").build().toByteArray();
        try (var _ = rawCalls("Read", 40, read.length, read, 0)) {
            awaitExpulsion();
        }
    }

    /** Five zeros are an empty request. The stream stops taking them when its answers are not read. */
    @Test
    void requestsThatWaitCostTheirConnection() throws Exception {
        try (var _ = rawCalls("AppendStream", 160, 0, new byte[0], 4)) {
            awaitExpulsion();
        }
    }

    @Test
    void aSmallRequestCannotBecomeMillionsOfObjects() throws Exception {
        var request = AppendAllRequest.newBuilder()
                .addAllAppends(Collections.nCopies(1 << 20, AppendRequest.getDefaultInstance()))
                .build();
        assertThat(call(greedy, LogServiceGrpc.getAppendAllMethod(), request, 1).get())
                .asString()
                .contains("INVALID_ARGUMENT", "at most 65536 fields");
    }

    @Test
    void compressedRequestsWork() {
        assertThat(LogServiceGrpc.newBlockingStub(greedy)
                        .withCompression("gzip")
                        .append(BATCH)
                        .getNextOffset())
                .isEqualTo(1);
    }

    @Test
    void aDamagedRequestIsRefusedOrParsedAsProtobufWould() throws Exception {
        var parser = new RequestParser<>(LogServiceGrpc.getAppendAllMethod().getRequestMarshaller());
        var good = AppendAllRequest.newBuilder()
                .addAllAppends(Collections.nCopies(
                        3, BATCH.toBuilder().setBatch(Batches.of("x")).build()))
                .build();
        int accepted = 0;
        for (int seed = 0; seed < 5_000; seed++) {
            Random random = new Random(seed);
            byte[] bytes = good.toByteArray();
            random.ints(2, 0, bytes.length).forEach(at -> bytes[at] = (byte) random.nextInt());
            AppendAllRequest parsed =
                    parser.parse(new ByteArrayInputStream(bytes)).request();
            if (parsed != null) {
                accepted++;
                assertThat(parsed).as("seed " + seed).isEqualTo(AppendAllRequest.parseFrom(bytes));
            }
        }
        assertThat(accepted).isBetween(500, 4_500);
    }

    @Test
    void aCallWithoutARuleCannotBeServed() {
        var service = ServerServiceDefinition.builder("New")
                .addMethod(
                        LogServiceGrpc.getReadMethod().toBuilder()
                                .setFullMethodName("New/Call")
                                .build(),
                        (_, _) -> new ServerCall.Listener<>() {})
                .build();
        assertThatThrownBy(() -> AuthorizedCall.guard(service, new GrpcErrors(_ -> Optional.empty())))
                .hasMessageContaining("New/Call has no rule");
    }

    @Test
    void aLargeHealthCheckAndAPaddedAppendAreRefused() {
        String padding = "x".repeat(100_000);
        assertThatThrownBy(() -> HealthGrpc.newBlockingStub(greedy)
                        .withCompression("gzip")
                        .check(HealthCheckRequest.newBuilder()
                                .setService(padding)
                                .build()))
                .hasMessageContaining("the message size limit of this call is 2048");
        assertThatThrownBy(() -> LogServiceGrpc.newBlockingStub(greedy)
                        .append(BATCH.toBuilder().setGuardedLog(padding).build()))
                .hasMessageContaining("the limit for the other fields of an append is 16384");
    }

    /** Requests for a log that this node does not know are deferred, like those that wait for a quota. */
    @Test
    void deferredRequestsCountAgainstTheirConnection() {
        var barrier = group.member.holdBarriers();
        AppendRequest large = AppendRequest.newBuilder()
                .setLog("unknown")
                .setBatch(Batches.of("x".repeat(3 << 20)))
                .build();
        for (int i = 0; i < 3; i++) { // one after the other, so that no incomplete requests add up
            int earlier = i;
            await("the earlier ones wait", () -> barrier.getNumberOfDependents() == earlier);
            var _ = call(greedy, LogServiceGrpc.getAppendStreamMethod(), large, 1);
        }
        awaitExpulsion();
        barrier.complete(0L);
    }

    @Test
    void anIdleConnectionIsWeighedAgain() {
        var barrier = group.member.holdBarriers();
        var _ = call(
                greedy,
                LogServiceGrpc.getAppendStreamMethod(),
                BATCH.toBuilder().setLog("unknown").build(),
                1);
        await("the request counts", () -> heldBytes() > 90_000);
        barrier.complete(0L);
        await("it counts no longer", () -> heldBytes() < 20_000);
    }

    private long heldBytes() {
        return ((Number) metrics.registry()
                        .gauge("walnut_connections_held_bytes")
                        .getValue())
                .longValue();
    }

    @Test
    void unauthenticatedConnectionsAreClosedFirstIfThatIsEnough() {
        Map<String, Long> weights = Map.of("client", 100L, "anonymous", 2L, "anonymous with more", 3L);
        assertThat(ClientPort.toClose(weights, name -> name.startsWith("anonymous"), 5))
                .isEqualTo("anonymous with more");
        assertThat(ClientPort.toClose(weights, name -> name.startsWith("anonymous"), 6))
                .isEqualTo("client");
    }
}
