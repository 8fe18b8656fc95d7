package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;

/** One client's connections. Like the Java client, it has one to each node, and replaces it when an answer is missing. */
final class BrokerConnections {
    static final int ATTEMPTS = 8;

    final Scene scene;
    final SimulatedClient client;
    private final KafkaNetwork network;
    private final Map<SimulatedNode, KafkaNetwork.SimulatedConnection> open = new HashMap<>();
    private final Map<SimulatedNode, KafkaNetwork.SimulatedConnection> openForRecords = new HashMap<>();

    /** Whether Produce has connections of its own, as in librdkafka. May change only together with the producer's epoch. */
    boolean separatesRecords;

    /** Whether the network delays or loses this client's next request, regardless of its usual loss rate. */
    boolean losesNext;

    /** A fault of the network often hits the retry, too. */
    private boolean troubled;

    BrokerConnections(KafkaNetwork network, String name) {
        this.network = network;
        this.scene = network.scene;
        this.client = new SimulatedClient(scene, name);
    }

    static TopicPartition partitionOf(String log) {
        int slash = log.lastIndexOf('/');
        return !log.matches(".*/\\d+")
                ? new TopicPartition(log, 0)
                : new TopicPartition(log.substring(0, slash), Integer.parseInt(log.substring(slash + 1)));
    }

    /** For a request about one partition, or none. */
    static Errors errorOf(AbstractResponse response) {
        return response.errorCounts().keySet().stream()
                .filter(error -> error != Errors.NONE)
                .findAny()
                .orElse(Errors.NONE);
    }

    static boolean isRetriable(Errors error) {
        return error.exception() instanceof RetriableException;
    }

    /** Waits before a retry, and returns the leader according to metadata that may be stale. */
    SimulatedNode leaderFor(int attempt) throws InterruptedException {
        RandomGenerator random = scene.scheduler.random();
        client.environment.sleep(Duration.ofMillis(10L * attempt * attempt));
        return scene.group
                .leader()
                .filter(_ -> scene.calm || random.nextInt(10) > 0)
                .orElse(client.anyNode(random));
    }

    /** Makes the requests that this client has abandoned arrive before its next one. */
    void awaitLateRequests(RandomGenerator random) throws InterruptedException {
        scene.scheduler.after(0, () -> network.deliverLateRequests(random, client::equals));
        client.environment.sleep(Duration.ofMillis(20));
        if (!scene.calm && random.nextInt(3) == 0) { // the next leader has not seen their connections
            SimulatedNode next = Scene.pick(random, scene.group.nodes);
            scene.scheduler.after(0, () -> scene.group.elect(next));
            client.environment.sleep(Duration.ofMillis(200));
        }
    }

    /** Repeats a request until its answer is final. Giving up looks like a retriable error. */
    AbstractResponse call(AbstractRequest request) throws InterruptedException, ExecutionException {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            for (AbstractResponse response : exchange(leaderFor(attempt), List.of(request))) {
                if (!isRetriable(errorOf(response))) {
                    return response;
                }
            }
        }
        return request.getErrorResponse(Errors.REQUEST_TIMED_OUT.exception());
    }

    /** Sends all requests at once, and returns the answers up to the first missing one. */
    List<AbstractResponse> exchange(SimulatedNode node, List<? extends AbstractRequest> requests)
            throws InterruptedException, ExecutionException {
        if (!node.isRunning()) {
            return List.of();
        }
        RandomGenerator random = scene.scheduler.random();
        var pool = separatesRecords && requests.getFirst().apiKey() == ApiKeys.PRODUCE ? openForRecords : open;
        var connection = pool.compute(
                node,
                (_, old) -> old == null || old.broken || old.server.hasCrashed()
                        ? network.new SimulatedConnection(client, node.running().orElseThrow())
                        : old);
        List<CompletableFuture<Optional<AbstractResponse>>> answers = new ArrayList<>();
        for (AbstractRequest request : requests) {
            if (!connection.broken) {
                double lossRate = network.lossRate(request);
                troubled = losesNext || (lossRate > 0 && random.nextDouble() < (troubled ? 0.5 : lossRate));
                losesNext = false;
                connection.broken = troubled;
                if (troubled && random.nextInt(4) > 0) {
                    connection.stall();
                }
            }
            if (answers.size() == 1
                    && !scene.calm
                    && !scene.group.leader().equals(Optional.of(node))
                    && random.nextBoolean()) {
                client.environment.sleep(
                        Duration.ofMillis(5)); // the node refuses the first request, and leads at the second
                scene.scheduler.after(0, () -> scene.group.elect(node));
                client.environment.sleep(Duration.ofMillis(20));
            }
            answers.add(connection.send(request));
        }
        Duration timeout = Duration.ofMillis(scene.calm || random.nextInt(4) == 0 ? 30_000 : 500);
        List<AbstractResponse> responses = new ArrayList<>();
        try {
            for (var answer : answers) {
                AbstractResponse response =
                        client.environment.get(answer, timeout.toNanos()).orElseThrow(TimeoutException::new);
                check(
                        errorOf(response) != Errors.UNKNOWN_SERVER_ERROR,
                        "a sound node does not fail",
                        response::toString);
                responses.add(response);
            }
            if (requests.getFirst().apiKey() == ApiKeys.PRODUCE && random.nextBoolean()) {
                // Late requests can do the most harm when their client has just written something newer.
                scene.scheduler.after(0, () -> network.deliverLateRequests(random, client::equals));
            }
        } catch (TimeoutException e) {
            client.say("gets no answer to " + requests.getFirst().apiKey().name + " from " + node.id);
            connection.broken = true;
        }
        return Collections.unmodifiableList(responses);
    }
}
