package io.walnut.node.service;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class StateOnDemandTest {
    private static final int STATE_VERSION_FIELD = 7422;

    private final List<ServedMember> members = new ArrayList<>();

    @AfterEach
    void stop() throws IOException {
        for (ServedMember member : members) {
            member.close();
        }
    }

    @Test
    void aTopicWithDefaultSettingsNeedsNoNewerState(@TempDir Path directory) throws Exception {
        members.add(new ServedMember(ServedMember.options(directory, 1).getFirst()));
        ServedMember member = members.getFirst().awaitLeading();
        member.leader.submit(new Command.Upgrade(4)).join();
        Map<Setting, Long> defaults = new EnumMap<>(Setting.class);
        Stream.of(Setting.values()).forEach(setting -> defaults.put(setting, 0L));

        member.service.topics().create(ServedMember.CALL, "t", 2, defaults, 0);
        member.service.alters().alter(ServedMember.CALL, TopicName.of("t"), defaults, WebHook.NONE);

        assertThat(member.replica.find("t/1")).isPresent();
        assertThat(member.replica.stateVersion()).isEqualTo(4);
    }

    @Test
    void theSwitchNeedsEveryMemberToBeUpAndNew(@TempDir Path directory) throws Exception {
        List<RaftOptions> options = ServedMember.options(directory, 3);
        for (RaftOptions each : options) {
            members.add(new ServedMember(each));
        }
        await(
                "a leader hears both followers",
                () -> members.stream()
                        .anyMatch(member -> member.raft.followers().size() == 2));
        ServedMember first = members.stream()
                .filter(member -> member.raft.isReadyLeader())
                .findAny()
                .orElseThrow();
        first.leader.submit(new Command.Upgrade(2)).join(); // as release 0.2.0 has left it
        int other = (members.indexOf(first) + 1) % 3;
        RaftOptions follower = options.get(other);

        members.remove(other).close();
        await("the leader misses a follower", () -> first.raft.followers().size() == 1);
        assertThatThrownBy(() -> first.leader.requireStateVersion(3))
                .hasFieldOrPropertyWithValue("code", Code.UNAVAILABLE)
                .hasMessageContaining("node " + follower.nodeId() + " has not reported");

        assertThatThrownBy(first.leader.finalizer()::finalizeNow)
                .hasFieldOrPropertyWithValue("code", Code.REFUSED)
                .hasMessageContaining(follower.nodeId());

        var old = new AtomicBoolean(true);
        members.add(new ServedMember(follower.withPeerCalls(List.of((call, next) -> next.handle(call)
                .thenApply(answer -> old.get() && answer instanceof AppendEntriesReplyProto reply
                        ? reply.toBuilder()
                                .setUnknownFields(UnknownFieldSet.newBuilder()
                                        .mergeVarintField(STATE_VERSION_FIELD, 2)
                                        .build())
                                .build()
                        : answer)))));
        await("the follower is back", () -> first.raft.followers().size() == 2);
        assertThatThrownBy(() -> first.leader.requireStateVersion(3))
                .hasFieldOrPropertyWithValue("code", Code.REFUSED)
                .hasMessageContaining("node " + follower.nodeId() + " runs an older release");
        assertThat(first.replica.stateVersion()).isLessThan(3);

        old.set(false);
        await(
                "the follower is upgraded",
                () -> first.raft.followers().values().stream().allMatch(fields -> fields.stateVersion() > 2));
        first.leader.requireStateVersion(3);
        assertThat(first.replica.stateVersion()).isEqualTo(3);
        assertThatThrownBy(() -> first.leader.requireStateVersion(4)).hasMessageContaining("walnut upgrade finalize");

        old.set(true);
        await(
                "the follower is rolled back",
                () -> first.raft.followers().values().stream().anyMatch(fields -> fields.stateVersion() == 2));
        for (int i = 0; i < 20; i++) {
            var _ = first.leader.create("log" + i, Map.of(), false).join();
        }
        assertThat(members.getLast().raft.logs().size())
                .as("it gets no entries")
                .isZero();
        old.set(false);
        await("it catches up", () -> members.getLast().raft.logs().size() == 20);
    }
}
