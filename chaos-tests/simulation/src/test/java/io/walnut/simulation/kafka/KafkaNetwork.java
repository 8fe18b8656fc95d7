package io.walnut.simulation.kafka;

import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.kafka.wire.SocketlessPort;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;

/** The connections to the Kafka ports. Each keeps its requests in order, but may deliver them long after its client has given up. */
final class KafkaNetwork {
    final Scene scene;
    private final Map<SimulatedNode.Running, SocketlessPort> ports = new HashMap<>();
    private final List<SimulatedConnection> stalled = new ArrayList<>();

    /** The kind of request that fails more often than the others, or null. */
    private ApiKeys disturbed;

    KafkaNetwork(Scene scene) {
        this.scene = scene;
    }

    void disturbOneKind(RandomGenerator random) {
        disturbed = Scene.pick(
                random,
                List.of(ApiKeys.PRODUCE, ApiKeys.INIT_PRODUCER_ID, ApiKeys.ADD_PARTITIONS_TO_TXN, ApiKeys.END_TXN));
    }

    void heal() {
        disturbed = null;
        stalled.clear();
    }

    double lossRate(AbstractRequest request) {
        return request.apiKey() == disturbed ? 0.5 : scene.lossRate;
    }

    /**
     * Resumes one stalled connection, or all connections to its node, oldest first. Late requests matter only at a leader, and a network fault
     * often ends with an election, so that node may be elected first.
     */
    void deliverLateRequests(RandomGenerator random, Predicate<SimulatedClient> senders) {
        stalled.removeIf(connection -> connection.server.hasCrashed());
        List<SimulatedConnection> theirs = stalled.stream()
                .filter(connection -> senders.test(connection.client))
                .toList();
        if (theirs.isEmpty()) {
            return;
        }
        SimulatedConnection any = Scene.pick(random, theirs);
        List<SimulatedConnection> chosen = random.nextInt(4) == 0
                ? List.of(any)
                : theirs.stream()
                        .filter(connection -> connection.server.equals(any.server))
                        .toList();
        if (random.nextBoolean()) {
            scene.group.elect(any.server.node());
        }
        stalled.removeAll(chosen);
        long delayNanos = 0;
        for (SimulatedConnection connection : chosen) {
            scene.scheduler.after(++delayNanos, () -> connection.resumed.complete(null));
        }
    }

    final class SimulatedConnection {
        final SimulatedNode.Running server;
        private final SimulatedClient client;
        private final SocketlessPort port;
        private final String id;
        private final CompletableFuture<Void> resumed = new CompletableFuture<>();

        /** Completes when the node is ready for the next request. */
        private CompletableFuture<Void> turn = CompletableFuture.completedFuture(null);

        private boolean closedByNode;

        /** Whether the client gets no more answers. */
        boolean broken;

        SimulatedConnection(SimulatedClient client, SimulatedNode.Running server) {
            this.client = client;
            this.server = server;
            this.port = ports.computeIfAbsent(
                    server,
                    _ -> new SocketlessPort(
                            server.service(), new LeadershipView(server.member()), server.node().config));
            this.id = port.accept();
        }

        /** Holds back all further requests. */
        void stall() {
            broken = true;
            turn = CompletableFuture.allOf(turn, resumed);
            stalled.add(this);
        }

        /** The node notices at once, but first finishes the requests that it has received. */
        void close() {
            broken = true;
            port.abandon(id);
            turn = turn.thenRunAsync(() -> port.close(id), server.node().environment::startVirtual);
        }

        Uuid topicId(ModelLog first) {
            return port.topicId(first.id, first.name);
        }

        /** The result is empty if the connection fails. */
        CompletableFuture<Optional<AbstractResponse>> send(AbstractRequest request) {
            var answer = new CompletableFuture<Optional<AbstractResponse>>();
            turn = turn.thenRunAsync(
                    () -> {
                        try {
                            var _ = serve(request).whenComplete((response, failure) -> {
                                if (failure != null) {
                                    scene.scheduler.fail(failure);
                                }
                                answer.complete(Optional.ofNullable(response).filter(_ -> !server.hasCrashed()));
                            });
                        } catch (CloseConnectionException e) {
                            scene.scheduler.say(server.node().id + " closes a connection of " + client.name + ".");
                            if (!broken) {
                                scene.scheduler.fail(new AssertionError(
                                        "a node closes only a connection that its client has given up", e));
                            }
                            closedByNode = true;
                            answer.complete(Optional.empty());
                        } catch (InterruptedException | RuntimeException | AssertionError e) {
                            if (!server.hasCrashed()) {
                                scene.scheduler.fail(e);
                            }
                            answer.complete(Optional.empty());
                        }
                    },
                    server.node().environment::startVirtual);
            return broken ? CompletableFuture.completedFuture(Optional.empty()) : answer;
        }

        private CompletableFuture<AbstractResponse> serve(AbstractRequest request) throws InterruptedException {
            if (resumed.isDone()) {
                scene.scheduler.say("A late " + request.apiKey().name + " of " + client.name + " reaches "
                        + server.node().id + ".");
            } else {
                client.environment.sleep(Duration.ofNanos(scene.group.latencyNanos() / 4));
            }
            return closedByNode || server.hasCrashed()
                    ? CompletableFuture.completedFuture(null)
                    : port.serve(
                            id,
                            request,
                            client.context(server.node()),
                            scene.scheduler.random().nextBoolean());
        }
    }
}
