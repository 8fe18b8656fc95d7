package io.walnut.simulation.kafka;

import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.kafka.wire.SocketlessPort;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;

/** The connections to the Kafka ports. Each keeps its requests in order, but may deliver them long after its client has given up. */
final class KafkaNetwork {
    final Scene scene;
    private final Map<SimulatedNode.Running, SocketlessPort> ports = new HashMap<>();
    private final List<SimulatedConnection> stalled = new ArrayList<>();

    KafkaNetwork(Scene scene) {
        this.scene = scene;
    }

    /** Lets all stalled connections to the leader continue, oldest first, or any one connection. */
    void deliverLateRequests(RandomGenerator random) {
        stalled.removeIf(connection -> connection.server.hasCrashed());
        List<SimulatedConnection> chosen = !stalled.isEmpty() && random.nextInt(4) == 0
                ? List.of(Scene.pick(random, stalled))
                : stalled.stream()
                        .filter(connection -> scene.group.leader().equals(Optional.of(connection.server.node())))
                        .toList();
        stalled.removeAll(chosen);
        for (SimulatedConnection connection : chosen) {
            connection.resumed.complete(null);
            scene.scheduler.runReady();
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
