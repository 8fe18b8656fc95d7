package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import jdk.jfr.Event;

/** Consumers of queues that are slow, fail, die and repeat their requests, and the operator of these queues. */
public final class Jobs implements Activity {
    static final String QUEUE = "jobs";

    private final Scene scene;
    private final Model model;
    private final SimulatedClient operator;
    private final List<SimulatedClient> consumers;

    public Jobs(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.operator = new SimulatedClient(scene, "The operator of the queues");
        this.consumers = IntStream.rangeClosed(1, 3)
                .mapToObj(number -> new SimulatedClient(scene, "Consumer " + number))
                .toList();
    }

    @Override
    public List<Event> events() {
        return List.of(
                operator.event(2, this::operate),
                operator.event(2, random -> schedule(random, scene.anyLog(random))),
                operator.event(1, this::pause),
                new Event(14, random -> {
                    SimulatedClient consumer = Scene.pick(random, consumers);
                    consumer.start(random, own -> consume(own, consumer, scene.anyName(own)));
                }));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(operator.on(this::lockAndSchedule));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(
                consumers.getFirst().on((random, log) -> consume(random, consumers.getFirst(), Scene.nameOf(log))),
                operator.on((random, log) -> configure(random, operator, Scene.nameOf(log))));
    }

    private void operate(RandomGenerator random) throws Exception {
        String name = scene.anyName(random);
        switch (random.nextInt(9)) {
            case 8 -> importJobs(random, scene.anyLog(random));
            case 0 -> {
                operator.say("deletes the queue of " + name);
                operator.call(usesQueue(name), (node, call) -> {
                    node.service().queues().delete(call, name, QUEUE);
                    return true;
                });
            }
            case 1 -> {
                operator.say("moves the queue of " + name + " to the start");
                Reasons reasons = usesQueue(name)
                        .may(
                                Code.LOG_NOT_FOUND,
                                () -> model.logs().stream().noneMatch(log -> log.cursors.containsKey(QUEUE)))
                        .may(
                                Code.REFUSED,
                                () -> model.logsOf(name).stream()
                                        .anyMatch(log -> model.queues.mayHaveLocks(log, QUEUE)));
                operator.call(
                        reasons,
                        (node, call) -> node.service().groups().seek(call, QUEUE, name, OffsetSpec.START, false));
            }
            case 2 -> {
                String log = scene.anyLog(random);
                var update = new CursorUpdate(log, QUEUE, scene.anyOffset(random, log), OptionalLong.empty(), 0);
                operator.say("sets the cursor " + QUEUE + " of " + log + " to " + update.offset());
                operator.call(
                        scene.reasons().log(log).readable(log, update.offset()),
                        (node, call) -> node.service().cursors().commit(call, Command.ANY_LOG, update));
            }
            case 3, 4 -> describe(operator.anyNode(random), name);
            default -> configure(random, operator, name);
        }
    }

    private void lockAndSchedule(RandomGenerator random, String log) throws Exception {
        if (model.find(log).filter(this::hasQueue).isEmpty()) {
            configure(random, operator, Scene.nameOf(log));
        }
        schedule(random, log);
        var demand =
                new JobOperations.Demand(2, JobOperations.MAX_BYTES, Settlement.DEFAULT_DURATION, random.nextLong());
        var _ = take(operator, Scene.nameOf(log), demand, Duration.ZERO);
    }

    private void schedule(RandomGenerator random, String log) throws Exception {
        if (model.version() >= StateVersion.QUEUE_CONTROLS) {
            List<WrittenRecord> jobs = Stream.generate(() -> WrittenRecord.dueAt(
                            scene.scheduler.millis()
                                    + (random.nextInt(4) == 0 ? -1 : 1)
                                            * Scene.anyDuration(random).toMillis(),
                            scene.anyValue(random)))
                    .limit(random.nextInt(1, 5))
                    .toList();
            operator.say("appends " + jobs + " to " + log);
            var _ = operator.append(1, operator.batch(log, jobs, null, OptionalLong.empty()));
            // The consumers are usually too far behind to reach these jobs before they are due.
            if (random.nextBoolean()) {
                var all = new JobOperations.Demand(
                        100, JobOperations.MAX_BYTES, Settlement.DEFAULT_DURATION, random.nextLong());
                var _ = take(operator, Scene.nameOf(log), all, Duration.ZERO);
            }
        }
    }

    private void pause(RandomGenerator random) throws Exception {
        if (model.version() >= StateVersion.QUEUE_CONTROLS) {
            pause(operator, scene.anyName(random), random.nextInt(3) == 0);
        }
    }

    private void pause(SimulatedClient client, String name, boolean paused) throws Exception {
        var none = OptionalLong.empty();
        var changes = new QueueOperations.Changes(
                none, none, none, none, Optional.empty(), Optional.of(paused), Optional.empty());
        client.say((paused ? "pauses" : "resumes") + " the queue of " + name);
        client.call(
                usesQueue(name),
                (node, call) -> node.service().queues().configure(call, name, QUEUE, changes, OffsetSpec.START));
    }

    /** Makes the call with which {@code restore-log} brings back the unfinished jobs. */
    private void importJobs(RandomGenerator random, String name) throws Exception {
        LogInfo log = operator.describe(name);
        long next = Math.clamp(scene.anyOffset(random, name), 0, log.endOffset());
        var unfinished = new OffsetRanges.Builder();
        LongStream.range(Math.max(0, next - 6), next)
                .filter(_ -> random.nextBoolean())
                .forEach(offset -> unfinished.add(offset, offset + 1));
        OffsetRanges jobs = unfinished.build();
        if (hasQueue(model.log(log.id()))) {
            operator.say("resets the queue of " + name + " to " + next + ", with the jobs " + jobs);
            operator.call((node, call) -> {
                node.service().queues().reset(call, log, QUEUE, next, jobs);
                return true;
            });
        }
    }

    /** The lag that the alerts use includes every ready job and no delayed one. Archived jobs with a delay may be counted late. */
    private void checkLag(SimulatedNode at, ModelLog log, QueueInfo queue) {
        long nowMs = scene.scheduler.millis();
        at.running()
                .filter(node -> node.member().appliedIndex() == model.index())
                .ifPresent(node -> {
                    LogStateMachine state = node.member().logs().pages().state();
                    long due = state.backlogs()
                            .dueJobs(state.logs().describe(log.id).orElseThrow(), QUEUE, queue, nowMs)
                            .records();
                    long ready = model.queues.ready(log, QUEUE, nowMs).stream()
                            .filter(record -> queue.settings().delayMs() == 0 || !record.isArchived())
                            .count();
                    long delayed = log.live()
                            .filter(record -> record.offset >= queue.nextOffset()
                                    && record.offset < log.stableOffset()
                                    && record.appendedMs + queue.settings().delayMs()
                                            > nowMs + model.clocks.slackSince(record.appendedIndex))
                            .count();
                    check(
                            ready <= due && due <= queue.depth() - delayed,
                            "the lag of a queue counts the jobs that are due",
                            () -> due + " are due, " + ready + " ready and " + delayed + " delayed in " + queue);
                });
    }

    private Reasons usesQueue(String name) {
        return scene.reasons()
                .needs(StateVersion.QUEUES)
                .logOrTopic(name)
                .may(
                        Code.QUEUE_NOT_FOUND,
                        () -> model.logsOf(name).stream().limit(1).noneMatch(this::hasQueue))
                // A topic of an older state may have the queue in only some partitions.
                .may(
                        Code.QUEUE_NOT_FOUND,
                        () -> model.version() >= StateVersion.STORED_TOPICS
                                && !model.logsOf(name).stream().allMatch(this::hasQueue));
    }

    private boolean hasQueue(ModelLog log) {
        return model.queues.of(log).contains(QUEUE);
    }

    private void describe(SimulatedNode at, String name) throws Exception {
        long index = model.index();
        List<QueueOperations.Status> found = operator.callAt(
                at, usesQueue(name), (node, call) -> node.service().queues().describe(call, name, QUEUE));
        if (index == model.index() && !model.clocks.isAnyWrong()) {
            List<ModelLog> logs =
                    model.logsOf(name).stream().filter(this::hasQueue).toList();
            check(found.size() == logs.size(), "a queue counts its jobs", found::toString);
            for (int i = 0; i < logs.size(); i++) {
                model.queues.compare(logs.get(i), QUEUE, found.get(i).queue(), scene.scheduler.millis());
                checkLag(at, logs.get(i), found.get(i).queue());
            }
        }
    }

    /** A queue would switch the state to its version, and other activities need time on the older ones. */
    private void configure(RandomGenerator random, SimulatedClient client, String name) throws Exception {
        if (model.version() < StateVersion.QUEUES && random.nextInt(20) > 0) {
            return;
        }
        var changes = new QueueOperations.Changes(
                OptionalLong.of(Scene.pick(random, List.of(50L, 1_000L, 30_000L))),
                OptionalLong.of(1 + random.nextInt(3)),
                OptionalLong.of(Scene.pick(random, List.of(0L, 500L))),
                OptionalLong.of(
                        random.nextInt(4) == 0 ? Scene.anyDuration(random).toMillis() : 0),
                Scene.pick(
                        random,
                        List.of(
                                Optional.<String>empty(),
                                Optional.<String>empty(),
                                Optional.of("b"),
                                Optional.of(Scene.TOPIC + "/1"), // a missing topic would be created as a single log
                                Optional.of(""))),
                Optional.empty(),
                Optional.of(random.nextInt(3) == 0).filter(_ -> model.version() >= StateVersion.QUEUE_CONTROLS));
        client.say("configures the queue of " + name + " with " + changes);
        Supplier<String> letters = () -> changes.deadLetterLog()
                .or(() -> model.logsOf(name).stream()
                        .limit(1)
                        .filter(this::hasQueue)
                        .findAny()
                        .map(log -> model.queues.settings(log, QUEUE).deadLetterLog()))
                .orElse(name + ".dead-letters");
        Reasons reasons = scene.reasons()
                .needs(StateVersion.QUEUES)
                .logOrTopic(name)
                .may(Code.LOG_NOT_FOUND, () -> model.logsOf(letters.get()).isEmpty())
                .may(
                        Code.REFUSED,
                        () -> letters.get().contains("/")
                                && model.find(letters.get()).isEmpty())
                .may(Code.REFUSED, () -> !model.logsOf(letters.get()).stream().allMatch(Jobs::takesLetters))
                .may(
                        Code.INVALID_ARGUMENT,
                        () -> model.logsOf(letters.get()).stream().anyMatch(model.logsOf(name)::contains));
        client.call(
                reasons,
                (node, call) -> node.service().queues().configure(call, name, QUEUE, changes, OffsetSpec.START));
    }

    private static boolean takesLetters(ModelLog log) {
        return !log.sealed && !log.isCompacted() && log.writerEpoch == 0;
    }

    private void consume(RandomGenerator random, SimulatedClient consumer, String name) throws Exception {
        if (model.find(name)
                .or(() -> model.find(name + "/0"))
                .filter(log -> model.queues.of(log).contains(QUEUE))
                .isEmpty()) {
            configure(random, consumer, name);
        }
        var demand = new JobOperations.Demand(
                1 + random.nextInt(5),
                random.nextInt(4) == 0 ? 1 : JobOperations.MAX_BYTES,
                random.nextInt(3) == 0 ? 90_000 : Settlement.DEFAULT_DURATION,
                random.nextLong());
        Duration wait = Duration.ofMillis(random.nextInt(3) == 0 ? random.nextLong(3000) : 0);
        for (Delivery.Job job : take(consumer, name, demand, wait)) {
            consumer.environment.sleep(Duration.ofMillis(random.nextLong(random.nextInt(4) == 0 ? 2000 : 50)));
            try {
                work(random, consumer, name, job);
            } catch (ServiceException e) {
                consumer.say("gets " + e.code());
            }
        }
    }

    private List<Delivery.Job> take(SimulatedClient consumer, String name, JobOperations.Demand demand, Duration wait)
            throws Exception {
        long beganMs = scene.scheduler.millis();
        long beganIndex = model.index();
        long beganNanos = scene.scheduler.nanoTime();
        List<ModelRecord> ready = model.logsOf(name).stream()
                .filter(this::hasQueue)
                .flatMap(log -> model.queues.ready(log, QUEUE, beganMs).stream())
                .toList();
        Delivery delivery = consumer.call(
                        usesQueue(name),
                        (node, call) -> node.service().jobs().take(call, name, QUEUE, demand, wait, () -> false))
                .orElse(null);
        List<Delivery.Job> jobs = delivery == null ? List.of() : delivery.jobs();
        check(
                !jobs.isEmpty()
                        || ready.stream()
                                .allMatch(record -> model.limits.holdsBackJobs(record.log, QUEUE)
                                        || SmallHeap.holdsBackJobs(
                                                scene, model.limits.unfinishedJobs(record.log, QUEUE)))
                        || model.index() > beganIndex
                        || !scene.troubles.wasStableSince(beganNanos),
                "a take gets the jobs that are ready",
                ready::toString);
        for (Delivery.Job job : jobs) {
            ModelRecord expected =
                    model.log(job.receipt().logId()).records.get(job.receipt().offset());
            List<WrittenRecord> found = WrittenRecord.decode(job.record().bytes());
            check(
                    expected != null && found.equals(List.of(expected.payload)),
                    "a job has its record",
                    () -> found + ", expected " + expected);
            check(
                    expected.payload
                            .due()
                            .filter(due -> !model.mayHaveReached(due.toEpochMilli(), expected.appendedIndex))
                            .isEmpty(),
                    "no job is delivered before its due time",
                    expected::toString);
            consumer.say("takes " + expected + " in attempt " + job.attempt());
        }
        return jobs;
    }

    private void work(RandomGenerator random, SimulatedClient consumer, String name, Delivery.Job job)
            throws Exception {
        long delayMs = random.nextBoolean()
                ? Settlement.DEFAULT_DURATION
                : Scene.anyDuration(random).toMillis();
        switch (random.nextInt(10)) {
            case 0, 1 -> consumer.say("forgets offset " + job.receipt().offset());
            case 2 -> settle(consumer, name, job, Settlement.Outcome.RELEASE, delayMs, List.of());
            case 3 -> settle(consumer, name, job, Settlement.Outcome.REJECT, Settlement.DEFAULT_DURATION, List.of());
            case 4 -> {
                settle(consumer, name, job, Settlement.Outcome.EXTEND, delayMs, List.of());
                work(random, consumer, name, job);
            }
            case 6 -> settle(consumer, name, job, Settlement.Outcome.UNDO, delayMs, List.of());
            case 5 -> settle(consumer, name, job, Settlement.Outcome.ACK, Settlement.DEFAULT_DURATION, List.of());
            default -> storeResult(consumer, name, job, scene.anyLog(random));
        }
    }

    private void storeResult(SimulatedClient consumer, String name, Delivery.Job job, String output) throws Exception {
        var result = new WrittenRecord(null, scene.newValue());
        model.promises.whenAppended(
                result,
                record -> check(
                        model.queues.hasJustEnded(
                                job.receipt().logId(), QUEUE, job.receipt().offset()),
                        "a result ends its job",
                        record::toString));
        model.promises.atMostOnce(List.of(result));
        NewBatch batch = consumer.batch(output, List.of(result), null, OptionalLong.empty());
        try {
            AppendReceipt receipt = settle(
                            consumer, name, job, Settlement.Outcome.ACK, Settlement.DEFAULT_DURATION, List.of(batch))
                    .getFirst();
            model.promises.acknowledged(output, receipt.firstOffset(), List.of(result));
        } catch (ServiceException e) {
            if (!consumer.inDoubt) {
                model.promises.refused(List.of(result));
            }
            throw e;
        }
    }

    private List<AppendReceipt> settle(
            SimulatedClient consumer,
            String name,
            Delivery.Job job,
            Settlement.Outcome outcome,
            long durationMs,
            List<NewBatch> results)
            throws Exception {
        consumer.say("settles offset " + job.receipt().offset() + " of " + name + " with " + outcome
                + (results.isEmpty()
                        ? ""
                        : " and a result in " + results.getFirst().log()));
        var answer = new JobOperations.Answer(job.receipt().toString(), outcome, durationMs, "failed");
        Reasons reasons = usesQueue(name)
                .may(
                        Code.LOCK_LOST,
                        () -> !model.logsOf(name)
                                .contains(model.log(job.receipt().logId())));
        results.forEach(result -> reasons.and(consumer.reasonsToRefuse(result)));
        return consumer.call(
                reasons, (node, call) -> node.service().jobs().settle(call, name, QUEUE, List.of(answer), results));
    }

    /** Once every lock and delay has ended, a consumer can finish all jobs except those whose dead letters cannot be stored. */
    @Override
    public void afterQuietWeek(RandomGenerator random) {
        SimulatedClient consumer = consumers.getFirst();
        consumer.start(random, _ -> {
            if (model.logs().stream()
                    .anyMatch(log -> model.queues.of(log).contains(QUEUE)
                            && model.queues
                                            .info(log, QUEUE, scene.scheduler.millis())
                                            .locked()
                                    > 0)) {
                consumer.environment.sleep(
                        Duration.ofSeconds(31)); // the leader has mistaken the jump in time for an outage
            }
            for (ModelLog log : model.logs()) {
                if (model.queues.of(log).contains(QUEUE)) {
                    drain(consumer, log);
                }
            }
        });
    }

    private void drain(SimulatedClient consumer, ModelLog log) throws Exception {
        if (model.queues.settings(log, QUEUE).paused()) {
            pause(consumer, log.name, false);
        }
        var demand = new JobOperations.Demand(JobOperations.MAX_JOBS, JobOperations.MAX_BYTES, 60_000, 0);
        for (var jobs = take(consumer, log.name, demand, Duration.ZERO);
                !jobs.isEmpty();
                jobs = take(consumer, log.name, demand, Duration.ZERO)) {
            var answers = jobs.stream()
                    .map(job -> new JobOperations.Answer(
                            job.receipt().toString(), Settlement.Outcome.ACK, Settlement.DEFAULT_DURATION, ""))
                    .toList();
            consumer.call((node, call) -> node.service().jobs().settle(call, log.name, QUEUE, answers, List.of()));
        }
        QueueInfo info = model.queues.info(log, QUEUE, scene.scheduler.millis());
        String letters = info.settings().deadLetterLog();
        List<ModelLog> targets = model.logs().stream()
                .filter(other -> other.name.equals(letters) || other.name.startsWith(letters + "/"))
                .toList();
        // queues.md: "If the dead-letter log refuses the letters, their jobs stay in the queue". Bug:
        // dead-letters-not-written.
        boolean noPlace =
                !letters.isEmpty() && (targets.isEmpty() || targets.stream().anyMatch(target -> !takesLetters(target)));
        // Dead letters of another queue may have arrived just now.
        long delayed = log.live()
                .filter(record -> record.appendedMs
                                + info.settings().delayMs()
                                + model.clocks.slackSince(record.appendedIndex)
                                + 1000
                        > scene.scheduler.millis())
                .count();
        check(
                info.depth() <= delayed + (noPlace ? info.dead() : 0)
                        || (noPlace && info.dead() >= model.limits.maxWaitingJobs),
                "every job ends",
                () -> log.name + " " + info);
    }
}
