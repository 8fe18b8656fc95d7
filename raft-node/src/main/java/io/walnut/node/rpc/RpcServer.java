package io.walnut.node.rpc;

import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerBuilder;
import io.grpc.ServerCall;
import io.grpc.ServerCallExecutorSupplier;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** The client port of a node, with the log and cluster services, health checks and reflection. Thread-safe. */
public final class RpcServer implements AutoCloseable {
    /**
     * Larger than any message of our clients, whatever the limits of this cluster. A batch that exceeds a limit is therefore
     * refused with an error that names the limit. The transport would end the whole stream, and leave the outcome of everything
     * in flight unknown.
     */
    private static final int MAX_MESSAGE_BYTES = 17 << 20;

    private static final int FLOW_WINDOW_BYTES = 4 * 1024 * 1024;

    private final Server server;
    private final LogService logService;
    private final HealthStatusManager health = new HealthStatusManager();
    private final ExecutorService handlers = Executors.newVirtualThreadPerTaskExecutor();

    private RpcServer(NodeConfig config, NodeLogs logs, NodeMetrics metrics, ServerBuilder<?> transport) {
        Errors errors = new Errors(id -> GroupLogs.clientAddress(config, id));
        Quotas quotas = new Quotas(config.quota(), metrics);
        boolean hasSockets = transport instanceof NettyServerBuilder;
        this.logService = new LogService(logs, config, errors, quotas, metrics, hasSockets);
        this.server = transport
                .directExecutor()
                .callExecutor(new CallThreads(hasSockets))
                .addService(logService)
                .intercept(quotas)
                .addService(new ClusterService(logs))
                .addService(health.getHealthService())
                .addService(ProtoReflectionServiceV1.newInstance())
                .build();
        serving(false);
    }

    /** Streams of appends never block, and stay in the thread of their socket. Other calls get a virtual thread. */
    private final class CallThreads implements ServerCallExecutorSupplier {
        private final boolean hasSockets;

        CallThreads(boolean hasSockets) {
            this.hasSockets = hasSockets;
        }

        @Override
        public <Q, R> Executor getExecutor(ServerCall<Q, R> call, Metadata headers) {
            return hasSockets
                            && "AppendStream".equals(call.getMethodDescriptor().getBareMethodName())
                    ? Runnable::run
                    : handlers;
        }
    }

    /**
     * Starts a server that listens on the client port.
     *
     * @throws IOException if the port cannot be bound; the message names it
     */
    public static RpcServer start(NodeConfig config, NodeLogs logs, NodeMetrics metrics) throws IOException {
        ServerBuilder<?> port = NettyServerBuilder.forAddress(
                        new InetSocketAddress(config.bindHost(), config.ports().client()))
                .maxInboundMessageSize(MAX_MESSAGE_BYTES)
                .flowControlWindow(FLOW_WINDOW_BYTES)
                .permitKeepAliveTime(5, TimeUnit.SECONDS)
                .permitKeepAliveWithoutCalls(true)
                .keepAliveTime(30, TimeUnit.SECONDS);
        return started(new RpcServer(config, logs, metrics, port));
    }

    /** Starts a server without a port, which only {@link #inProcessClient} can reach. */
    public static RpcServer startInProcess(NodeConfig config, NodeLogs logs, NodeMetrics metrics) throws IOException {
        return started(new RpcServer(
                config, logs, metrics, InProcessServerBuilder.forName(InProcessServerBuilder.generateName())));
    }

    /** Returns a client of a server without a port. Closing the client runs {@code onClose}. */
    public Walnut inProcessClient(Walnut.Builder client, Runnable onClose) {
        SocketAddress address = server.getListenSockets().getFirst();
        return client.buildOver(
                () -> InProcessChannelBuilder.forAddress(address).disableRetry().build(), onClose);
    }

    private static RpcServer started(RpcServer rpc) throws IOException {
        try {
            rpc.server.start();
        } catch (IOException e) {
            rpc.close();
            throw e;
        }
        return rpc;
    }

    /** Returns the port on which the server listens. */
    public int port() {
        return server.getPort();
    }

    /** Sets the answer of the health service. */
    public void serving(boolean serving) {
        ServingStatus status = serving ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
        health.setStatus(HealthStatusManager.SERVICE_NAME_ALL_SERVICES, status);
        health.setStatus(LogServiceGrpc.SERVICE_NAME, status);
    }

    /** Accepts no new calls, ends all tails, and waits up to {@code grace} for the other calls before cancelling them. */
    public void stop(Duration grace) throws InterruptedException {
        health.enterTerminalState();
        server.shutdown();
        logService.close();
        if (!server.awaitTermination(grace.toMillis(), TimeUnit.MILLISECONDS)) {
            server.shutdownNow();
        }
    }

    @Override
    public void close() {
        logService.close();
        server.shutdownNow();
        handlers.shutdown();
    }
}
