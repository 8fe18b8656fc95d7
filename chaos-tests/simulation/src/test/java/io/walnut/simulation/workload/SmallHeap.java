package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.HeapUsage.Kind;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import jdk.jfr.Event;

/**
 * In some seeds, the nodes have a tiny heap until all faults end. One client fills it, and a consumer fails all its jobs. See "The limit of
 * the heap" in docs/operate/operations.md.
 */
public final class SmallHeap implements Activity {
    /** The state may take this part of a heap that is too small for the node itself. */
    private static final int HEAP_PER_LIMIT = 8;

    private static final int JOB_BYTES = 784;

    /** The bytes that concurrently admitted commands, and commands that cannot be refused, may add beyond the limit. */
    private static final int SLACK_BYTES = 6_000;

    private static final String QUEUE = "failing";
    private static final String IDLE_QUEUE = "idle";
    private static final String BACKLOG = "backlog";
    private static final List<String> HOARDS = List.of("h0", "h1", "h2", "h3");

    private final Scene scene;
    private final SimulatedClient hoarder;
    private final SimulatedClient consumer;

    /** 0 if the heap is large. */
    private final long limitBytes;

    /** @param always whether the heap is small in every seed */
    public SmallHeap(Scene scene, boolean always) {
        this.scene = scene;
        this.hoarder = new SimulatedClient(scene, "The hoarder");
        this.consumer = new SimulatedClient(scene, "The failing consumer");
        long chosen = Scene.pick(
                scene.scheduler.random(),
                always ? List.of(12_000, 24_000) : List.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 12_000, 24_000));
        // A restored cluster might begin above the limit.
        this.limitBytes = scene.model.index() < 2 ? chosen : 0;
        if (limitBytes > 0) {
            scene.scheduler.say("The limit of the heap is " + limitBytes + " bytes.");
            scene.troubles.add(
                    Duration.ZERO,
                    () -> mayRefuse(scene),
                    ServiceException.Code.HEAP_FULL,
                    ServiceException.Code.OVERLOADED);
            for (SimulatedNode node : scene.group.nodes) {
                node.heapBytes = HEAP_PER_LIMIT * limitBytes;
                node.afterCommand = state -> checkUsage(node, state.heapUsage());
            }
        }
    }

    /**
     * operations.md: "a queue gets new jobs only while it has fewer unfinished ones than the heap still has space for", jobs "can take
     * half of the limit", and "The last tenth of their half is kept for queues without an unfinished job". Bug: no-jobs-for-idle-queues.
     * Bug: heap-holds-back-jobs-early.
     *
     * @param unfinished the jobs that the queue has in the log
     */
    static boolean holdsBackJobs(Scene scene, long unfinished) {
        long jobs = scene.model.limits.jobsInHeap();
        return mayRefuse(scene)
                && (scene.heapWasShortIndex == scene.model.index()
                        || scene.group.nodes.stream()
                                .anyMatch(node -> unfinished == 0
                                        ? (jobs + 1) * JOB_BYTES > node.heapBytes / HEAP_PER_LIMIT / 2
                                        : (jobs + unfinished + 2) * JOB_BYTES
                                                > node.heapBytes / HEAP_PER_LIMIT * 9 / 20));
    }

    /** Returns whether the cluster may answer HEAP_FULL. {@link #add} judges that answer exactly. */
    public static boolean mayRefuse(Scene scene) {
        return scene.group.nodes.stream().anyMatch(node -> node.heapBytes < SimulatedNode.LARGE_HEAP_BYTES);
    }

    private void checkUsage(SimulatedNode node, HeapUsage usage) {
        if (bytesOf(usage) >= limitBytes / 100 * 80) {
            scene.heapWasShortIndex = scene.model.index();
        }
        check(
                usage.jobs().count() * JOB_BYTES <= limitBytes / 2
                        && usage.bytes() <= limitBytes * 12 / 10 + SLACK_BYTES,
                "a node stays under the limit of its heap",
                () -> node.id + " has " + usage);
    }

    @Override
    public List<Event> events() {
        return limitBytes == 0 ? List.of() : List.of(hoarder.event(6, this::hoard), consumer.event(4, this::failJobs));
    }

    // ---- logs, cursors and producers

    private void hoard(RandomGenerator random) throws Exception {
        String name = Scene.pick(random, HOARDS);
        if (scene.model.find(name).isEmpty()) {
            hoarder.say("creates " + name);
            add(Kind.LOGS, (node, call) -> node.service().logs().create(call, name, Map.of(), false));
        }
        LogInfo log = hoarder.describe(name);
        if (random.nextInt(10) == 0) {
            hoarder.say("deletes " + name);
            neverFull(hoarder, (node, call) -> {
                node.service().deletes().delete(call, name, log.id(), true);
                return null;
            });
            return;
        }
        hoarder.say("adds cursors and a producer to " + name);
        long producerId = random.nextLong(1, Long.MAX_VALUE);
        add(
                Kind.PRODUCERS,
                (node, call) -> node.service().producers().open(call, name, log.id(), producerId, 0, false));
        Map<String, Long> cursors = scene.model.log(log.id()).cursors;
        while (cursors.size() < 10) {
            String cursor = (scene.newValue() + "x".repeat(255)).substring(0, 255);
            add(
                    Kind.CURSORS,
                    (node, call) ->
                            node.service().cursors().lease(call, name, log.id(), cursor, cursor, 1, Command.NO_EPOCH));
        }
        hoarder.environment.sleep(Duration.ofMillis(2));
        var update = new CursorUpdate(name, cursors.keySet().iterator().next(), 0, OptionalLong.empty(), 0);
        neverFull(hoarder, (node, call) -> node.service().cursors().commit(call, log.id(), update));
    }

    /** Judges the answer if no other command came between the look at the node's heap and its decision. */
    private void add(Kind kind, SimulatedClient.Request<?> request) throws Exception {
        hoarder.call(1, reasons(), (node, call) -> {
            long index = node.member().appliedIndex();
            HeapUsage usage = node.member().logs().pages().state().heapUsage();
            try {
                request.send(node, call);
            } catch (ServiceException e) {
                if (e.code() == ServiceException.Code.HEAP_FULL && node.member().appliedIndex() == index) {
                    check(!hasRoom(usage, kind, SLACK_BYTES), "only a full heap refuses", usage::toString);
                }
                throw e;
            }
            if (node.member().appliedIndex() == index + 1) {
                // Batches can move into a file at any time.
                check(
                        hasRoom(usage, kind, -usage.batches().bytes()),
                        "a full heap refuses what is new",
                        usage::toString);
            }
            return null;
        });
    }

    /** Late requests create and delete these logs at any time. */
    private Reasons reasons() {
        return scene.reasons()
                .may(ServiceException.Code.LOG_EXISTS, () -> true)
                .may(ServiceException.Code.LOG_NOT_FOUND, () -> true);
    }

    /** Each job counts with the longest error that it may get. */
    private static long bytesOf(HeapUsage usage) {
        return usage.bytes() - usage.jobs().bytes() + usage.jobs().count() * JOB_BYTES;
    }

    private boolean hasRoom(HeapUsage usage, Kind kind, long moreBytes) {
        long bytes = bytesOf(usage) + moreBytes;
        return bytes < (usage.of(kind).bytes() < limitBytes / 20 ? limitBytes * 12 / 10 : limitBytes);
    }

    private <T> T neverFull(SimulatedClient client, SimulatedClient.Request<T> request) throws Exception {
        try {
            return client.call(reasons(), request);
        } catch (ServiceException e) {
            check(e.code() != ServiceException.Code.HEAP_FULL, "consumers go on with a full heap", e::getMessage);
            throw e;
        }
    }

    // ---- jobs

    private void failJobs(RandomGenerator random) throws Exception {
        if (scene.model.version() < StateVersion.QUEUES) {
            return;
        }
        if (scene.model
                .find(BACKLOG)
                .filter(log -> log.cursors.containsKey(QUEUE))
                .isEmpty()) {
            createBacklog();
        }
        for (int round = 0; round < 3; round++) {
            List<JobOperations.Answer> answers = take(QUEUE, 10).stream()
                    .map(job -> new JobOperations.Answer(
                            job.receipt().toString(),
                            Settlement.Outcome.RELEASE,
                            random.nextInt(3) == 0 ? 0 : 60_000,
                            "\u20ac".repeat(JobRange.MAX_ERROR_LENGTH)))
                    .toList();
            consumer.say("takes and releases " + answers.size() + " jobs");
            if (!answers.isEmpty()) {
                neverFull(
                        consumer,
                        (node, call) -> node.service().jobs().settle(call, BACKLOG, QUEUE, answers, List.of()));
            }
        }
        finishOneJob();
    }

    /** A queue without unfinished jobs gets one, even if the failing queue has used up its share. */
    private void finishOneJob() throws Exception {
        if (scene.model
                .find(BACKLOG)
                .filter(log -> log.cursors.containsKey(IDLE_QUEUE))
                .isEmpty()) {
            createQueue(IDLE_QUEUE);
        }
        for (Delivery.Job job : take(IDLE_QUEUE, 1)) {
            consumer.say("takes and finishes a job of " + IDLE_QUEUE);
            var answers = List.of(new JobOperations.Answer(job.receipt().toString(), Settlement.Outcome.ACK, 0, ""));
            neverFull(
                    consumer,
                    (node, call) -> node.service().jobs().settle(call, BACKLOG, IDLE_QUEUE, answers, List.of()));
        }
    }

    private void createBacklog() throws Exception {
        consumer.say("fills " + BACKLOG + ", and creates its queue");
        consumer.call((node, call) -> node.service().logs().create(call, BACKLOG, Map.of(), true));
        List<WrittenRecord> records = Stream.generate(() -> new WrittenRecord(null, scene.newValue()))
                .limit(20)
                .toList();
        NewBatch batch = consumer.batch(BACKLOG, records, null, OptionalLong.empty());
        consumer.appendOnce(1, batch);
        createQueue(QUEUE);
    }

    private void createQueue(String queue) throws Exception {
        var changes = new QueueOperations.Changes(
                OptionalLong.of(30_000),
                OptionalLong.of(1_000),
                OptionalLong.of(0),
                OptionalLong.of(0),
                Optional.of(""));
        consumer.call(
                (node, call) -> node.service().queues().configure(call, BACKLOG, queue, changes, OffsetSpec.START));
    }

    /** Only the failing queue has enough unfinished jobs to come near its share of the heap. */
    private List<Delivery.Job> take(String queue, int count) throws Exception {
        long beganIndex = scene.model.index();
        long beganNanos = scene.scheduler.nanoTime();
        boolean ready = scene.model
                .find(BACKLOG)
                .filter(log -> scene.model.queues.of(log).contains(queue)
                        && !scene.model
                                .queues
                                .ready(log, queue, scene.scheduler.millis())
                                .isEmpty()
                        && !scene.model.limits.holdsBackJobs(log, queue)
                        && !holdsBackJobs(scene, scene.model.limits.unfinishedJobs(log, queue)))
                .isPresent();
        List<Delivery.Job> jobs = takeDespiteAFullHeap(queue, count);
        check(
                !jobs.isEmpty()
                        || !ready
                        || scene.model.index() > beganIndex
                        || !scene.troubles.wasStableSince(beganNanos),
                "a take gets the jobs that are ready",
                () -> "the heap has " + scene.model.limits.jobsInHeap() + " jobs");
        return jobs;
    }

    private List<Delivery.Job> takeDespiteAFullHeap(String queue, int count) throws Exception {
        var demand = new JobOperations.Demand(count, JobOperations.MAX_BYTES, Settlement.DEFAULT_DURATION, 0);
        return neverFull(consumer, (node, call) -> {
            long index = node.member().appliedIndex();
            boolean due = hasDueJob(node.member().logs().pages().state(), queue);
            Optional<Delivery> delivery = node.service().jobs().take(call, BACKLOG, queue, demand);
            check(
                    delivery.isPresent() || !due || node.member().appliedIndex() > index + 1,
                    "consumers go on with a full heap",
                    () -> "a job that is due again was not delivered");
            return delivery.isEmpty() ? List.of() : delivery.get().jobs();
        });
    }

    private boolean hasDueJob(LogStateMachine state, String queue) {
        long surelyMs = scene.scheduler.millis() - scene.model.clocks.slackSince(scene.model.index()) - 1000;
        return state.logs().describe(BACKLOG).stream()
                .flatMap(log -> state.queues().unfinished(log.id(), queue).stream())
                .anyMatch(range -> !range.isLocked() && range.dueMs() < surelyMs);
    }

    /** Does what the runbook says. */
    @Override
    public void heal() throws IOException {
        if (limitBytes > 0) {
            scene.awaitClients();
            scene.scheduler.say("The operator restarts the nodes with a large heap.");
            for (SimulatedNode node : scene.group.nodes) {
                node.heapBytes = SimulatedNode.LARGE_HEAP_BYTES;
                node.afterCommand = _ -> {};
                node.crash();
                node.start();
            }
        }
    }
}
