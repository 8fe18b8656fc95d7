package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.command.Settlement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** In a calm cluster, three consumers wait for jobs, and two get one. See docs/develop/queues.md. */
public final class WaitingConsumers implements Activity {
    private static final String LOG = "awaited";
    private static final String QUEUE = "waiting";
    private static final Duration WAIT = Duration.ofSeconds(4);
    private static final long FIRST_JOB_MS = 1_200;

    /** Enough for a few slow commits. */
    private static final long PROMPT_MS = 1_500;

    private final Scene scene;
    private final SimulatedClient producer;
    private final List<SimulatedClient> consumers;

    public WaitingConsumers(Scene scene) {
        this.scene = scene;
        this.producer = new SimulatedClient(scene, "The producer of jobs");
        this.consumers = IntStream.rangeClosed(1, 3)
                .mapToObj(number -> new SimulatedClient(scene, "Waiting consumer " + number))
                .toList();
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        var none = OptionalLong.empty();
        var settings = new QueueOperations.Changes(none, none, none, none, Optional.of(""));
        producer.start(random, _ -> {
            producer.call((node, call) -> node.service().logs().create(call, LOG, Map.of(), true));
            producer.call(
                    (node, call) -> node.service().queues().configure(call, LOG, QUEUE, settings, OffsetSpec.START));
        });
        scene.awaitClients();

        List<Long> servedMs = new ArrayList<>();
        consumers.forEach(consumer -> consumer.start(random, _ -> take(consumer, servedMs)));
        List<WrittenRecord> jobs = Stream.generate(() -> new WrittenRecord(null, scene.newValue()))
                .limit(2)
                .toList();
        producer.start(random, _ -> {
            producer.environment.sleep(Duration.ofMillis(FIRST_JOB_MS));
            producer.appendOnce(1, producer.batch(LOG, jobs, null, none));
        });
        scene.awaitClients();
        check(
                servedMs.size() == jobs.size() && Collections.max(servedMs) < FIRST_JOB_MS + PROMPT_MS,
                "a waiting take gets a new job at once",
                servedMs::toString);
    }

    private void take(SimulatedClient consumer, List<Long> servedMs) throws Exception {
        var demand = new JobOperations.Demand(1, JobOperations.MAX_BYTES, Settlement.DEFAULT_DURATION, 0);
        long beganMs = scene.scheduler.millis();
        consumer.say("waits for a job");
        boolean served = consumer.call(
                        (node, call) -> node.service().jobs().take(call, LOG, QUEUE, demand, WAIT, () -> false))
                .isPresent();
        long waitedMs = scene.scheduler.millis() - beganMs;
        if (served) {
            servedMs.add(waitedMs);
        } else {
            check(
                    waitedMs >= WAIT.toMillis() && waitedMs < WAIT.toMillis() + PROMPT_MS,
                    "a take waits as long as it was asked to",
                    () -> waitedMs + " ms");
        }
    }
}
