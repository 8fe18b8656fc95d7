package io.walnut.client;

import io.walnut.protocol.v1.AlterTopicRequest;
import io.walnut.protocol.v1.AlterTopicResponse;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.CommitCursorRequest;
import io.walnut.protocol.v1.CommitCursorResponse;
import io.walnut.protocol.v1.DeclareTopicRequest;
import io.walnut.protocol.v1.DeclareTopicResponse;
import io.walnut.protocol.v1.DeleteTopicRequest;
import io.walnut.protocol.v1.DeleteTopicResponse;
import io.walnut.protocol.v1.DescribeTopicRequest;
import io.walnut.protocol.v1.FenceTopicRequest;
import io.walnut.protocol.v1.FenceTopicResponse;
import io.walnut.protocol.v1.FindOffsetsRequest;
import io.walnut.protocol.v1.FindOffsetsResponse;
import io.walnut.protocol.v1.GrowTopicRequest;
import io.walnut.protocol.v1.GrowTopicResponse;
import io.walnut.protocol.v1.ListTopicsRequest;
import io.walnut.protocol.v1.ListTopicsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.RouteRecordsRequest;
import io.walnut.protocol.v1.RouteRecordsResponse;
import io.walnut.protocol.v1.TopicPart;
import io.walnut.protocol.v1.TopicReference;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.protocol.v1.TrimTopicRequest;
import io.walnut.protocol.v1.TrimTopicResponse;
import io.walnut.protocol.v1.WebHookRules;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The calls on a name that may stand for a topic or a log. Thread-safe. */
final class TopicCalls {
    private final ClusterAccess cluster;
    private final RetryingCaller caller;
    private final TopicReference topic;

    /**
     * @param partitionsFirst whether the name means the partitions, if an earlier release has created both a log and partitions with that
     *     name
     */
    TopicCalls(ClusterAccess cluster, String name, boolean partitionsFirst) {
        this.cluster = cluster;
        this.caller = new RetryingCaller(cluster);
        this.topic = TopicReference.newBuilder()
                .setName(LogNames.check(name))
                .setPartitionsFirst(partitionsFirst)
                .build();
    }

    static List<TopicInfo> list(ClusterAccess cluster, String prefix) {
        List<TopicInfo> topics = new ArrayList<>();
        var request = ListTopicsRequest.newBuilder()
                .setPrefix(prefix)
                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE);
        do {
            ListTopicsResponse page =
                    new RetryingCaller(cluster).call(TopicServiceGrpc.getListTopicsMethod(), request.build());
            page.getTopicsList().forEach(totals -> topics.add(TopicInfo.of(totals)));
            request.setAfter(page.getNextAfter());
        } while (!request.getAfter().isEmpty());
        topics.sort(Comparator.comparing(TopicInfo::name));
        return topics;
    }

    TopicDetails describe() {
        var request = DescribeTopicRequest.newBuilder()
                .setTopic(topic)
                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE);
        return TopicDetails.of(caller.call(TopicServiceGrpc.getDescribeTopicMethod(), request.build()));
    }

    /** Names the topic with its id, so that a repeated attempt cannot change another topic that has taken the name. */
    private TopicReference pinned() {
        return topic.toBuilder().setFirstLogId(describe().topic().id()).build();
    }

    void alter(LogSettings settings, WebHookRules webHook) {
        var request =
                AlterTopicRequest.newBuilder().setSettings(settings.protocol()).setWebHook(webHook);
        if (webHook.getChallenge().isEmpty() && webHook.getResponse().isEmpty()) {
            request.setTopic(pinned());
        } else {
            request.setGuardedTopic(pinned());
        }
        AlterTopicResponse unused = caller.call(TopicServiceGrpc.getAlterTopicMethod(), request.build());
    }

    void grow(int partitions) {
        var request = GrowTopicRequest.newBuilder().setTopic(pinned()).setPartitions(partitions);
        GrowTopicResponse unused = caller.call(TopicServiceGrpc.getGrowTopicMethod(), request.build());
    }

    void fence(long writerEpoch) {
        var request = FenceTopicRequest.newBuilder().setTopic(pinned()).setWriterEpoch(writerEpoch);
        FenceTopicResponse unused = caller.call(TopicServiceGrpc.getFenceTopicMethod(), request.build());
    }

    void declare(boolean isTopic) {
        var request = DeclareTopicRequest.newBuilder().setName(topic.getName()).setIsTopic(isTopic);
        DeclareTopicResponse unused = caller.call(TopicServiceGrpc.getDeclareTopicMethod(), request.build());
    }

    void removeCursor(String cursor) {
        var request = CommitCursorRequest.newBuilder()
                .setLog(topic.getName())
                .setCursor(LogNames.checkCursor(cursor))
                .setRemove(true);
        try {
            CommitCursorResponse unused = caller.call(LogServiceGrpc.getCommitCursorMethod(), request.build());
        } catch (WalnutException.LogNotFound e) {
            if (!e.isTopic()) {
                throw e;
            }
            // A leader of release 0.4.0 takes only the name of a log.
            offsets(OffsetSelector.START)
                    .keySet()
                    .forEach(log -> new AdminCalls(cluster).commitCursor(CursorMove.of(log, cursor, -1, 0), true));
        }
    }

    void trim(OffsetSelector before) {
        if (before.protocol.hasLast()) {
            throw new IllegalArgumentException(
                    "a trim needs a time or an offset, because the end may move before a repeated attempt");
        }
        var request = TrimTopicRequest.newBuilder().setTopic(pinned()).setBefore(before.protocol);
        TrimTopicResponse unused = caller.call(TopicServiceGrpc.getTrimTopicMethod(), request.build());
    }

    void delete() {
        DeleteTopicResponse unused = caller.call(
                TopicServiceGrpc.getDeleteTopicMethod(),
                DeleteTopicRequest.newBuilder().setTopic(pinned()).build(),
                cluster.newDeadline(),
                failure -> failure instanceof WalnutException.LogNotFound
                        ? DeleteTopicResponse.getDefaultInstance()
                        : null);
    }

    Map<String, Long> offsets(OffsetSelector at) {
        var request = FindOffsetsRequest.newBuilder()
                .setTopic(topic)
                .setAt(at.protocol)
                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE);
        FindOffsetsResponse answer = caller.call(TopicServiceGrpc.getFindOffsetsMethod(), request.build());
        Map<String, Long> offsets = new LinkedHashMap<>();
        answer.getOffsetsList().forEach(offset -> offsets.put(logName(answer.getPartitions(), offsets.size()), offset));
        return Collections.unmodifiableMap(offsets);
    }

    /** @param logs for each record, the log that it belongs to, followed by the logs that need a copy of it */
    record Routes(
            int partitions,
            List<List<String>> logs,
            @Nullable TopicPart scope) {}

    Routes route(AppendCondition condition, List<Record> records, boolean scoped) {
        AppendRequest.Builder append =
                condition.request(topic.getName(), BatchEncoder.encode(records.toArray(Record[]::new)));
        var request = RouteRecordsRequest.newBuilder()
                .setTopic(topic)
                .setBatch(append.getBatch())
                .setUsesPart(scoped);
        if (append.hasIdempotencyKey()) {
            request.setIdempotencyKey(append.getIdempotencyKey());
        }
        if (append.hasKeyCondition()) {
            request.setKeyCondition(append.getKeyCondition());
        }
        RouteRecordsResponse answer = caller.call(TopicServiceGrpc.getRouteRecordsMethod(), request.build());
        List<List<String>> logs = new ArrayList<>();
        answer.getRoutesList()
                .forEach(partition -> logs.add(new ArrayList<>(List.of(logName(answer.getPartitions(), partition)))));
        answer.getCopiesList()
                .forEach(copy -> logs.get(copy.getRecord()).add(logName(answer.getPartitions(), copy.getPartition())));
        return new Routes(answer.getPartitions(), logs, answer.hasPart() ? answer.getPart() : null);
    }

    private String logName(int partitions, int number) {
        return partitions == 0 ? topic.getName() : topic.getName() + "/" + number;
    }
}
