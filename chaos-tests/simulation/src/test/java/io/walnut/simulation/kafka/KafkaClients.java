package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/** The clients of the Kafka port. See docs/reference/kafka.md, and docs/reference/transactions.md. */
public final class KafkaClients implements Activity {
    private final Scene scene;
    private final KafkaNetwork network;
    private final IdempotentProducer idempotent;
    private final CheckedConsumer consumer;
    private final List<TransactionalProducer> streams;

    /** Takes a new transactional id each time, or that of a stream. */
    private final TransactionalProducer job;

    private int jobs;

    public KafkaClients(Scene scene) {
        this.scene = scene;
        this.network = new KafkaNetwork(scene);
        this.idempotent = new IdempotentProducer(network, "The Kafka producer");
        this.consumer = new CheckedConsumer(network, "The Kafka consumer");
        this.streams = List.of(
                new TransactionalProducer(network, "Stream 1", "stream-1"),
                new TransactionalProducer(network, "Stream 2", "stream-2"));
        this.job = new TransactionalProducer(network, "The job", "job");
    }

    static Duration idleTime(Scene scene) {
        return scene.group.nodes.getFirst().config.heap().producerIdleTime();
    }

    @Override
    public List<Event> events() {
        List<Event> events = new ArrayList<>(List.of(
                idempotent.client.event(8, random -> idempotent.produce(random, scene.anyLog(random))),
                consumer.client.event(5, consumer::poll),
                consumer.client.event(2, consumer::listOffsets),
                job.client.event(2, this::runJob),
                new Event(2, network::disturbOneKind),
                new Event(2, random -> network.deliverLateRequests(random, _ -> true))));
        streams.forEach(stream -> events.add(stream.client.event(8, random -> advance(random, stream))));
        return events;
    }

    @Override
    public List<Event> observations() {
        return List.of(consumer.client.event(1, consumer::poll), consumer.client.event(1, consumer::listOffsets));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(
                streams.getFirst().client.on(streams.getFirst()::write),
                idempotent.client.on((random, _) -> idempotent.produce(random, scene.anyLog(random))),
                streams.getLast().client.on((random, _) -> streams.getLast().write(random, scene.anyLog(random))));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(
                streams.getFirst().client.on((random, _) -> streams.getFirst().end(random, true)),
                streams.getFirst().client.on((random, _) -> streams.getFirst().end(random, false)));
    }

    /** Writes, ends its transaction, or does both in turn. Now and then it runs many transactions in a row. */
    private void advance(RandomGenerator random, TransactionalProducer stream) throws Exception {
        boolean writes = random.nextBoolean();
        String log = scene.anyLog(random);
        for (int left = random.nextInt(4) == 0 ? 20 : 1 + random.nextInt(3); left > 0; left--, writes = !writes) {
            if (!writes) {
                stream.end(random, random.nextInt(3) > 0);
            } else if (!stream.write(random, log)) {
                if (!stream.hasKeptItsEpoch()) {
                    return;
                }
                stream.write(random, log); // immediately, while the abandoned batch is still in flight
                stream.end(random, true);
            }
        }
    }

    private void runJob(RandomGenerator random) throws Exception {
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            job.restartAs(random.nextInt(5) == 0 ? "stream-1" : "job-" + ++jobs);
            if (job.write(random, scene.anyLog(random)) && random.nextInt(8) > 0) {
                job.end(random, random.nextInt(3) > 0);
            }
        }
    }

    @Override
    public void heal() {
        network.heal();
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        TransactionalProducer stream = Scene.pick(random, streams);
        consumer.client.start(random, own -> {
            for (ModelLog log : scene.model.logs()) {
                consumer.readToEnd(own, log);
                if (!log.sealed && log.writerEpoch == Command.NO_EPOCH) {
                    // The first transaction may find that its id has expired.
                    boolean wrote = stream.write(own, log.name);
                    boolean works = idempotent.produce(own, log.name)
                            && (wrote || stream.write(own, log.name))
                            && stream.end(own, true);
                    check(
                            works || log.sealed,
                            "old clients work after a quiet week",
                            () -> "a Kafka producer fails in " + log.name);
                }
            }
        });
        scene.awaitClients();
        requireForgotten(stream);
    }

    /** The logs forget an idle producer long before its transactional id expires. */
    private void requireForgotten(TransactionalProducer stream) {
        scene.scheduler.say("The producers are idle.");
        for (int round = 0; round < 3; round++) {
            scene.scheduler.jump(idleTime(scene).plusHours(1).plusMillis(scene.model.clocks.totalSlack()));
            scene.scheduler.runFor(Duration.ofSeconds(2));
        }
        var producers = scene.group
                .leader()
                .flatMap(SimulatedNode::running)
                .orElseThrow()
                .service()
                .producers();
        for (ModelLog log : scene.model.logs()) {
            check(
                    stream.producerIds.stream()
                            .allMatch(id -> producers.position(log.name, id).isEmpty()),
                    "finished transactions leave the heap",
                    () -> log.name + " still knows " + stream.client.name);
        }
    }
}
