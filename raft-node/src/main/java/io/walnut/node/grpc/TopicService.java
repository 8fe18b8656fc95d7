package io.walnut.node.grpc;

import io.grpc.BindableService;
import io.grpc.Context;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.StreamObserver;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.TopicRoute;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.key.HistoryPage;
import io.walnut.node.service.key.HistoryQuery;
import io.walnut.node.service.log.DeletedLogOperations;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.topic.TopicDescription;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.node.service.topic.TopicSummary;
import io.walnut.protocol.v1.AlterTopicRequest;
import io.walnut.protocol.v1.AlterTopicResponse;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.DeclareTopicRequest;
import io.walnut.protocol.v1.DeclareTopicResponse;
import io.walnut.protocol.v1.DeleteTopicRequest;
import io.walnut.protocol.v1.DeleteTopicResponse;
import io.walnut.protocol.v1.DescribeTopicRequest;
import io.walnut.protocol.v1.DescribeTopicResponse;
import io.walnut.protocol.v1.FenceTopicRequest;
import io.walnut.protocol.v1.FenceTopicResponse;
import io.walnut.protocol.v1.FindBoundariesRequest;
import io.walnut.protocol.v1.FindBoundariesResponse;
import io.walnut.protocol.v1.FindOffsetsRequest;
import io.walnut.protocol.v1.FindOffsetsResponse;
import io.walnut.protocol.v1.GrowTopicRequest;
import io.walnut.protocol.v1.GrowTopicResponse;
import io.walnut.protocol.v1.ListDeletedRequest;
import io.walnut.protocol.v1.ListDeletedResponse;
import io.walnut.protocol.v1.ListNumberedRequest;
import io.walnut.protocol.v1.ListNumberedResponse;
import io.walnut.protocol.v1.ListTopicsRequest;
import io.walnut.protocol.v1.ListTopicsResponse;
import io.walnut.protocol.v1.PurgeRequest;
import io.walnut.protocol.v1.PurgeResponse;
import io.walnut.protocol.v1.ReadHistoryRequest;
import io.walnut.protocol.v1.ReadHistoryResponse;
import io.walnut.protocol.v1.RouteRecordsRequest;
import io.walnut.protocol.v1.RouteRecordsResponse;
import io.walnut.protocol.v1.TopicReference;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.protocol.v1.TopicTotals;
import io.walnut.protocol.v1.TrimTopicRequest;
import io.walnut.protocol.v1.TrimTopicResponse;
import io.walnut.protocol.v1.UndeleteRequest;
import io.walnut.protocol.v1.UndeleteResponse;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Translates the gRPC calls on topics into operations of the service layer. All handlers run in virtual threads. */
final class TopicService implements TopicServiceGrpc.AsyncService, BindableService {
    private final NodeService service;
    private final TopicOperations topics;
    private final GrpcErrors errors;

    TopicService(NodeService service, GrpcErrors errors) {
        this.service = service;
        this.topics = service.topics();
        this.errors = errors;
    }

    @Override
    public ServerServiceDefinition bindService() {
        return TopicServiceGrpc.bindService(this);
    }

    @Override
    public void describeTopic(DescribeTopicRequest request, StreamObserver<DescribeTopicResponse> client) {
        errors.answer(client, () -> {
            TopicDescription topic = topics.describe(
                    CallContexts.current(), name(request.getTopic()), ReadStream.consistency(request.getConsistency()));
            return DescribeTopicResponse.newBuilder()
                    .setTotals(totals(topic.summary()))
                    .addAllLogs(topic.logs().stream().map(LogMessages::protocol).toList())
                    .setBytes(topic.bytes())
                    .setSettings(LogMessages.protocol(topic.settings().values()))
                    .addAllDifferingSettings(topic.settings().differing().stream()
                            .map(Setting::key)
                            .toList())
                    .setWebHook(LogMessages.protocol(topic.webHook()))
                    .putAllLag(topic.lagByGroup())
                    .setDeclared(topic.declared())
                    .setWriterEpoch(topic.writerEpoch())
                    .build();
        });
    }

    @Override
    public void listTopics(ListTopicsRequest request, StreamObserver<ListTopicsResponse> client) {
        errors.answer(client, () -> {
            TopicOperations.Page page = topics.list(
                    CallContexts.current(),
                    request.getPrefix(),
                    "",
                    request.getAfter(),
                    0,
                    ReadStream.consistency(request.getConsistency()));
            return ListTopicsResponse.newBuilder()
                    .addAllTopics(
                            page.topics().stream().map(TopicService::totals).toList())
                    .setNextAfter(page.nextAfter().orElse(""))
                    .build();
        });
    }

    @Override
    public void alterTopic(AlterTopicRequest request, StreamObserver<AlterTopicResponse> client) {
        errors.answer(client, () -> {
            service.alters()
                    .alter(
                            CallContexts.current(request),
                            name(request.hasGuardedTopic() ? request.getGuardedTopic() : request.getTopic()),
                            LogMessages.settings(request.getSettings()),
                            LogMessages.webHook(request.getWebHook()));
            return AlterTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void growTopic(GrowTopicRequest request, StreamObserver<GrowTopicResponse> client) {
        errors.answer(client, () -> {
            topics.grow(CallContexts.current(request), name(request.getTopic()), request.getPartitions());
            return GrowTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void fenceTopic(FenceTopicRequest request, StreamObserver<FenceTopicResponse> client) {
        errors.answer(client, () -> {
            service.fences().fence(CallContexts.current(request), name(request.getTopic()), request.getWriterEpoch());
            return FenceTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void declareTopic(DeclareTopicRequest request, StreamObserver<DeclareTopicResponse> client) {
        errors.answer(client, () -> {
            service.alters().declare(CallContexts.current(request), request.getName(), request.getIsTopic());
            return DeclareTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void listNumbered(ListNumberedRequest request, StreamObserver<ListNumberedResponse> client) {
        errors.answer(client, () -> {
            TopicOperations.Numbered page = topics.numbered(CallContexts.current(), request.getAfter());
            var response = ListNumberedResponse.newBuilder()
                    .setNextAfter(page.nextAfter().orElse(""));
            page.topics()
                    .forEach(topic -> response.addNamesBuilder()
                            .setName(topic.name())
                            .setPartitions(topic.partitions())
                            .setIsTopic(topic.state().declared())
                            .addAllQueues(new TreeSet<>(topic.state().queues().keySet())));
            return response.build();
        });
    }

    @Override
    public void trimTopic(TrimTopicRequest request, StreamObserver<TrimTopicResponse> client) {
        errors.answer(client, () -> {
            service.trims()
                    .trim(
                            CallContexts.current(request),
                            name(request.getTopic()),
                            LogMessages.offsetSpec(request.getBefore()));
            return TrimTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void deleteTopic(DeleteTopicRequest request, StreamObserver<DeleteTopicResponse> client) {
        errors.answer(client, () -> {
            service.deletes().delete(CallContexts.current(request), name(request.getTopic()));
            return DeleteTopicResponse.getDefaultInstance();
        });
    }

    @Override
    public void listDeleted(ListDeletedRequest request, StreamObserver<ListDeletedResponse> client) {
        errors.answer(client, () -> {
            List<DeletedLogOperations.Kept> page = service.deletedLogs()
                    .list(
                            CallContexts.current(),
                            request.getPrefix(),
                            request.getAfterId(),
                            LogOperations.MAX_LISTED,
                            Consistency.LINEARIZABLE);
            var response = ListDeletedResponse.newBuilder()
                    .setNextAfterId(
                            page.size() < LogOperations.MAX_LISTED
                                    ? 0
                                    : page.getLast().log().id());
            page.forEach(kept -> response.addLogsBuilder()
                    .setLogId(kept.log().id())
                    .setName(kept.log().name())
                    .setPartitions(kept.log().partitions())
                    .setDeletedMs(kept.log().deletedMs())
                    .setKeptUntilMs(kept.untilMs())
                    .setRecordCount(kept.log().records())
                    .setBytes(kept.log().localBytes()));
            return response.build();
        });
    }

    @Override
    public void undelete(UndeleteRequest request, StreamObserver<UndeleteResponse> client) {
        errors.answer(client, () -> {
            Set<Setting> removed = service.deletedLogs()
                    .undelete(
                            CallContexts.current(request),
                            request.getName(),
                            request.getLogId(),
                            request.getNewName(),
                            request.getKeepExpired(),
                            request.getForce());
            return UndeleteResponse.newBuilder()
                    .setRemovedMaxAge(removed.contains(Setting.MAX_AGE_MS))
                    .setRemovedIdleSeal(removed.contains(Setting.IDLE_SEAL_MS))
                    .build();
        });
    }

    @Override
    public void purge(PurgeRequest request, StreamObserver<PurgeResponse> client) {
        errors.answer(client, () -> {
            service.deletedLogs().purge(CallContexts.current(request), request.getName(), request.getLogId());
            return PurgeResponse.getDefaultInstance();
        });
    }

    @Override
    public void findOffsets(FindOffsetsRequest request, StreamObserver<FindOffsetsResponse> client) {
        errors.answer(client, () -> {
            CallContext call = CallContexts.current();
            Consistency consistency = ReadStream.consistency(request.getConsistency());
            LogSeries series = topics.find(call, ServiceOperation.READ, name(request.getTopic()), consistency);
            var response = FindOffsetsResponse.newBuilder().setPartitions(series.count());
            topics.offsets(call, ServiceOperation.READ, series, LogMessages.offsetSpec(request.getAt()), consistency)
                    .forEach(found -> response.addOffsets(found.offset()));
            return response.build();
        });
    }

    @Override
    public void findBoundaries(FindBoundariesRequest request, StreamObserver<FindBoundariesResponse> client) {
        errors.answer(client, () -> {
            TopicOperations.FoundBoundaries all = topics.boundaries(
                    CallContexts.current(),
                    request.getLog(),
                    request.getCursor(),
                    ReadStream.consistency(request.getConsistency()));
            var response = FindBoundariesResponse.newBuilder()
                    .setPartitionCount(all.size())
                    .setLastBoundary(all.last())
                    .setPartial(all.partial());
            for (TopicOperations.BoundariesAfter found : all.partitions()) {
                var partition =
                        response.addPartitionsBuilder().setLog(found.log()).setOffset(found.offset());
                found.ends().forEach(end -> partition.addNumbers(end.number()).addEndOffsets(end.endOffset()));
            }
            return response.build();
        });
    }

    @Override
    public void readHistory(ReadHistoryRequest request, StreamObserver<ReadHistoryResponse> client) {
        errors.answer(client, () -> {
            var query = new HistoryQuery(
                    name(request.getTopic()),
                    request.getKey().asReadOnlyByteBuffer(),
                    start(request),
                    request.getNewestFirst(),
                    request.getMaxRecords() == 0 ? HistoryQuery.DEFAULT_RECORDS : request.getMaxRecords(),
                    Duration.ofMillis(Integer.toUnsignedLong(request.getWaitMs())),
                    ReadStream.consistency(request.getConsistency()));
            HistoryPage page = service.histories().read(CallContexts.current(), query, Context.current()::isCancelled);
            var response = ReadHistoryResponse.newBuilder()
                    .setPosition(page.position().toString())
                    .setAtEnd(page.atEnd())
                    .setKeyVersion(page.version())
                    .setSealed(page.sealed());
            page.records()
                    .forEach(found -> response.addRecordsBuilder()
                            .setLog(found.log())
                            .setRecord(PageMessage.copyOf(found.record())));
            return response.build();
        });
    }

    private static HistoryQuery.Start start(ReadHistoryRequest request) throws ServiceException {
        return switch (request.getStartCase()) {
            case POSITION ->
                new HistoryQuery.Start.Resume(TopicPosition.parse(request.getPosition())
                        .orElseThrow(() -> ServiceException.invalid("the position is "
                                + Printable.quoted(request.getPosition()) + "; expected that of an earlier response")));
            case LAST -> new HistoryQuery.Start.Last(request.getLast());
            case AFTER ->
                new HistoryQuery.Start.After(
                        request.getAfter().getLog(), request.getAfter().getOffset());
            case START_NOT_SET -> new HistoryQuery.Start.Edge();
        };
    }

    @Override
    public void routeRecords(RouteRecordsRequest request, StreamObserver<RouteRecordsResponse> client) {
        errors.answer(client, () -> {
            var append = AppendRequest.newBuilder()
                    .setLog(request.getTopic().getName())
                    .setBatch(request.getBatch());
            if (request.hasIdempotencyKey()) {
                append.setIdempotencyKey(request.getIdempotencyKey());
            }
            if (request.hasKeyCondition()) {
                append.setKeyCondition(request.getKeyCondition());
            }
            CallContext call = CallContexts.current();
            service.catalog().admit(call);
            TopicRoute route = service.router()
                    .route(call, name(request.getTopic()), AppendMessages.batch(append.build()), request.getUsesPart());
            var response = RouteRecordsResponse.newBuilder()
                    .setPartitions(route.series().count())
                    .addAllRoutes(route.partitions());
            Optional.ofNullable(route.scope()).map(AppendMessages::protocol).ifPresent(response::setPart);
            route.copies()
                    .forEach(copy ->
                            response.addCopiesBuilder().setRecord(copy.record()).setPartition(copy.partition()));
            return response.build();
        });
    }

    private static TopicName name(TopicReference topic) {
        return new TopicName(topic.getName(), topic.getPartitionsFirst(), topic.getFirstLogId());
    }

    private static TopicTotals totals(TopicSummary topic) {
        return TopicTotals.newBuilder()
                .setName(topic.name())
                .setFirstLogId(topic.firstLogId())
                .setPartitions(topic.partitions())
                .setRecordCount(topic.records())
                .setSealed(topic.sealed())
                .setCreatedMs(topic.createdMs())
                .setLastAppendMs(topic.lastAppendMs())
                .build();
    }
}
