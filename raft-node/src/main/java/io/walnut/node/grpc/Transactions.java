package io.walnut.node.grpc;

import io.walnut.node.config.NodeConfig;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendAllResponse;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.CommitCursorRequest;
import io.walnut.protocol.v1.CursorMove;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LeaseCursorResponse;
import io.walnut.protocol.v1.OpenProducerRequest;
import io.walnut.protocol.v1.OpenProducerResponse;
import io.walnut.protocol.v1.ProducerStamp;
import io.walnut.protocol.v1.ResolveProducerRequest;
import io.walnut.protocol.v1.ResolveProducerResponse;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.Command.AppendItem;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.Result;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/** Handles calls that append to several logs at once, that move or lease cursors, and that open producers. The methods block. Thread-safe. */
final class Transactions {
    private static final int MOST_OWNER_BYTES = 255;
    private static final int MOST_PARTS = 4096;
    private static final int MOVE_BYTES = 34;

    private final NodeLogs logs;
    private final Appends appends;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final int entryBytes;

    Transactions(NodeLogs logs, Appends appends, LogLookup lookup, BoundedWait wait, NodeConfig.Limits limits) {
        this.logs = logs;
        this.appends = appends;
        this.lookup = lookup;
        this.wait = wait;
        this.entryBytes = limits.entryBytes();
    }

    AppendAllResponse appendAll(AppendAllRequest request) throws RequestException, ExecutionException {
        logs.requireLeader();
        int parts = request.getAppendsCount() + request.getMovesCount();
        if (parts == 0) {
            throw RequestException.invalid("the call has 0 batches and moves of cursors; expected 1 to " + MOST_PARTS);
        }
        if (parts > MOST_PARTS) {
            throw RequestException.tooLarge(
                    "the call has " + parts + " batches and moves of cursors; the limit for one call is " + MOST_PARTS
                            + ": send fewer at once");
        }
        Set<String> names = new HashSet<>();
        long bytes = request.getMovesList().stream()
                .mapToLong(move -> MOVE_BYTES + move.getCursor().length())
                .sum();
        for (AppendRequest append : request.getAppendsList()) {
            if (append.hasProducer() != request.getAppends(0).hasProducer()) {
                throw RequestException.invalid("some appends have a producer and others have none; a retry would append"
                        + " the latter again");
            }
            RequestException.checkName(Appends.logOf(append));
            if (!names.add(Appends.logOf(append))) {
                throw RequestException.invalid(
                        "log '" + Appends.logOf(append) + "' occurs twice; put all its records into one batch");
            }
            bytes += append.getBatch().getRecords().size() + Command.ITEM_OVERHEAD_BYTES + Command.CONDITION_BYTES;
        }
        if (bytes > entryBytes) {
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_RECORD_TOO_LARGE,
                    "the batches have " + bytes + " bytes together; the limit of this cluster is " + entryBytes
                            + " (limits.entry-size): append less at once, or raise the limit on all nodes");
        }
        List<Command.CursorMove> moves = new ArrayList<>();
        for (CursorMove move : request.getMovesList()) {
            moves.add(new Command.CursorMove(
                    lookup.atLeader(move.getLog(), Command.ANY_LOG).id(),
                    cursor(move.getCursor()),
                    move.hasExpectedOffset() ? offset(move.getExpectedOffset()) : Command.ANY_OFFSET,
                    offset(move.getOffset()),
                    epoch(move.getLeaseEpoch())));
        }
        List<AppendItem> items = appends.admit(request.getAppendsList());
        var result = (Result.Appends) wait.forChange(logs.apply(new Command.Transaction(logs.nowMs(), items, moves)));
        AppendAllResponse.Builder response = AppendAllResponse.newBuilder();
        for (int i = 0; i < items.size(); i++) {
            Result.AppendOutcome outcome = result.outcomes().get(i);
            // If a batch was aborted, another one has the reason, which is thrown here.
            if (!(outcome instanceof Result.NotAppended(Result.Rejection why)
                    && why.reason() == Result.Reason.ABORTED)) {
                response.addAppends(LogMessages.response(outcome, items.get(i).logId(), logs));
            }
        }
        request.getAppendsList().forEach(appends::count);
        return response.build();
    }

    /** Moves a cursor on its own. */
    io.walnut.protocol.v1.LogInfo commit(CommitCursorRequest request) throws RequestException, ExecutionException {
        LogInfo log = lookup.atLeader(request.getLog(), request.getLogId());
        boolean conditional = request.hasExpectedOffset() || request.getLeaseEpoch() != Command.NO_EPOCH;
        long offset = request.getRemove() ? Command.NO_CURSOR : offset(request.getOffset());
        if (!conditional && logs.stateVersion() < LogIndex.SETTINGS_VERSION) {
            return LogMessages.protocol(wait.forChange(
                    logs.change(new Command.CommitCursor(log.name(), log.id(), cursor(request.getCursor()), offset))));
        }
        Command.CursorMove move = new Command.CursorMove(
                log.id(),
                cursor(request.getCursor()),
                request.hasExpectedOffset() ? offset(request.getExpectedOffset()) : Command.ANY_OFFSET,
                offset,
                epoch(request.getLeaseEpoch()));
        Result _ = wait.forChange(logs.apply(new Command.Transaction(logs.nowMs(), List.of(), List.of(move))));
        return LogMessages.protocol(logs.find(log.name()).orElse(log));
    }

    LeaseCursorResponse lease(LeaseCursorRequest request) throws RequestException, ExecutionException {
        LogInfo log = lookup.atLeader(request.getLog(), request.getLogId());
        int ownerBytes = request.getOwner().getBytes(StandardCharsets.UTF_8).length;
        if (ownerBytes == 0 || ownerBytes > MOST_OWNER_BYTES || request.getDurationMs() < 0) {
            throw RequestException.invalid("the owner has " + ownerBytes + " bytes, and the lease takes "
                    + Long.toUnsignedString(request.getDurationMs()) + " ms; expected 1 to " + MOST_OWNER_BYTES
                    + " bytes and at most " + Long.MAX_VALUE + " ms");
        }
        Command.Lease lease = new Command.Lease(
                logs.nowMs(),
                log.id(),
                cursor(request.getCursor()),
                request.getOwner(),
                request.getDurationMs(),
                epoch(request.getEpoch()));
        var leased = (Result.Leased) wait.forChange(logs.apply(lease));
        return LeaseCursorResponse.newBuilder()
                .setEpoch(leased.epoch())
                .setExpiresMs(leased.expiresMs())
                .setOffset(leased.offset())
                .build();
    }

    OpenProducerResponse open(OpenProducerRequest request) throws RequestException, ExecutionException {
        logs.requireLeader();
        if (request.getProducerId() == 0) {
            throw RequestException.invalid("producer_id must not be 0");
        }
        if (request.getEpoch() < 0) {
            throw RequestException.invalid("epoch is " + Integer.toUnsignedString(request.getEpoch())
                    + "; expected at most " + Integer.MAX_VALUE);
        }
        Command open = new Command.OpenProducer(
                lookup.atLeader(request.getLog(), request.getLogId()).id(),
                request.getProducerId(),
                request.getEpoch(),
                request.getRemove());
        var opened = (Result.Opened) wait.forChange(logs.apply(open));
        return OpenProducerResponse.newBuilder()
                .setEpoch(opened.epoch())
                .setAppended(opened.appended())
                .build();
    }

    ResolveProducerResponse resolve(ResolveProducerRequest request) throws RequestException, ExecutionException {
        logs.requireLeader();
        ProducerStamp stamp = request.getProducer();
        if (stamp.getProducerId() == 0) {
            throw RequestException.invalid("producer_id is 0; expected the stamp of the batch to resolve");
        }
        if (stamp.getEpoch() == -1) {
            throw RequestException.invalid(
                    "epoch 4294967295 is the last one and cannot be ended; send the batch again instead");
        }
        LogLookup.checkOffset(stamp.getBeganAt());
        Command resolve = new Command.ResolveProducer(
                lookup.atLeader(request.getLog(), Command.ANY_LOG).id(),
                stamp.getProducerId(),
                stamp.getEpoch(),
                stamp.getBeganAt());
        var resolved = (Result.Opened) wait.forChange(logs.apply(resolve));
        return ResolveProducerResponse.newBuilder()
                .setAppended(resolved.appended())
                .build();
    }

    private static String cursor(String name) throws RequestException {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            throw RequestException.invalid(problem.get().replaceFirst("^log", "cursor"));
        }
        return name;
    }

    private static long offset(long offset) throws RequestException {
        LogLookup.checkOffset(offset);
        return offset;
    }

    private static long epoch(long epoch) throws RequestException {
        if (epoch < 0) {
            throw RequestException.invalid(
                    "epoch " + Long.toUnsignedString(epoch) + " exceeds the largest one, " + Long.MAX_VALUE);
        }
        return epoch;
    }
}
