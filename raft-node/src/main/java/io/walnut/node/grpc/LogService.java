package io.walnut.node.grpc;

import io.grpc.Context;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.protocol.v1.AlterLogRequest;
import io.walnut.protocol.v1.AlterLogResponse;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendAllResponse;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.CommitCursorRequest;
import io.walnut.protocol.v1.CommitCursorResponse;
import io.walnut.protocol.v1.CompactLogRequest;
import io.walnut.protocol.v1.CompactLogResponse;
import io.walnut.protocol.v1.CreateLogRequest;
import io.walnut.protocol.v1.CreateLogResponse;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.DeleteLogResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.FenceLogRequest;
import io.walnut.protocol.v1.FenceLogResponse;
import io.walnut.protocol.v1.FindOffsetRequest;
import io.walnut.protocol.v1.FindOffsetResponse;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LeaseCursorResponse;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.ListLogsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.OpenProducerRequest;
import io.walnut.protocol.v1.OpenProducerResponse;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.ResolveProducerRequest;
import io.walnut.protocol.v1.ResolveProducerResponse;
import io.walnut.protocol.v1.SealLogRequest;
import io.walnut.protocol.v1.SealLogResponse;
import io.walnut.protocol.v1.TailRequest;
import io.walnut.protocol.v1.TrimLogRequest;
import io.walnut.protocol.v1.TrimLogResponse;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** The gRPC service for named logs. Its handlers run in virtual threads and may block. */
final class LogService extends LogServiceGrpc.LogServiceImplBase implements AutoCloseable {
    private static final int MAX_LISTED = 1_000;

    private final NodeLogs logs;
    private final Appends appends;
    private final Transactions transactions;
    private final GrpcErrors errors;
    private final NodeMetrics metrics;
    private final TailWaiters tails;
    private final BoundedWait wait;
    private final LogLookup lookup;
    private final Quotas quotas;
    private final boolean hasSockets;

    LogService(
            NodeLogs logs,
            NodeConfig config,
            GrpcErrors errors,
            Quotas quotas,
            NodeMetrics metrics,
            boolean hasSockets) {
        this.hasSockets = hasSockets;
        this.quotas = quotas;
        this.logs = logs;
        this.wait = new BoundedWait(config.append().timeout());
        this.lookup = new LogLookup(logs, wait);
        this.appends = new Appends(logs, lookup, quotas, config, metrics);
        this.transactions = new Transactions(logs, appends, lookup, wait, config.limits());
        this.errors = errors;
        this.metrics = metrics;
        this.tails = new TailWaiters(logs);
    }

    @Override
    public void append(AppendRequest request, StreamObserver<AppendResponse> client) {
        answerLater(appends.append(request, Context.current().getDeadline(), () -> {}), client);
    }

    @Override
    public StreamObserver<AppendRequest> appendStream(StreamObserver<AppendStreamResponse> client) {
        return new AppendStream(
                appends,
                errors,
                (ServerCallStreamObserver<AppendStreamResponse>) client,
                Context.current().getDeadline());
    }

    @Override
    public void createLog(CreateLogRequest request, StreamObserver<CreateLogResponse> client) {
        answer(client, () -> {
            String name = nameOf(request);
            RequestException.checkName(name);
            var settings = SettingsMessages.changes(request.getSettings());
            logs.requireLeader();
            NodeLogs.Created created = wait.forChange(logs.create(name, settings, request.getIfAbsent()));
            return CreateLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(created.log()))
                    .setCreated(created.created())
                    .build();
        });
    }

    static String nameOf(CreateLogRequest request) {
        return request.getName().isEmpty() ? request.getGuardedName() : request.getName();
    }

    @Override
    public void describeLog(DescribeLogRequest request, StreamObserver<DescribeLogResponse> client) {
        answer(client, () -> {
            LogInfo log = lookup.find(request.getName(), Command.ANY_LOG, request.getConsistency());
            if (!request.getWithDetails()) {
                return DescribeLogResponse.newBuilder()
                        .setLog(LogMessages.protocol(log))
                        .build();
            }
            LogDetails details = details(log.name());
            return DescribeLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(details.info()))
                    .setDetails(SettingsMessages.protocol(details, logs))
                    .build();
        });
    }

    private LogDetails details(String log) throws RequestException {
        return fromIndex(log, () -> logs.details(log));
    }

    private LogDetails detailsAfterChange(String log) throws RequestException {
        try {
            return details(log);
        } catch (RequestException e) {
            throw e.detail().getCode() == ErrorCode.ERROR_CODE_NODE_FAILED
                    ? new RequestException(
                            e.detail().toBuilder().setMayHaveBeenApplied(true).build())
                    : e;
        }
    }

    /** Runs a query that may read index files. If this node cannot read them, another one can. */
    private static <T> T fromIndex(String log, Supplier<Optional<T>> query) throws RequestException {
        try {
            return query.get().orElseThrow(() -> RequestException.notFound(log));
        } catch (UncheckedIOException e) {
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_NODE_FAILED,
                    "this node cannot read its index of log '" + log + "': "
                            + Objects.requireNonNull(e.getCause()).getMessage());
        }
    }

    @Override
    public void listLogs(ListLogsRequest request, StreamObserver<ListLogsResponse> client) {
        answer(client, () -> {
            lookup.barrier(request.getConsistency());
            int limit = request.getLimit() <= 0 ? MAX_LISTED : Math.min(MAX_LISTED, request.getLimit());
            List<LogInfo> found = lookup.list(request.getPrefix(), request.getAfter(), limit + 1);
            return ListLogsResponse.newBuilder()
                    .addAllLogs(found.stream()
                            .limit(limit)
                            .map(LogMessages::protocol)
                            .toList())
                    .setMore(found.size() > limit)
                    .build();
        });
    }

    /** Changes a log on the leader, and waits for that. */
    private io.walnut.protocol.v1.LogInfo change(String log, Command command)
            throws RequestException, ExecutionException {
        RequestException.checkName(log);
        logs.requireLeader();
        return LogMessages.protocol(wait.forChange(logs.change(command)));
    }

    @Override
    public void sealLog(SealLogRequest request, StreamObserver<SealLogResponse> client) {
        answer(
                client,
                () -> SealLogResponse.newBuilder()
                        .setLog(change(request.getName(), new Command.Seal(request.getName(), request.getLogId())))
                        .build());
    }

    @Override
    public void trimLog(TrimLogRequest request, StreamObserver<TrimLogResponse> client) {
        answer(client, () -> {
            LogLookup.checkOffset(request.getBeforeOffset());
            return TrimLogResponse.newBuilder()
                    .setLog(change(
                            request.getName(),
                            new Command.Trim(request.getName(), request.getLogId(), request.getBeforeOffset())))
                    .build();
        });
    }

    @Override
    public void deleteLog(DeleteLogRequest request, StreamObserver<DeleteLogResponse> client) {
        answer(client, () -> {
            var _ = change(request.getName(), new Command.Delete(request.getName(), request.getLogId()));
            return DeleteLogResponse.getDefaultInstance();
        });
    }

    @Override
    public void alterLog(AlterLogRequest request, StreamObserver<AlterLogResponse> client) {
        answer(client, () -> {
            String name = request.getName();
            Command alter = new Command.Configure(
                    0, name, request.getLogId(), false, SettingsMessages.changes(request.getSettings()));
            return AlterLogResponse.newBuilder()
                    .setLog(change(name, alter))
                    .setDetails(SettingsMessages.protocol(detailsAfterChange(name), logs))
                    .build();
        });
    }

    @Override
    public void compactLog(CompactLogRequest request, StreamObserver<CompactLogResponse> client) {
        answer(client, () -> {
            logs.requireLeader();
            LogInfo log =
                    lookup.find(request.getName(), request.getLogId(), ReadConsistency.READ_CONSISTENCY_LINEARIZABLE);
            if (!logs.policy(log.id()).compactByKey()) {
                throw RequestException.invalid("log '" + log.name()
                        + "' keeps all records of a key; to compact it, turn that on first: walnut log alter "
                        + log.name() + " --compact-by-key");
            }
            wait.forCompaction(logs.compact(log.id()));
            LogDetails details = detailsAfterChange(log.name());
            return CompactLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(details.info()))
                    .setDetails(SettingsMessages.protocol(details, logs))
                    .build();
        });
    }

    @Override
    public void fenceLog(FenceLogRequest request, StreamObserver<FenceLogResponse> client) {
        answer(client, () -> {
            long epoch = request.getWriterEpoch();
            if (epoch < 1) {
                throw RequestException.invalid(
                        "the writer epoch is " + Long.toUnsignedString(epoch) + "; expected 1 to " + Long.MAX_VALUE);
            }
            return FenceLogResponse.newBuilder()
                    .setLog(change(request.getName(), new Command.Fence(request.getName(), request.getLogId(), epoch)))
                    .build();
        });
    }

    @Override
    public void commitCursor(CommitCursorRequest request, StreamObserver<CommitCursorResponse> client) {
        answer(
                client,
                () -> CommitCursorResponse.newBuilder()
                        .setLog(transactions.commit(request))
                        .build());
    }

    @Override
    public void leaseCursor(LeaseCursorRequest request, StreamObserver<LeaseCursorResponse> client) {
        answer(client, () -> transactions.lease(request));
    }

    @Override
    public void openProducer(OpenProducerRequest request, StreamObserver<OpenProducerResponse> client) {
        answer(client, () -> transactions.open(request));
    }

    @Override
    public void resolveProducer(ResolveProducerRequest request, StreamObserver<ResolveProducerResponse> client) {
        answer(client, () -> transactions.resolve(request));
    }

    @Override
    public void appendAll(AppendAllRequest request, StreamObserver<AppendAllResponse> client) {
        answerUncounted(client, () -> transactions.appendAll(request)); // counted with its batches
    }

    @Override
    public void findOffset(FindOffsetRequest request, StreamObserver<FindOffsetResponse> client) {
        answer(client, () -> {
            LogInfo log = lookup.find(request.getLog(), Command.ANY_LOG, request.getConsistency());
            return FindOffsetResponse.newBuilder()
                    .setOffset(fromIndex(log.name(), () -> logs.offsetAt(log.id(), request.getTimestampMs())))
                    .build();
        });
    }

    @Override
    public void read(ReadRequest request, StreamObserver<ReadResponse> client) {
        session(client, session -> {
            lookup.require(request.getFreshness());
            LogInfo log = lookup.findUpTo(
                    request.getLog(), request.getLogId(), request.getFromOffset(), request.getConsistency());
            session.read(log, request);
        });
    }

    @Override
    public void tail(TailRequest request, StreamObserver<ReadResponse> client) {
        session(client, session -> {
            lookup.require(request.getFreshness());
            LogInfo log = lookup.findUpTo(
                    request.getLog(), request.getLogId(), request.getFromOffset(), request.getConsistency());
            metrics.tails.increment();
            try {
                session.tail(log, request, tails);
            } finally {
                metrics.tails.decrement();
            }
        });
    }

    private interface Session {
        void run(ReadSession session) throws RequestException, ExecutionException;
    }

    private void session(StreamObserver<ReadResponse> observer, Session work) {
        ServerCallStreamObserver<ReadResponse> client = (ServerCallStreamObserver<ReadResponse>) observer;
        // In a separate thread, because gRPC runs the handlers below only after this method has returned.
        Context context = Context.current();
        Thread thread = Thread.ofVirtual().name("read").unstarted(context.wrap(() -> {
            try (ReadSession session = new ReadSession(logs, client, quotas, metrics, hasSockets)) {
                quotas.admit(List.of());
                work.run(session);
            } catch (Exception | Error e) { // nobody else would end the call
                if (!client.isCancelled()) {
                    client.onError(errors.status(e));
                }
            }
        }));
        client.setOnReadyHandler(() -> LockSupport.unpark(thread));
        client.setOnCancelHandler(() -> LockSupport.unpark(thread));
        thread.start();
    }

    private interface Work<T> {
        T run() throws RequestException, ExecutionException;
    }

    private <T> void answer(StreamObserver<T> client, Work<T> work) {
        answerUncounted(client, () -> {
            quotas.admit(List.of());
            return work.run();
        });
    }

    private <T> void answerUncounted(StreamObserver<T> client, Work<T> work) {
        T response;
        try {
            response = work.run();
        } catch (RequestException | ExecutionException | RuntimeException e) {
            client.onError(errors.status(e));
            return;
        }
        client.onNext(response);
        client.onCompleted();
    }

    private <T> void answerLater(CompletableFuture<T> future, StreamObserver<T> client) {
        CompletableFuture<?> _ = future.whenComplete((response, failure) -> {
            if (((ServerCallStreamObserver<T>) client).isCancelled()) {
                return;
            }
            if (failure != null) {
                client.onError(errors.status(failure));
            } else {
                client.onNext(response);
                client.onCompleted();
            }
        });
    }

    /** Ends all tails. */
    @Override
    public void close() {
        tails.close();
    }
}
