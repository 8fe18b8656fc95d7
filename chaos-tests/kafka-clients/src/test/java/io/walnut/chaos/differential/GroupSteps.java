package io.walnut.chaos.differential;

import static io.walnut.chaos.differential.Step.Kind.CHANGE;
import static io.walnut.chaos.differential.Step.Kind.QUERY;
import static io.walnut.chaos.differential.Step.Kind.WAIT;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.message.ConsumerGroupDescribeRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatResponseData;
import org.apache.kafka.common.message.DeleteGroupsRequestData;
import org.apache.kafka.common.message.DescribeGroupsRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.HeartbeatRequestData;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.JoinGroupResponseData;
import org.apache.kafka.common.message.LeaveGroupRequestData;
import org.apache.kafka.common.message.LeaveGroupResponseData;
import org.apache.kafka.common.message.ListGroupsRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetDeleteRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData;
import org.apache.kafka.common.message.SyncGroupRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Utils;

/** Joins and leaves groups with both protocols, and works with their offsets. A group has one member, so no request waits for another. */
final class GroupSteps {

    static final List<Step> ALL = List.of(
            new Step("join", 5, CHANGE, GroupSteps::join),
            new Step("send a heartbeat", 2, CHANGE, GroupSteps::heartbeat),
            new Step("leave", 2, CHANGE, GroupSteps::leave),
            new Step("use the consumer protocol", 3, CHANGE, GroupSteps::useConsumerProtocol),
            new Step("commit offsets", 8, CHANGE, GroupSteps::commit),
            new Step("fetch offsets", 8, QUERY, GroupSteps::fetchOffsets),
            new Step("delete offsets", 2, CHANGE, GroupSteps::deleteOffsets),
            new Step(
                    "delete a group",
                    2,
                    CHANGE,
                    client -> client.send(
                            new DeleteGroupsRequestData().setGroupsNames(List.of(client.mostly(client.group(), ""))))),
            new Step("describe groups", 5, QUERY, GroupSteps::describe),
            new Step("find a coordinator", 2, QUERY, GroupSteps::findCoordinator));

    static final Step EXPIRE = new Step("let a member expire", 1, WAIT, GroupSteps::letMemberExpire);

    static final int SHORTEST_SESSION_MS = 500;
    private static final int LONG_SESSION_MS = 600_000;
    private static final MemberState NO_MEMBER = new MemberState("", -1);

    /** The member of a group, with its generation or epoch. */
    record MemberState(String id, int generation) {}

    private GroupSteps() {}

    static MemberState member(ClientState client, String group) {
        MemberState real = client.members.getOrDefault(group, NO_MEMBER);
        return client.mostly(
                real, NO_MEMBER, new MemberState("stranger", 1), new MemberState(real.id, real.generation + 1));
    }

    private static void join(ClientState client) throws Exception {
        join(client, client.mostly(client.group(), ""), client.mostly(LONG_SESSION_MS, 1, Integer.MAX_VALUE));
    }

    private static void join(ClientState client, String group, int sessionMs) throws Exception {
        short version = client.version(ApiKeys.JOIN_GROUP);
        var request = new JoinGroupRequestData()
                .setGroupId(group)
                .setSessionTimeoutMs(sessionMs)
                .setRebalanceTimeoutMs(LONG_SESSION_MS)
                .setMemberId(client.mostly(client.members.getOrDefault(group, NO_MEMBER).id, "stranger"))
                .setProtocolType(client.mostly("consumer", ""));
        var subscription = new ConsumerPartitionAssignor.Subscription(List.of(client.prefix + client.any("a", "b")));
        request.protocols()
                .add(new JoinGroupRequestData.JoinGroupRequestProtocol()
                        .setName("range")
                        .setMetadata(Utils.toArray(ConsumerProtocol.serializeSubscription(subscription))));
        JoinGroupResponseData joined =
                client.send(request, version, JoinGroupResponseData.class).orElseThrow();
        if (joined.errorCode() == Errors.MEMBER_ID_REQUIRED.code()) {
            joined = client.send(request.setMemberId(joined.memberId()), version, JoinGroupResponseData.class)
                    .orElseThrow();
        }
        if (joined.errorCode() == 0) {
            client.members.put(group, new MemberState(joined.memberId(), joined.generationId()));
            MemberState member = member(client, group);
            client.send(new SyncGroupRequestData()
                    .setGroupId(group)
                    .setMemberId(member.id)
                    .setGenerationId(member.generation)
                    .setProtocolType(client.mostly("consumer", "other", null))
                    .setProtocolName("range")
                    .setAssignments(List.of(new SyncGroupRequestData.SyncGroupRequestAssignment()
                            .setMemberId(joined.memberId())
                            .setAssignment(new byte[] {1, 2}))));
        }
    }

    private static void heartbeat(ClientState client) throws Exception {
        String group = client.group();
        MemberState member = member(client, group);
        client.send(new HeartbeatRequestData()
                .setGroupId(group)
                .setMemberId(member.id)
                .setGenerationId(member.generation));
    }

    private static void leave(ClientState client) throws Exception {
        String group = client.group();
        MemberState member = member(client, group);
        short version = client.version(ApiKeys.LEAVE_GROUP);
        var request = new LeaveGroupRequestData().setGroupId(group);
        client.send(
                        version < 3
                                ? request.setMemberId(member.id)
                                : request.setMembers(
                                        List.of(new LeaveGroupRequestData.MemberIdentity().setMemberId(member.id))),
                        version,
                        LeaveGroupResponseData.class)
                .filter(left ->
                        left.errorCode() == 0 && left.members().stream().allMatch(each -> each.errorCode() == 0))
                .ifPresent(_ -> client.members.remove(group));
    }

    private static void letMemberExpire(ClientState client) throws Exception {
        String group = client.prefix + "short-" + client.random.nextInt(Integer.MAX_VALUE);
        join(client, group, 3000);
        Thread.sleep(4500);
        MemberState member = client.members.getOrDefault(group, NO_MEMBER);
        client.send(new HeartbeatRequestData()
                .setGroupId(group)
                .setMemberId(member.id)
                .setGenerationId(member.generation));
    }

    /** Joins a new group, and leaves it again. Assignments are computed in the background, so only the final one is compared. */
    private static void useConsumerProtocol(ClientState client) throws Exception {
        String group = client.prefix + "new-" + client.random.nextInt(Integer.MAX_VALUE);
        short version = client.version(ApiKeys.CONSUMER_GROUP_HEARTBEAT);
        var request = new ConsumerGroupHeartbeatRequestData()
                .setGroupId(group)
                .setMemberId("member")
                .setMemberEpoch(client.mostly(0, 3, -1))
                .setRebalanceTimeoutMs(client.mostly(60_000, -1))
                .setSubscribedTopicNames(List.of(client.transactionalTopic()))
                .setServerAssignor(client.mostly(null, "range", "unknown"))
                .setTopicPartitions(List.of());
        var answer = client.send(request, version, ConsumerGroupHeartbeatResponseData.class)
                .orElseThrow();
        client.seen.values.keySet().removeIf(path -> path.contains(".assignment") || path.endsWith(".memberEpoch"));
        if (answer.errorCode() != 0) {
            return;
        }
        var next = new ConsumerGroupHeartbeatRequestData().setGroupId(group).setMemberId("member");
        for (int attempt = 0;
                answer.assignment() == null
                        || answer.assignment().topicPartitions().isEmpty();
                attempt++) {
            assertThat(attempt).as("heartbeats without an assignment").isLessThan(1000);
            Thread.sleep(10);
            answer = (ConsumerGroupHeartbeatResponseData) client.side
                    .call(client.user, next.setMemberEpoch(answer.memberEpoch()), version)
                    .data();
        }
        client.send(new ConsumerGroupDescribeRequestData().setGroupIds(List.of(group)));
        client.send(next.setMemberEpoch(-1), version, ApiMessage.class);
        client.seen.values.keySet().removeIf(path -> path.matches(".*\\.(member|group|assignment)Epoch"));
    }

    private static void commit(ClientState client) throws Exception {
        String group = client.mostly(client.group(), "");
        MemberState member = member(client, group);
        var partition = new OffsetCommitRequestData.OffsetCommitRequestPartition()
                .setPartitionIndex(client.partition())
                .setCommittedOffset(client.mostly(client.random.nextInt(100), -1, -5))
                .setCommittedMetadata(client.mostly("m", (String) null))
                .setCommittedLeaderEpoch(client.any(-1, 0));
        var request = new OffsetCommitRequestData()
                .setGroupId(group)
                .setMemberId(member.id)
                .setGenerationIdOrMemberEpoch(member.generation)
                .setTopics(List.of(new OffsetCommitRequestData.OffsetCommitRequestTopic()
                        .setName(client.topic())
                        .setPartitions(List.of(partition))));
        client.send(request);
        if (client.oneIn(10)) { // never first: see REFUSED_COMMITS
            partition.setCommittedMetadata("m".repeat(5000));
            client.send(request);
        }
    }

    private static void fetchOffsets(ClientState client) throws Exception {
        short version = client.version(ApiKeys.OFFSET_FETCH);
        String group = client.group();
        String topic = client.topic();
        List<Integer> partitions = List.of(0, 1, 7);
        boolean all = version >= 2 && client.oneIn(2);
        var request = new OffsetFetchRequestData()
                .setRequireStable(version >= 7 && !client.mayHaveOrphanedOffsets && client.oneIn(2));
        if (version >= 8) {
            request.groups()
                    .add(new OffsetFetchRequestData.OffsetFetchRequestGroup()
                            .setGroupId(group)
                            .setTopics(
                                    all
                                            ? null
                                            : List.of(new OffsetFetchRequestData.OffsetFetchRequestTopics()
                                                    .setName(topic)
                                                    .setPartitionIndexes(partitions))));
        } else {
            request.setGroupId(group)
                    .setTopics(
                            all
                                    ? null
                                    : List.of(new OffsetFetchRequestData.OffsetFetchRequestTopic()
                                            .setName(topic)
                                            .setPartitionIndexes(partitions)));
        }
        client.send(request, version, ApiMessage.class);
    }

    private static void deleteOffsets(ClientState client) throws Exception {
        var request = new OffsetDeleteRequestData().setGroupId(client.group());
        request.topics()
                .add(new OffsetDeleteRequestData.OffsetDeleteRequestTopic()
                        .setName(client.topic())
                        .setPartitions(List.of(new OffsetDeleteRequestData.OffsetDeleteRequestPartition()
                                .setPartitionIndex(client.partition()))));
        client.send(request);
    }

    private static void describe(ClientState client) throws Exception {
        switch (client.random.nextInt(4)) {
            case 0 -> client.send(new ConsumerGroupDescribeRequestData().setGroupIds(List.of(client.group())));
            case 1 -> {
                client.send(new ListGroupsRequestData()
                        .setStatesFilter(client.mostly(List.of(), List.of("Stable"), List.of("nonsense")))
                        .setTypesFilter(client.mostly(List.of(), List.of("classic"))));
                client.keepOwn("groups");
            }
            default ->
                client.send(new DescribeGroupsRequestData()
                        .setGroups(List.of(client.mostly(client.group(), "")))
                        .setIncludeAuthorizedOperations(client.oneIn(3)));
        }
    }

    private static void findCoordinator(ClientState client) throws Exception {
        short version = client.version(ApiKeys.FIND_COORDINATOR);
        byte type = (byte) (version == 0 ? 0 : client.mostly(client.random.nextInt(2), 9));
        String key = type == 0 ? client.group() : client.transactionalId();
        var request = new FindCoordinatorRequestData().setKeyType(type);
        client.send(
                version < 4 ? request.setKey(key) : request.setCoordinatorKeys(List.of(key)),
                version,
                ApiMessage.class);
    }
}
