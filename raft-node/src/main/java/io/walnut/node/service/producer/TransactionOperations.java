package io.walnut.node.service.producer;

import io.walnut.node.security.Scope;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.TransactionalIdShares;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Begins and ends transactions that span several requests. Their batches are appended like any others. A caller needs the permission
 * {@code append} on the name {@code _kafka/transactions/ID}. {@link ServiceException.Rejected#reason} says why the state has refused a
 * request. Thread-safe; the methods block.
 */
public final class TransactionOperations {
    /** The longest timeout that a protocol may allow. An open transaction holds back the readers of its logs. */
    public static final int MAX_TIMEOUT_MS = 7 * 24 * 3_600_000;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final int logsPerCommand;

    public TransactionOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            BoundedWait wait,
            CallRunner calls,
            int entryBytes) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.wait = wait;
        this.calls = calls;
        this.logsPerCommand = entryBytes / 2 / Long.BYTES;
    }

    /** Throws unless the caller may use a transactional id. Does not block. */
    public void authorize(CallContext call, String id) throws ServiceException {
        call.authorize(ServiceOperation.TRANSACT, Scope.TRANSACTIONAL_IDS + id);
    }

    /** Like {@link #authorize}, and also throws unless the producer belongs to the id. Blocks only if it does not seem to. */
    public void authorizeBatch(CallContext call, String id, long producerId) throws ServiceException {
        authorize(call, id);
        if (!hasProducer(id, producerId)) {
            leader.requireLeader();
            lookup.barrier(call, Consistency.LINEARIZABLE);
            if (!hasProducer(id, producerId)) {
                throw ServiceException.rejected(new Result.Rejection(
                        Result.Reason.UNKNOWN_TRANSACTION,
                        "producer " + producerId + " does not belong to the transactional id of the request",
                        0,
                        0,
                        0));
            }
        }
    }

    /** Returns whether a producer is the current one of an id and has begun a transaction, as far as this node has applied it. */
    public boolean hasBegun(String id, ProducerEpoch producer) {
        return replica.transactions()
                .find(id)
                .filter(known -> known.producer().equals(producer) && known.status() != TransactionInfo.Status.EMPTY)
                .isPresent();
    }

    private boolean hasProducer(String id, long producerId) {
        return replica.transactions()
                .find(id)
                .filter(known -> known.producer().producerId() == producerId)
                .isPresent();
    }

    /**
     * Begins the next epoch of a transactional id, which fences its earlier producers and aborts its open transaction.
     *
     * @param expected the caller's present epoch, or null if it has just started. With an epoch, a retry gets the same result
     */
    public ProducerEpoch init(CallContext call, String id, long timeoutMs, @Nullable ProducerEpoch expected)
            throws ServiceException {
        return change(call, id, () -> {
            if (timeoutMs < 1 || timeoutMs > MAX_TIMEOUT_MS) {
                throw ServiceException.invalid(
                        "the transaction timeout is " + timeoutMs + " ms; expected 1 to " + MAX_TIMEOUT_MS);
            }
            var init = new Command.InitTransactions(leader.nowMs(), id, (int) timeoutMs, newProducerId(call), expected);
            return ((Result.Initialized) apply(call, init)).producer();
        });
    }

    private long newProducerId(CallContext call) {
        return TransactionalIdShares.producerId(
                call.principalOrAddress(), replica.environment().random().nextLong());
    }

    /** Returns whether a log belongs to the open transaction of a producer, as far as this node has applied it. Does not block. */
    public boolean hasJoined(String log, ProducerEpoch producer) {
        return replica.find(log)
                .flatMap(found -> replica.transactions().open(found.id(), producer.producerId()))
                .filter(open -> open.producer().equals(producer))
                .isPresent();
    }

    /** Returns whether the state supports {@link #endEpoch}. */
    public boolean canEndEpochs() {
        return replica.supports(StateVersion.EPOCH_PER_TRANSACTION);
    }

    /** Lets a transaction append to logs, and opens it if necessary. No log joins if one is missing, or the caller may not append to it. */
    public void join(CallContext call, String id, ProducerEpoch producer, List<String> logs) throws ServiceException {
        for (String log : logs) {
            call.authorize(ServiceOperation.APPEND, log);
        }
        joinAuthorized(call, id, producer, logs);
    }

    /** Like {@link #join}, for an internal log to which the node appends on behalf of the caller. */
    public void joinInternal(CallContext call, String id, ProducerEpoch producer, String log) throws ServiceException {
        if (!log.startsWith(ServiceOperation.INTERNAL_PREFIX)) {
            throw new IllegalArgumentException("log '" + log + "' is not an internal one");
        }
        joinAuthorized(call, id, producer, List.of(log));
    }

    private void joinAuthorized(CallContext call, String id, ProducerEpoch producer, List<String> logs)
            throws ServiceException {
        List<Long> _ = change(call, id, () -> {
            List<Long> logIds = new ArrayList<>();
            for (String log : logs) {
                logIds.add(lookup.atLeader(call, log, Command.ANY_LOG).id());
            }
            for (int from = 0; from < logIds.size(); from += logsPerCommand) {
                List<Long> part = logIds.subList(from, Math.min(logIds.size(), from + logsPerCommand));
                Result _ = apply(call, new Command.JoinTransaction(leader.nowMs(), id, producer, part));
            }
            return logIds;
        });
    }

    /** Returns whether the state supports {@link #pin}. */
    public boolean canPin() {
        return replica.supports(StateVersion.PINNED_TRANSACTIONS);
    }

    /** See {@link Command.PinTransaction}. Durable on a majority on return. */
    public void pin(CallContext call, String id, ProducerEpoch producer) throws ServiceException {
        Result _ = change(call, id, () -> apply(call, new Command.PinTransaction(id, producer)));
    }

    /** Returns whether the open transaction of a producer is pinned, as far as this node has applied it. Does not block. */
    public boolean isPinned(String id, ProducerEpoch producer) {
        return replica.transactions()
                .find(id)
                .filter(known -> known.pinned() && known.producer().equals(producer))
                .isPresent();
    }

    /** Commits or aborts the open transaction in all its logs. Durable on a majority on return. A retry succeeds again. */
    public void end(CallContext call, String id, ProducerEpoch producer, boolean commit) throws ServiceException {
        Result _ =
                change(call, id, () -> apply(call, new Command.EndTransaction(leader.nowMs(), id, producer, commit)));
    }

    /**
     * Like {@link #end}, but also begins the next epoch and returns it. An abort needs no open transaction. As in {@link #end}, a commit of an
     * epoch that has ended in an abort is fenced.
     */
    public ProducerEpoch endEpoch(CallContext call, String id, ProducerEpoch producer, boolean commit)
            throws ServiceException {
        return change(call, id, () -> {
            var end = new Command.EndTransaction(leader.nowMs(), id, producer, commit, newProducerId(call));
            try {
                return ((Result.Initialized) apply(call, end)).producer();
            } catch (ServiceException.Rejected e) {
                // After an abort, the state machine sees this commit as a repeated request with the wrong outcome.
                // Report it as fenced.
                if (commit && e.reason == Result.Reason.TRANSACTION_STATE && !isCurrent(id, producer)) {
                    throw ServiceException.rejected(new Result.Rejection(
                            Result.Reason.FENCED,
                            "the transaction has been aborted, for example after its timeout; repeat it in a new epoch",
                            0,
                            0,
                            0));
                }
                throw e;
            }
        });
    }

    private boolean isCurrent(String id, ProducerEpoch producer) {
        return replica.transactions()
                .find(id)
                .filter(known -> known.producer().equals(producer))
                .isPresent();
    }

    /** Returns a transactional id after a read barrier, if it is known. */
    public Optional<TransactionInfo> describe(CallContext call, String id) throws ServiceException {
        return calls.run(call, ServiceOperation.DESCRIBE, Scope.TRANSACTIONAL_IDS + id, () -> {
            lookup.barrier(call, Consistency.LINEARIZABLE);
            return replica.transactions().find(id);
        });
    }

    /** Returns the transactional ids that the caller may describe, sorted, after a read barrier. */
    public List<TransactionInfo> list(CallContext call) throws ServiceException {
        return calls.run(call, ServiceOperation.LIST, "", () -> {
            lookup.barrier(call, Consistency.LINEARIZABLE);
            return replica.transactions().all().stream()
                    .filter(known -> call.may(ServiceOperation.DESCRIBE, Scope.TRANSACTIONAL_IDS + known.id()))
                    .toList();
        });
    }

    /** Returns the logs of a transaction that still exist, and that the caller may describe. */
    public List<LogInfo> logsOf(CallContext call, TransactionInfo transaction) {
        return transaction.logIds().stream()
                .flatMap(logId -> replica.find(logId).stream())
                .filter(log -> call.may(ServiceOperation.DESCRIBE, log.name()))
                .toList();
    }

    private <T> T change(CallContext call, String id, CallRunner.Work<T> work) throws ServiceException {
        return calls.run(call, ServiceOperation.TRANSACT, Scope.TRANSACTIONAL_IDS + id, () -> {
            int bytes = id.getBytes(StandardCharsets.UTF_8).length;
            if (bytes == 0 || bytes > TransactionInfo.MAX_ID_BYTES) {
                throw ServiceException.invalid(
                        "the transactional id has " + bytes + " bytes; expected 1 to " + TransactionInfo.MAX_ID_BYTES);
            }
            leader.requireLeader();
            return work.run();
        });
    }

    private Result apply(CallContext call, Command command) throws ServiceException {
        leader.requireStateVersion(command.stateVersion());
        return wait.forChange(call, leader.apply(command));
    }
}
