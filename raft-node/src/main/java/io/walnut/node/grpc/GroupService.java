package io.walnut.node.grpc;

import io.grpc.BindableService;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.StreamObserver;
import io.walnut.node.service.GroupOperations;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.LetterLogs;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.cursor.RedeliveryOperations;
import io.walnut.node.service.cursor.UnseenMoves;
import io.walnut.node.service.cursor.WorkerFailures;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.queue.RecordCopies;
import io.walnut.protocol.v1.ConsumerKind;
import io.walnut.protocol.v1.CopyRecordRequest;
import io.walnut.protocol.v1.CopyRecordResponse;
import io.walnut.protocol.v1.DeleteGroupRequest;
import io.walnut.protocol.v1.DeleteGroupResponse;
import io.walnut.protocol.v1.DescribeGroupRequest;
import io.walnut.protocol.v1.DescribeGroupResponse;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.GroupTotals;
import io.walnut.protocol.v1.ListGroupsRequest;
import io.walnut.protocol.v1.ListGroupsResponse;
import io.walnut.protocol.v1.RedeliverRequest;
import io.walnut.protocol.v1.RedeliverResponse;
import io.walnut.protocol.v1.ReportFailureRequest;
import io.walnut.protocol.v1.ReportFailureResponse;
import io.walnut.protocol.v1.SeekGroupRequest;
import io.walnut.protocol.v1.SeekGroupResponse;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.record.Header;
import java.util.List;

/** Translates the gRPC calls on consumer groups into operations of the service layer. All handlers run in virtual threads. */
final class GroupService implements GroupServiceGrpc.AsyncService, BindableService {
    private static final int MAX_TOPICS = 20;

    private final GroupOperations groups;
    private final RecordCopies copies;
    private final LetterLogs letterLogs;
    private final WorkerFailures failures;
    private final RedeliveryOperations redeliveries;
    private final GrpcErrors errors;

    GroupService(NodeService service, GrpcErrors errors) {
        this.groups = service.groups();
        this.copies = service.copies();
        this.letterLogs = service.letterLogs();
        this.failures = service.failures();
        this.redeliveries = service.redeliveries();
        this.errors = errors;
    }

    @Override
    public ServerServiceDefinition bindService() {
        return GroupServiceGrpc.bindService(this);
    }

    @Override
    public void listGroups(ListGroupsRequest request, StreamObserver<ListGroupsResponse> client) {
        errors.answer(client, () -> {
            GroupOperations.Listed page = groups.list(CallContexts.current(), request.getAfter());
            return ListGroupsResponse.newBuilder()
                    .addAllGroups(page.groups().stream().map(this::totals).toList())
                    .setNextAfter(page.nextAfter())
                    .build();
        });
    }

    @Override
    public void describeGroup(DescribeGroupRequest request, StreamObserver<DescribeGroupResponse> client) {
        errors.answer(client, () -> {
            if (!request.getUnseenMovesFor().isEmpty()) {
                return DescribeGroupResponse.newBuilder()
                        .setUnseenMoves(unseenMoves(groups.unseenMoves(
                                CallContexts.current(), request.getName(), request.getUnseenMovesFor())))
                        .build();
            }
            ConsumerGroup group = groups.describe(CallContexts.current(), request.getName());
            var response = DescribeGroupResponse.newBuilder().setTotals(totals(group));
            group.members()
                    .forEach(member -> response.addMembersBuilder()
                            .setId(member.id())
                            .setAlive(member.alive())
                            .setClient(member.client()));
            group.positions().forEach(position -> response.addPositions(position(position)));
            failures.of(CallContexts.current(), group)
                    .forEach(failure -> response.addFailuresBuilder()
                            .setLog(failure.log())
                            .setOffset(failure.offset())
                            .setRecords(failure.records())
                            .setError(failure.error())
                            .setFirstMs(failure.firstMs())
                            .setLastMs(failure.lastMs()));
            for (ConsumerGroup.Position position : group.positions()) {
                QueueInfo queue = position.queue();
                if (queue != null) {
                    response.addQueues(
                            QueueService.state(new QueueOperations.Status(position.log(), queue, position.lagMs())));
                }
            }
            return response.build();
        });
    }

    @Override
    public void seekGroup(SeekGroupRequest request, StreamObserver<SeekGroupResponse> client) {
        errors.answer(client, () -> {
            var response = SeekGroupResponse.newBuilder();
            for (GroupOperations.Move move : groups.seek(
                    CallContexts.current(request),
                    request.getName(),
                    request.getLog(),
                    LogMessages.offsetSpec(request.getTo()),
                    request.getDryRun())) {
                var added = response.addMovesBuilder()
                        .setLog(move.log())
                        .setToOffset(move.to())
                        .setLag(move.lag());
                move.from().ifPresent(added::setFromOffset);
            }
            return response.build();
        });
    }

    @Override
    public void deleteGroup(DeleteGroupRequest request, StreamObserver<DeleteGroupResponse> client) {
        errors.answer(client, () -> {
            groups.delete(CallContexts.current(request), request.getName());
            return DeleteGroupResponse.getDefaultInstance();
        });
    }

    @Override
    public void copyRecord(CopyRecordRequest request, StreamObserver<CopyRecordResponse> client) {
        errors.answer(client, () -> {
            copies.copy(
                    CallContexts.current(),
                    request.getLog(),
                    request.getOffset(),
                    request.getLetterHeadersList().stream()
                            .map(header -> new Header(
                                    header.getName(), header.getValue().toByteArray()))
                            .toList(),
                    request.getTargetLog(),
                    AppendMessages.update(request.getMove()));
            return CopyRecordResponse.getDefaultInstance();
        });
    }

    @Override
    public void redeliver(RedeliverRequest request, StreamObserver<RedeliverResponse> client) {
        errors.answer(client, () -> {
            redeliveries.request(
                    CallContexts.current(request),
                    request.getGroup(),
                    request.getRecordsList().stream()
                            .map(each -> new RedeliveryOperations.Records(
                                    each.getLog(), each.getLogId(), each.getOffsetsList()))
                            .toList(),
                    AppendMessages.update(request.getMove()));
            return RedeliverResponse.getDefaultInstance();
        });
    }

    @Override
    public void reportFailure(ReportFailureRequest request, StreamObserver<ReportFailureResponse> client) {
        errors.answer(client, () -> {
            failures.report(
                    CallContexts.current(),
                    request.getLog(),
                    request.getCursor(),
                    request.getLeaseEpoch(),
                    request.getOffset(),
                    Math.max(0, request.getRecords()),
                    request.getErrorType(),
                    request.getError());
            return ReportFailureResponse.getDefaultInstance();
        });
    }

    private static DescribeGroupResponse.UnseenMoves.Builder unseenMoves(UnseenMoves moves) {
        var message = DescribeGroupResponse.UnseenMoves.newBuilder()
                .setHiddenMs(moves.hiddenMs())
                .putAllReturnedEnds(moves.returnedEnds())
                .putAllSharedEnds(moves.sharedEnds())
                .putAllNamedMs(moves.namedMs())
                .setRemovedSinceMs(moves.removed().sinceMs())
                .setEvictedMs(moves.removed().evictedMs())
                .setHiddenSharedEnd(moves.hiddenSharedEnd());
        moves.removed()
                .positions()
                .forEach(position -> message.addRemovedBuilder()
                        .setNameHash(position.cursor().logNameHash())
                        .setHasReturned(position.cursor().hasReturned())
                        .setNamedMs(position.cursor().namedMs(moves.removed().sinceMs()))
                        .setCreatedMs(position.cursor().createdMs())
                        .setRemovedMs(position.removedMs())
                        .setEndOffset(position.cursor().endOffset())
                        .addAllRereads(rereads(position.cursor().rereads()))
                        .setSharedEnd(position.sharedEnd()));
        moves.deleted()
                .forEach(log -> message.addDeletedBuilder()
                        .setName(log.name())
                        .setCreatedMs(log.createdMs())
                        .setDeletedMs(log.deletedMs())
                        .setMovedMs(log.movedMs())
                        .setHasReturned(log.hasReturned())
                        .setNamedMs(log.namedMs())
                        .setSharedEnd(log.sharedEnd()));
        return message;
    }

    private static DescribeGroupResponse.Position.Builder position(ConsumerGroup.Position position) {
        return DescribeGroupResponse.Position.newBuilder()
                .setLog(position.log())
                .setOffset(position.offset())
                .setEndOffset(position.endOffset())
                .setLag(position.lag())
                .setLagMs(position.lagMs())
                .setMember(position.member())
                .setToRedeliver(position.toRedeliver())
                .addAllRereads(rereads(position.rereads()));
    }

    private static List<DescribeGroupResponse.Reread> rereads(List<Reread> rereads) {
        return rereads.stream()
                .map(reread -> DescribeGroupResponse.Reread.newBuilder()
                        .setOffset(reread.offset())
                        .setTimeMs(reread.timeMs())
                        .setAssumed(reread.assumed())
                        .build())
                .toList();
    }

    private GroupTotals totals(ConsumerGroup group) {
        LetterLogs.Letters letters = letterLogs.of(CallContexts.current(), group.name(), group.queues());
        boolean failing = letters.toReplay() > 0
                || !failures.of(CallContexts.current(), group).isEmpty();
        return GroupTotals.newBuilder()
                .setState(group.state(failing).text())
                .addAllDeadLetterLogs(letters.logs())
                .setLettersToReplay(letters.toReplay())
                .setPaused(group.queues().stream()
                        .anyMatch(queue -> queue.settings().paused()))
                .setName(group.name())
                .setKind(ConsumerKind.valueOf("CONSUMER_KIND_" + group.kind()))
                .addAllTopics(group.positions().stream()
                        .map(ConsumerGroup.Position::topic)
                        .distinct()
                        .limit(MAX_TOPICS)
                        .toList())
                .setMembers(group.members().size())
                .setAliveMembers((int) group.aliveMembers())
                .setLag(group.positions().stream()
                        .mapToLong(ConsumerGroup.Position::lag)
                        .sum())
                .setLagMs(group.positions().stream()
                        .mapToLong(ConsumerGroup.Position::lagMs)
                        .max()
                        .orElse(0))
                .build();
    }
}
