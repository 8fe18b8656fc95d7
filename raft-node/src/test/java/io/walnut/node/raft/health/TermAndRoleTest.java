package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.server.DivisionInfo;
import org.junit.jupiter.api.Test;

class TermAndRoleTest {
    /** What a division says, by how often it was asked. */
    private record Answer(RaftPeerRole role, long term) {}

    @Test
    void aLeaderThatIsDeposedBetweenTwoReadsDoesNotLeadTheNextTerm() {
        TermAndRole result = TermAndRole.of(division(
                question -> question == 0 ? new Answer(RaftPeerRole.LEADER, 5) : new Answer(RaftPeerRole.FOLLOWER, 6)));
        assertThat(result).isEqualTo(new TermAndRole(6, RaftStatus.Role.FOLLOWER));
        result = TermAndRole.of(division(
                question -> question <= 1 ? new Answer(RaftPeerRole.LEADER, 5) : new Answer(RaftPeerRole.FOLLOWER, 6)));
        assertThat(result).isEqualTo(new TermAndRole(6, RaftStatus.Role.FOLLOWER));
    }

    @Test
    void aStableLeaderIsReportedAsLeader() {
        assertThat(TermAndRole.of(division(question -> new Answer(RaftPeerRole.LEADER, 5))))
                .isEqualTo(new TermAndRole(5, RaftStatus.Role.LEADER));
    }

    @Test
    void noLeaderIsReportedWhileTheTermKeepsChanging() {
        assertThat(TermAndRole.of(division(question -> new Answer(RaftPeerRole.LEADER, question)))
                        .role())
                .isEqualTo(RaftStatus.Role.CANDIDATE);
    }

    private static DivisionInfo division(IntFunction<Answer> says) {
        AtomicInteger questions = new AtomicInteger();
        return (DivisionInfo) Proxy.newProxyInstance(
                DivisionInfo.class.getClassLoader(),
                new Class<?>[] {DivisionInfo.class},
                (proxy, method, arguments) -> {
                    Answer said = says.apply(questions.getAndIncrement());
                    return switch (method.getName()) {
                        case "getCurrentRole" -> said.role();
                        case "getCurrentTerm" -> said.term();
                        default -> throw new AssertionError(method);
                    };
                });
    }
}
