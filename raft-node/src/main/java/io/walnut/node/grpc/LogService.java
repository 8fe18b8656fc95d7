package io.walnut.node.grpc;

import io.grpc.BindableService;
import io.grpc.MethodDescriptor;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.change.AlterOperations;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.CreatedLog;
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
import io.walnut.protocol.v1.CreatePartitionsRequest;
import io.walnut.protocol.v1.CreatePartitionsResponse;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.DeleteLogResponse;
import io.walnut.protocol.v1.DeletePartitionsRequest;
import io.walnut.protocol.v1.DeletePartitionsResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.FenceLogRequest;
import io.walnut.protocol.v1.FenceLogResponse;
import io.walnut.protocol.v1.FindOffsetRequest;
import io.walnut.protocol.v1.FindOffsetResponse;
import io.walnut.protocol.v1.GetRequest;
import io.walnut.protocol.v1.GetResponse;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LeaseCursorResponse;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.ListLogsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.OpenProducerRequest;
import io.walnut.protocol.v1.OpenProducerResponse;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.ResolveProducerRequest;
import io.walnut.protocol.v1.ResolveProducerResponse;
import io.walnut.protocol.v1.SealLogRequest;
import io.walnut.protocol.v1.SealLogResponse;
import io.walnut.protocol.v1.TrimLogRequest;
import io.walnut.protocol.v1.TrimLogResponse;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Translates the gRPC calls on logs into operations of the service layer. All handlers but AppendStream run in virtual threads. */
final class LogService implements LogServiceGrpc.AsyncService, BindableService {
    private final NodeService service;
    private final LogOperations logs;
    private final GrpcErrors errors;
    private final boolean hasSockets;

    LogService(NodeService service, GrpcErrors errors, boolean hasSockets) {
        this.service = service;
        this.logs = service.logs();
        this.errors = errors;
        this.hasSockets = hasSockets;
    }

    @Override
    public void append(AppendRequest request, StreamObserver<AppendResponse> client) {
        var appended = service.appends().append(CallContexts.current(), AppendMessages.batch(request));
        CompletableFuture<?> _ = appended.whenComplete((receipt, failure) -> {
            if (((ServerCallStreamObserver<AppendResponse>) client).isCancelled()) {
                return;
            }
            if (failure != null) {
                client.onError(errors.status(failure));
            } else {
                client.onNext(AppendMessages.response(receipt));
                client.onCompleted();
            }
        });
    }

    @Override
    public StreamObserver<AppendRequest> appendStream(StreamObserver<AppendStreamResponse> client) {
        return new AppendStream(
                service.appends(), CallContexts.current(), errors, (ServerCallStreamObserver<AppendStreamResponse>)
                        client);
    }

    @Override
    public void appendAll(AppendAllRequest request, StreamObserver<AppendAllResponse> client) {
        errors.answer(client, () -> {
            List<NewBatch> batches =
                    request.getAppendsList().stream().map(AppendMessages::batch).toList();
            List<CursorUpdate> updates =
                    request.getMovesList().stream().map(AppendMessages::update).toList();
            AppendAllResponse.Builder response = AppendAllResponse.newBuilder();
            if (batches.isEmpty()
                    && service.cursors().commitInTopic(CallContexts.current(), request.getTopic(), updates)) {
                return response.build();
            }
            for (AppendReceipt receipt : service.appends().appendAll(CallContexts.current(), batches, updates)) {
                response.addAppends(AppendMessages.response(receipt));
            }
            return response.build();
        });
    }

    @Override
    public ServerServiceDefinition bindService() {
        Map<String, ServerMethodDefinition<?, ?>> methods = new LinkedHashMap<>();
        Stream.concat(
                        LogServiceGrpc.bindService(this).getMethods().stream(),
                        Stream.of(
                                withPages(
                                        LogServiceGrpc.getReadMethod(),
                                        (request, client) ->
                                                new ReadStream(client, errors).read(service.reads(), request)),
                                withPages(
                                        LogServiceGrpc.getTailMethod(),
                                        (request, client) ->
                                                new ReadStream(client, errors).tail(service.reads(), request))))
                .forEach(method -> methods.put(method.getMethodDescriptor().getFullMethodName(), method));
        return AuthorizedCall.define(LogServiceGrpc.getServiceDescriptor(), methods.values());
    }

    /** Replaces a generated method with one that sends {@link PageMessage}s. */
    private <Q> ServerMethodDefinition<Q, PageMessage> withPages(
            MethodDescriptor<Q, ReadResponse> method, ServerCalls.ServerStreamingMethod<Q, PageMessage> handler) {
        return ServerMethodDefinition.create(
                method.toBuilder(method.getRequestMarshaller(), new PageMessage.Marshaller(hasSockets))
                        .build(),
                ServerCalls.asyncServerStreamingCall(handler));
    }

    @Override
    public void get(GetRequest request, StreamObserver<GetResponse> client) {
        errors.answer(client, () -> {
            GetOperations.Versioned newest = service.gets()
                    .get(
                            CallContexts.current(),
                            new TopicName(request.getLog(), request.getPartitionsFirst(), Command.ANY_LOG),
                            request.getKey().asReadOnlyByteBuffer(),
                            ReadStream.consistency(request.getConsistency()),
                            ReadStream.freshness(request.getFreshness()));
            GetResponse.Builder answer = GetResponse.newBuilder().setKeyVersion(newest.version());
            newest.found()
                    .ifPresent(found -> answer.setRecord(PageMessage.copyOf(found.record()))
                            .setPartitionLog(found.log().equals(request.getLog()) ? "" : found.log()));
            return answer.build();
        });
    }

    @Override
    public void findOffset(FindOffsetRequest request, StreamObserver<FindOffsetResponse> client) {
        errors.answer(client, () -> {
            Consistency consistency = ReadStream.consistency(request.getConsistency());
            long offset = service.reads()
                    .findOffset(CallContexts.current(), request.getLog(), request.getTimestampMs(), consistency);
            return FindOffsetResponse.newBuilder().setOffset(offset).build();
        });
    }

    @Override
    public void createLog(CreateLogRequest request, StreamObserver<CreateLogResponse> client) {
        errors.answer(client, () -> {
            CreatedLog created = logs.create(
                    CallContexts.current(request),
                    request.getName().isEmpty() ? request.getGuardedName() : request.getName(),
                    LogMessages.settings(request.getSettings()),
                    request.getIfAbsent(),
                    request.getRequestId());
            return CreateLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(created.log()))
                    .setCreated(created.created())
                    .build();
        });
    }

    @Override
    public void describeLog(DescribeLogRequest request, StreamObserver<DescribeLogResponse> client) {
        errors.answer(client, () -> {
            Consistency consistency = ReadStream.consistency(request.getConsistency());
            if (request.getCountPartitions() && !request.getWithDetails()) {
                var found = service.topics().resolve(CallContexts.current(), request.getName(), consistency);
                if (request.getWaitMs() != 0 && found.partitions() == request.getKnownPartitions()) {
                    service.reads()
                            .awaitGrowth(
                                    CallContexts.current(),
                                    request.getName(),
                                    found.partitions(),
                                    Duration.ofMillis(Integer.toUnsignedLong(request.getWaitMs())));
                    found = service.topics().resolve(CallContexts.current(), request.getName(), Consistency.LOCAL);
                }
                var response = DescribeLogResponse.newBuilder()
                        .setPartitions(found.partitions())
                        .setCompactedPartitions(found.compacted());
                found.log().ifPresent(log -> response.setLog(LogMessages.protocol(log)));
                return response.build();
            }
            if (!request.getWithDetails()) {
                LogInfo log = logs.find(CallContexts.current(), request.getName(), consistency);
                return DescribeLogResponse.newBuilder()
                        .setLog(LogMessages.protocol(log))
                        .build();
            }
            LogDescription log = logs.describe(CallContexts.current(), request.getName(), consistency);
            var details = LogMessages.details(log, service.environment().millis()).toBuilder();
            if (request.getWithLagTimes()) {
                for (int i = 0; i < log.cursors().size(); i++) {
                    long lagMs = service.lag()
                            .lagMs(log.details().info(), log.cursors().get(i).state());
                    details.getCursorsBuilder(i).setLagMs(lagMs);
                }
            }
            return DescribeLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(log.details().info()))
                    .setDetails(details)
                    .build();
        });
    }

    @Override
    public void listLogs(ListLogsRequest request, StreamObserver<ListLogsResponse> client) {
        errors.answer(client, () -> {
            LogOperations.Listing page = logs.list(
                    CallContexts.current(),
                    request.getPrefix(),
                    request.getAfter(),
                    request.getLimit(),
                    ReadStream.consistency(request.getConsistency()));
            return ListLogsResponse.newBuilder()
                    .addAllLogs(page.logs().stream().map(LogMessages::protocol).toList())
                    .setMore(page.nextAfter().isPresent())
                    .setStateVersion(logs.stateVersion())
                    .build();
        });
    }

    @Override
    public void alterLog(AlterLogRequest request, StreamObserver<AlterLogResponse> client) {
        errors.answer(client, () -> {
            AlterOperations.Altered altered = service.alters()
                    .alter(
                            CallContexts.current(request),
                            request.getName(),
                            request.getLogId(),
                            LogMessages.settings(request.getSettings()));
            return AlterLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(altered.log()))
                    .setDetails(LogMessages.details(
                            altered.description(), service.environment().millis()))
                    .build();
        });
    }

    @Override
    public void sealLog(SealLogRequest request, StreamObserver<SealLogResponse> client) {
        errors.answer(client, () -> {
            LogInfo log = service.fences().seal(CallContexts.current(request), request.getName(), request.getLogId());
            return SealLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(log))
                    .build();
        });
    }

    @Override
    public void trimLog(TrimLogRequest request, StreamObserver<TrimLogResponse> client) {
        errors.answer(client, () -> {
            LogInfo log = service.trims()
                    .trim(
                            CallContexts.current(request),
                            request.getName(),
                            request.getLogId(),
                            request.getBeforeOffset());
            return TrimLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(log))
                    .build();
        });
    }

    @Override
    public void fenceLog(FenceLogRequest request, StreamObserver<FenceLogResponse> client) {
        errors.answer(client, () -> {
            LogInfo log = service.fences()
                    .fence(
                            CallContexts.current(request),
                            request.getName(),
                            request.getLogId(),
                            request.getWriterEpoch());
            return FenceLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(log))
                    .build();
        });
    }

    @Override
    public void deleteLog(DeleteLogRequest request, StreamObserver<DeleteLogResponse> client) {
        errors.answer(client, () -> {
            service.deletes()
                    .delete(CallContexts.current(request), request.getName(), request.getLogId(), request.getForce());
            return DeleteLogResponse.getDefaultInstance();
        });
    }

    @Override
    public void createPartitions(CreatePartitionsRequest request, StreamObserver<CreatePartitionsResponse> client) {
        errors.answer(client, () -> {
            service.topics()
                    .create(
                            CallContexts.current(request),
                            request.getName(),
                            request.getPartitions(),
                            LogMessages.settings(request.getSettings()),
                            request.getRequestId());
            return CreatePartitionsResponse.getDefaultInstance();
        });
    }

    @Override
    public void deletePartitions(DeletePartitionsRequest request, StreamObserver<DeletePartitionsResponse> client) {
        errors.answer(client, () -> {
            service.deletes()
                    .deletePartitions(CallContexts.current(request), request.getName(), request.getFirstLogId());
            return DeletePartitionsResponse.getDefaultInstance();
        });
    }

    @Override
    public void compactLog(CompactLogRequest request, StreamObserver<CompactLogResponse> client) {
        errors.answer(client, () -> {
            LogDescription log = logs.compact(CallContexts.current(request), request.getName(), request.getLogId());
            return CompactLogResponse.newBuilder()
                    .setLog(LogMessages.protocol(log.details().info()))
                    .setDetails(LogMessages.details(log, service.environment().millis()))
                    .build();
        });
    }

    @Override
    public void commitCursor(CommitCursorRequest request, StreamObserver<CommitCursorResponse> client) {
        errors.answer(client, () -> {
            CallContext call = CallContexts.current(request);
            CursorUpdate update = new CursorUpdate(
                    request.getLog(),
                    request.getCursor(),
                    request.getOffset(),
                    AppendMessages.optional(request.hasExpectedOffset(), request.getExpectedOffset()),
                    request.getLeaseEpoch());
            LogInfo log = request.getRemove()
                    ? service.cursors().remove(call, request.getLogId(), update)
                    : service.cursors().commit(call, request.getLogId(), update);
            return CommitCursorResponse.newBuilder()
                    .setLog(LogMessages.protocol(log))
                    .build();
        });
    }

    @Override
    public void leaseCursor(LeaseCursorRequest request, StreamObserver<LeaseCursorResponse> client) {
        errors.answer(client, () -> {
            Result.Leased leased = service.cursors()
                    .lease(
                            CallContexts.current(),
                            request.getLog(),
                            request.getLogId(),
                            request.getCursor(),
                            request.getOwner(),
                            request.getDurationMs(),
                            request.getEpoch(),
                            request.getWholeTopic());
            return LeaseCursorResponse.newBuilder()
                    .setEpoch(leased.epoch())
                    .setExpiresMs(leased.expiresMs())
                    .setOffset(leased.offset())
                    .addAllRedeliveries(service.redeliveries()
                            .waitingFor(CallContexts.current(), request.getLog(), request.getCursor(), leased.epoch()))
                    .build();
        });
    }

    @Override
    public void openProducer(OpenProducerRequest request, StreamObserver<OpenProducerResponse> client) {
        errors.answer(client, () -> {
            Result.Opened opened = service.producers()
                    .open(
                            CallContexts.current(request),
                            request.getLog(),
                            request.getLogId(),
                            request.getProducerId(),
                            request.getEpoch(),
                            request.getRemove());
            return OpenProducerResponse.newBuilder()
                    .setEpoch(opened.epoch())
                    .setAppended(opened.appended())
                    .build();
        });
    }

    @Override
    public void resolveProducer(ResolveProducerRequest request, StreamObserver<ResolveProducerResponse> client) {
        errors.answer(client, () -> {
            long appended = service.producers()
                    .resolve(CallContexts.current(), request.getLog(), AppendMessages.stamp(request.getProducer()));
            return ResolveProducerResponse.newBuilder().setAppended(appended).build();
        });
    }
}
