package io.walnut.node.service.producer;

import io.walnut.node.service.append.ExpectedLogs;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.ProducerInfo;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.List;
import java.util.Optional;

/** Opens, removes and resolves the producers by which a log recognises retries. Thread-safe. */
public final class ProducerOperations {
    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final CallRunner calls;

    public ProducerOperations(
            LogReplica replica, LogLeader leader, LogLookup lookup, BoundedWait wait, CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.wait = wait;
        this.calls = calls;
    }

    /**
     * Begins a new epoch of a producer, or removes the producer.
     *
     * @param logId {@link Command#ANY_LOG} matches every log of the name
     */
    public Result.Opened open(CallContext call, String log, long logId, long producerId, int epoch, boolean remove)
            throws ServiceException {
        ServiceOperation operation = remove ? ServiceOperation.REMOVE_PRODUCER : ServiceOperation.OPEN_PRODUCER;
        return calls.run(call, operation, log, () -> {
            leader.requireLeader();
            if (producerId == 0) {
                throw ServiceException.invalid("producer_id must not be 0");
            }
            if (epoch < 0) {
                throw ServiceException.invalid(
                        "epoch is " + Integer.toUnsignedString(epoch) + "; expected at most " + Integer.MAX_VALUE);
            }
            long id = lookup.atLeader(call, log, logId).id();
            return (Result.Opened)
                    wait.forChange(call, leader.apply(new Command.OpenProducer(id, producerId, epoch, remove)));
        });
    }

    /** Ends the epoch of a batch whose outcome is unknown, and returns how many records of that epoch were appended. */
    public long resolve(CallContext call, String log, NewBatch.Stamp stamp) throws ServiceException {
        return calls.run(call, ServiceOperation.RESOLVE_PRODUCER, log, () -> {
            leader.requireLeader();
            if (stamp.producerId() == 0) {
                throw ServiceException.invalid("producer_id is 0; expected the stamp of the batch to resolve");
            }
            if (stamp.epoch() == -1) {
                throw ServiceException.invalid(
                        "epoch 4294967295 is the last one and cannot be ended; send the batch again instead");
            }
            long beganAt = stamp.beganAt().orElse(0);
            ArgumentChecks.checkOffset(beganAt);
            LogInfo found = new ExpectedLogs(replica, lookup).find(call, log, stamp.logId());
            if (replica.producers()
                    .mayBeOfFormerName(found.id(), stamp.producerId(), stamp.epoch(), stamp.sequence())) {
                throw ServiceException.ambiguousSequence(found);
            }
            Command resolve = new Command.ResolveProducer(found.id(), stamp.producerId(), stamp.epoch(), beganAt);
            long appended = ((Result.Opened) wait.forChange(call, leader.apply(resolve))).appended();
            if (appended <= stamp.sequence()
                    && stamp.logId() == Command.ANY_LOG
                    && replica.producers()
                            .mayBeInDeletedLog(log, stamp.producerId(), stamp.epoch(), stamp.sequence())) {
                throw ServiceException.of(
                        ServiceException.Code.LOG_NOT_FOUND,
                        "the records are not in the present log '" + log
                                + "', but a deleted log of that name may have them; see 'walnut log ls --deleted'");
            }
            return appended;
        });
    }

    /** A producer, and the first offset of its open transaction in the log, or -1. */
    public record ActiveProducer(ProducerInfo info, long transactionOffset) {}

    /** Returns the producers that a log remembers, as far as this node has applied them. */
    public List<ActiveProducer> list(CallContext call, LogInfo log) throws ServiceException {
        call.authorize(ServiceOperation.READ, log.name());
        return replica.producers().of(log.id()).stream()
                .map(info -> new ActiveProducer(
                        info,
                        replica.transactions()
                                .open(log.id(), info.producer().producerId())
                                .filter(open -> open.offsets().size() > 0)
                                .map(open -> open.offsets().from(0))
                                .orElse(-1L)))
                .toList();
    }

    /** Returns whether the state supports {@link Command#ANY_SEQUENCE}. */
    public boolean acceptsAnySequence() {
        return replica.supports(StateVersion.ANY_SEQUENCE);
    }

    /**
     * Returns what a log expects next from a producer, as far as this node has applied it. Empty if the log or the producer is unknown.
     * Does not block. Checks no permission, so the result is for preparing an append, and not for the client.
     */
    public Optional<ProducerPosition> position(String log, long producerId) {
        return replica.find(log).flatMap(found -> replica.producers().position(found.id(), producerId));
    }
}
