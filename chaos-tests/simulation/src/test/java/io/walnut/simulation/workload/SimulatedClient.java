package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.node.simulation.SimulatedEnvironment;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.random.RandomGenerator;
import java.util.zip.CRC32C;

/** A program that does one task at a time, and calls the service layer over a network that delays requests and loses answers. */
public final class SimulatedClient implements CallContext.Source {
    private static final Duration TIMEOUT = Duration.ofSeconds(15);
    private static final Set<Code> NEVER_EXPECTED = EnumSet.of(Code.INTERNAL, Code.NODE_FAILED, Code.CHECKSUM_MISMATCH);

    public final String name;
    public final SimulatedEnvironment environment;
    final Scene scene;
    boolean busy;

    /** Whether an attempt of the last call may have been applied, or may still be. */
    public boolean inDoubt;

    public interface Task {
        void run(RandomGenerator random) throws Exception;
    }

    /** Runs in a thread of the node. */
    public interface Request<T> {
        T send(SimulatedNode.Running node, CallContext call) throws Exception;
    }

    public SimulatedClient(Scene scene, String name) {
        this.scene = scene;
        this.name = name;
        this.environment = new SimulatedEnvironment(scene.scheduler, name);
        scene.clients.add(this);
    }

    public Activity.Event event(int weight, Task task) {
        return new Activity.Event(weight, random -> start(random, task));
    }

    public interface LogTask {
        void run(RandomGenerator random, String log) throws Exception;
    }

    public Activity.LogAction on(LogTask task) {
        return (random, log) -> start(random, own -> task.run(own, log));
    }

    /** Does nothing while the previous task runs. An error of the service ends the task, and fails the run if the cluster is calm. */
    public void start(RandomGenerator random, Task task) {
        var own = new SplittableRandom(random.nextLong());
        if (!busy) {
            busy = true;
            environment.startVirtual(() -> {
                try {
                    task.run(own);
                } catch (ServiceException e) {
                    say("gets " + e.code());
                    check(!scene.calm, "old clients work after a quiet week", () -> name + ": " + e.getMessage());
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                } finally {
                    busy = false;
                }
            });
        }
    }

    public void say(String predicate) {
        scene.scheduler.say(name + " " + predicate + ".");
    }

    /** Sends a change, mostly to the leader, and repeats it after a retryable error. */
    public <T> T call(int attempts, Reasons reasons, Request<T> request) throws ServiceException, InterruptedException {
        return call(attempts, reasons, true, request);
    }

    private <T> T call(int attempts, Reasons reasons, boolean changes, Request<T> request)
            throws ServiceException, InterruptedException {
        inDoubt = false;
        for (int attempt = 1; ; attempt++) {
            try {
                return attempt(reasons, changes, request);
            } catch (ServiceException e) {
                inDoubt |= e.mayHaveBeenApplied();
                if (attempt == attempts || !e.isRetryable()) {
                    throw e;
                }
                environment.sleep(Duration.ofMillis(10L << (2 * attempt)));
            }
        }
    }

    public <T> T call(Reasons reasons, Request<T> request) throws ServiceException, InterruptedException {
        return call(4, reasons, request);
    }

    /** For a call that only the state or a fault can refuse. */
    public <T> T call(Request<T> request) throws ServiceException, InterruptedException {
        return call(scene.reasons(), request);
    }

    private <T> T attempt(Reasons reasons, boolean changes, Request<T> request)
            throws ServiceException, InterruptedException {
        RandomGenerator random = scene.scheduler.random();
        SimulatedNode node = scene.group
                .leader()
                .filter(_ -> scene.calm || random.nextInt(8) > 0)
                .orElse(anyNode(random));
        if (random.nextDouble() >= scene.lossRate) {
            return callAt(node, reasons, changes, request);
        }
        if (random.nextBoolean()) {
            var _ = send(node, reasons, changes, request);
        } else {
            scene.holdBack(() -> {
                scene.scheduler.say("A late request of " + name + " reaches " + node.id + ".");
                var _ = send(node, reasons, changes, request);
            });
        }
        say("gets no answer from " + node.id);
        throw noAnswer();
    }

    public SimulatedNode anyNode(RandomGenerator random) {
        return Scene.pick(random, scene.group.nodes);
    }

    /** Makes one attempt, without network faults. */
    public <T> T callAt(SimulatedNode node, Reasons reasons, Request<T> request)
            throws ServiceException, InterruptedException {
        return callAt(node, reasons, false, request);
    }

    private <T> T callAt(SimulatedNode node, Reasons reasons, boolean isChange, Request<T> request)
            throws ServiceException, InterruptedException {
        environment.sleep(Duration.ofNanos(scene.group.latencyNanos() / 4));
        try {
            return send(node, reasons, isChange, request).get();
        } catch (ExecutionException e) {
            throw (ServiceException) e.getCause();
        }
    }

    private <T> CompletableFuture<T> send(SimulatedNode node, Reasons reasons, boolean isChange, Request<T> request) {
        SimulatedNode.Running running = node.running().orElse(null);
        if (running == null) {
            return CompletableFuture.failedFuture(ServiceException.unavailable(node.id + " is down"));
        }
        var answer = new CompletableFuture<T>();
        node.environment.startVirtual(() -> {
            var watched = new WatchedCall(scene, running, name, reasons, isChange);
            try (watched) {
                T result = request.send(running, context(node).withTimeout(TIMEOUT));
                if (!running.hasCrashed()) {
                    watched.succeeded();
                    answer.complete(result);
                }
            } catch (Exception e) {
                ServiceException failure = ServiceException.from(e);
                if (!running.hasCrashed()) {
                    if (NEVER_EXPECTED.contains(failure.code()) && !watched.isOutdatedLoss(failure)) {
                        scene.scheduler.fail(
                                new BrokenRule("a sound node does not fail", failure.getMessage()).initCause(e));
                    }
                    watched.failed(failure);
                    answer.completeExceptionally(failure);
                }
            } finally {
                if (!answer.isDone()) {
                    answer.completeExceptionally(noAnswer());
                }
            }
        });
        return answer;
    }

    public CallContext context(SimulatedNode node) {
        return new CallContext("call", Caller.inProcess(node.id), this, OptionalLong.empty(), node.environment);
    }

    private static ServiceException noAnswer() {
        return ServiceException.of(Code.OUTCOME_UNKNOWN, "no answer");
    }

    public LogInfo describe(String log) throws ServiceException, InterruptedException {
        return call(
                4,
                scene.reasons().log(log),
                false,
                (node, call) -> node.service().logs().find(call, log, Consistency.LINEARIZABLE));
    }

    /** Returns a batch in the log's present writer epoch. */
    public NewBatch batch(String log, List<WrittenRecord> records, NewBatch.Stamp stamp, OptionalLong expectedOffset) {
        ByteBuffer bytes = WrittenRecord.encode(records);
        var crc = new CRC32C();
        crc.update(bytes.duplicate());
        long epoch = stamp != null && stamp.transactional()
                ? 0
                : scene.model.find(log).map(found -> found.writerEpoch).orElse(0L);
        return new NewBatch(log, bytes, records.size(), (int) crc.getValue(), stamp, expectedOffset, epoch, "");
    }

    public Reasons reasonsToRefuse(NewBatch batch) {
        Reasons reasons = scene.reasonsToRefuse(batch.log(), WrittenRecord.decode(batch.records()));
        NewBatch.Stamp stamp = batch.producer();
        if (stamp != null) {
            reasons.may(
                            Code.OUT_OF_SEQUENCE,
                            () -> scene.model.returns.mayRefuseAppend(
                                    batch.log(), stamp.producerId(), stamp.epoch(), stamp.sequence()))
                    .must(Code.OUT_OF_SEQUENCE, batch.log(), log -> isAnother(log, stamp.logId()));
        }
        reasons.must(Code.LOG_NOT_FOUND, batch.log(), log -> isAnother(log, batch.logId()));
        if (batch.expectedOffset().isPresent()) {
            reasons.may(Code.OFFSET_MISMATCH, batch.log(), log -> log.stableOffset() < log.end);
        }
        if (!batch.keys().equals(NewBatch.Keys.NONE)) {
            reasons.needs(StateVersion.KEY_CHECKS);
        }
        if (!batch.keys().versions().isEmpty()) {
            // A version is opaque, so only the activity that has read it can tell whether it must hold.
            reasons.must(Code.INVALID_ARGUMENT, batch.log(), log -> !log.findsKeys())
                    .may(Code.OVERLOADED, batch.log(), log -> log.stableOffset() < log.end)
                    .may(Code.KEY_MISMATCH, () -> true);
        }
        if (batch.keys().conditionKey() != null) {
            String key = StandardCharsets.UTF_8
                    .decode(batch.keys().conditionKey().duplicate())
                    .toString();
            reasons.must(Code.INVALID_ARGUMENT, batch.log(), log -> !log.findsKeys())
                    .may(Code.OVERLOADED, batch.log(), log -> log.stableOffset() < log.end)
                    .may(
                            Code.REFUSED,
                            () -> scene.model.deletions.makeAmbiguous(
                                    batch.log(), key, batch.keys().keyOffset(), scene.model.index()))
                    .may(
                            Code.KEY_MISMATCH,
                            batch.log(),
                            log -> mayDiffer(log, key, batch.keys().keyOffset()));
        }
        return reasons;
    }

    private static boolean isAnother(ModelLog log, long expectedId) {
        return expectedId != Command.ANY_LOG && log.id != expectedId;
    }

    /** The key of a record in an open transaction has no certain offset. */
    private boolean mayDiffer(ModelLog log, String key, long expected) {
        long nowMs = scene.scheduler.millis();
        return log.live()
                .filter(record -> key.equals(record.payload.key()))
                .reduce((_, later) -> later)
                .map(newest -> {
                    long slackMs = scene.model.clocks.slackSince(newest.appendedIndex);
                    boolean mayBeAbsent = newest.payload.value() == null || newest.expiresMs() <= nowMs + slackMs;
                    boolean mayBePresent = newest.payload.value() != null && newest.expiresMs() >= nowMs - slackMs;
                    return newest.offset >= log.stableOffset()
                            || (mayBeAbsent && expected != KeyChecks.ABSENT)
                            || (mayBePresent && expected != newest.offset);
                })
                .orElse(expected != KeyChecks.ABSENT);
    }

    /** Appends, and checks the log against the answer. */
    public AppendReceipt append(int attempts, NewBatch batch) throws ServiceException, InterruptedException {
        AppendReceipt receipt = call(
                attempts,
                reasonsToRefuse(batch),
                (node, call) -> node.service().appends().append(call, batch).get());
        say("gets offset " + receipt.firstOffset() + (receipt.duplicate() ? " for a repeat" : ""));
        acknowledged(batch, receipt);
        return receipt;
    }

    public void acknowledged(NewBatch batch, AppendReceipt receipt) {
        ModelLog log = scene.model.promises.acknowledged(
                batch.log(), receipt.logId(), receipt.firstOffset(), WrittenRecord.decode(batch.records()));
        ModelRecord first = log.records.get(receipt.firstOffset());
        check(
                receipt.nextOffset() == receipt.firstOffset() + batch.count()
                        && receipt.token() >= first.appendedIndex
                        && Math.abs(receipt.timestampMs() - first.appendedMs)
                                <= scene.model.clocks.slackSince(first.appendedIndex),
                "a receipt describes its batch",
                () -> receipt + " for " + first);
    }

    /** Like {@link #append}, for records that no other call sends. */
    public AppendReceipt appendOnce(int attempts, NewBatch batch) throws ServiceException, InterruptedException {
        List<WrittenRecord> records = WrittenRecord.decode(batch.records());
        scene.model.promises.atMostOnce(records);
        try {
            return append(attempts, batch);
        } catch (ServiceException e) {
            if (!inDoubt) {
                scene.model.promises.refused(records);
            }
            throw e;
        }
    }

    /** Reads linearizably, and checks each page. */
    public Scan read(SimulatedNode at, LogInfo log, long from, long maxRecords)
            throws ServiceException, InterruptedException {
        var spec = new ReadSpec(log.name(), log.id(), from, Consistency.LINEARIZABLE, null, null, true);
        var scan = new Scan(new ReadCheck(scene.model), from, maxRecords);
        return callAt(at, scan.reasons(scene, log.name()).log(log), (node, call) -> {
            node.service().reads().read(call, spec, maxRecords, 0, scan);
            return scan;
        });
    }

    @Override
    public String address() {
        return name;
    }

    @Override
    public String clientId() {
        return null;
    }

    @Override
    public String refused(String call, AccessRefusedException reason) {
        return reason.getMessage();
    }
}
