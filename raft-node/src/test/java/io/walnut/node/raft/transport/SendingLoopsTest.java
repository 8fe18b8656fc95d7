package io.walnut.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.wire.Loop;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.Test;

class SendingLoopsTest {
    private static List<Loop> assign(SendingLoops loops, int followers) {
        return IntStream.range(0, followers)
                .mapToObj(i -> loops.of(RaftPeerId.valueOf("n" + i)))
                .toList();
    }

    @Test
    void twoFollowersShareAThreadAndKeepIt() {
        try (var loops = new SendingLoops()) {
            List<Loop> four = assign(loops, 4);

            assertThat(four.get(0)).isSameAs(four.get(1)).isNotSameAs(four.get(2));
            assertThat(four.get(2)).isSameAs(four.get(3));
            assertThat(assign(loops, 4)).isEqualTo(four);
        }
    }

    @Test
    void replacedMembersDoNotAddThreadsForEver() {
        try (var loops = new SendingLoops()) {
            assertThat(assign(loops, 100).stream().distinct()).hasSize(7);
        }
    }

    @Test
    void noThreadRunsAfterTheClose() {
        var loops = new SendingLoops();
        assertThat(assign(loops, 4)).allMatch(loop -> loop.offer(() -> {}));

        loops.close();

        assertThat(assign(loops, 8)).noneMatch(loop -> loop.offer(() -> {}));
    }
}
