package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.walnut.client.SimulatedWalnut;
import io.walnut.client.Walnut;
import io.walnut.node.grpc.SocketlessServer;
import io.walnut.node.service.call.ServiceException;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/** Connects a Java client to the gRPC handlers of the nodes. It loses answers, and delivers requests after their client has given up. */
final class GrpcNetwork {
    private static final String PORT = ":7420";
    private static final Set<ErrorCode> NEVER_EXPECTED = EnumSet.of(
            ErrorCode.ERROR_CODE_INTERNAL, ErrorCode.ERROR_CODE_NODE_FAILED, ErrorCode.ERROR_CODE_CHECKSUM_MISMATCH);

    private final Scene scene;
    private final SimulatedClient client;
    private final Map<SimulatedNode.Running, SocketlessServer> servers = new HashMap<>();

    GrpcNetwork(Scene scene, SimulatedClient client) {
        this.scene = scene;
        this.client = client;
    }

    Walnut connect() {
        Map<String, SimulatedNode> nodes = new TreeMap<>();
        scene.group.nodes.forEach(node -> nodes.put(node.id + PORT, node));
        return SimulatedWalnut.connect(
                client.environment, String.join(",", nodes.keySet()), endpoint -> new NodeChannel(nodes.get(endpoint)));
    }

    private SocketlessServer.Answer exchange(SimulatedNode node, MethodDescriptor<?, ?> method, Object request) {
        RandomGenerator random = scene.scheduler.random();
        if (random.nextDouble() >= scene.lossRate) {
            return deliver(node, method, request);
        }
        Runnable unanswered = () -> client.environment.startVirtual(() -> deliver(node, method, request));
        if (random.nextBoolean()) {
            unanswered.run();
        } else {
            scene.holdBack(() -> {
                scene.scheduler.say(
                        "A late " + method.getBareMethodName() + " of " + client.name + " reaches " + node.id + ".");
                unanswered.run();
            });
        }
        client.say("gets no answer to " + method.getBareMethodName() + " from " + node.id);
        return ended(Status.UNAVAILABLE);
    }

    private SocketlessServer.Answer deliver(SimulatedNode node, MethodDescriptor<?, ?> method, Object request) {
        try {
            SocketlessServer.Answer answer = client.callAt(
                    node,
                    scene.reasons(),
                    (running, call) -> servers.computeIfAbsent(
                                    running, _ -> new SocketlessServer(running.service(), id -> id + PORT))
                            .serve(method, request, call));
            check(
                    answer.error() == null
                            || !NEVER_EXPECTED.contains(answer.error().getCode()),
                    "a sound node does not fail",
                    () -> answer.error().getMessage());
            return answer;
        } catch (ServiceException | InterruptedException e) {
            return ended(Status.UNAVAILABLE);
        }
    }

    private static SocketlessServer.Answer ended(Status status) {
        return new SocketlessServer.Answer(null, status, new Metadata());
    }

    /** A unary call, or a stream of appends. The node gets the requests of a stream as unary calls, one after the other. */
    private final class NodeCall<Q, A> extends ClientCall<Q, A> {
        private final SimulatedNode node;
        private final MethodDescriptor<Q, A> method;
        private final CallOptions options;
        private CompletableFuture<Void> turn = CompletableFuture.completedFuture(null);
        private Listener<A> listener;
        private boolean closed;

        NodeCall(SimulatedNode node, MethodDescriptor<Q, A> method, CallOptions options) {
            this.node = node;
            this.method = method;
            this.options = options;
        }

        @Override
        public void start(Listener<A> answers, Metadata headers) {
            listener = answers;
        }

        @Override
        public void sendMessage(Q request) {
            if (!node.isRunning() || method.equals(ClusterServiceGrpc.getStatusMethod())) {
                inTurn(() -> close(ended(Status.UNAVAILABLE)));
                return;
            }
            options.getStreamTracerFactories()
                    .forEach(tracers -> tracers.newClientStreamTracer(
                                    ClientStreamTracer.StreamInfo.newBuilder().build(), new Metadata())
                            .streamCreated(Attributes.EMPTY, new Metadata()));
            inTurn(() -> {
                if (method.equals(LogServiceGrpc.getAppendStreamMethod())) {
                    answerInStream(exchange(node, LogServiceGrpc.getAppendMethod(), request));
                } else {
                    SocketlessServer.Answer answer = exchange(node, method, request);
                    Optional.ofNullable(answer.response()).ifPresent(this::respond);
                    close(answer);
                }
            });
        }

        private void answerInStream(SocketlessServer.Answer answer) {
            if (answer.response() instanceof AppendResponse response) {
                respond(AppendStreamResponse.newBuilder().setOk(response).build());
            } else if (answer.error() != null) {
                respond(AppendStreamResponse.newBuilder()
                        .setError(answer.error())
                        .build());
            } else {
                close(answer);
            }
        }

        private void inTurn(Runnable step) {
            turn = turn.thenRunAsync(
                            () -> {
                                if (!closed) {
                                    step.run();
                                }
                            },
                            client.environment::startVirtual)
                    .exceptionally(failure -> {
                        scene.scheduler.fail(failure.getCause());
                        return null;
                    });
        }

        @SuppressWarnings("unchecked") // the response is that of this method
        private void respond(Object response) {
            if (!closed) {
                executor().execute(() -> listener.onMessage((A) response));
            }
        }

        private void close(SocketlessServer.Answer answer) {
            if (!closed) {
                closed = true;
                executor().execute(() -> listener.onClose(answer.status(), answer.trailers()));
            }
        }

        private Executor executor() {
            return Objects.requireNonNullElse(options.getExecutor(), Runnable::run);
        }

        @Override
        public void cancel(String message, Throwable cause) {
            client.environment.startVirtual(() -> close(ended(Status.CANCELLED)));
        }

        @Override
        public void request(int count) {}

        @Override
        public void halfClose() {}
    }

    private final class NodeChannel extends ManagedChannel {
        private final SimulatedNode node;

        NodeChannel(SimulatedNode node) {
            this.node = node;
        }

        @Override
        public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
            return new NodeCall<>(node, method, options);
        }

        @Override
        public String authority() {
            return node.id + PORT;
        }

        @Override
        public ConnectivityState getState(boolean connect) {
            return ConnectivityState.READY;
        }

        @Override
        public void notifyWhenStateChanged(ConnectivityState state, Runnable callback) {}

        @Override
        public ManagedChannel shutdown() {
            return this;
        }

        @Override
        public ManagedChannel shutdownNow() {
            return this;
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return true;
        }
    }
}
