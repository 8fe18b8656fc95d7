package io.walnut.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.junit.jupiter.api.Test;

class FollowerFieldsTest {
    private static final AppendEntriesReplyProto REPLY =
            AppendEntriesReplyProto.newBuilder().setFollowerCommit(7).build();

    @Test
    void theAppliedIndexReachesTheLeader() throws Exception {
        for (long index : new long[] {-1, 0, 5, 1L << 40}) {
            var received = AppendEntriesReplyProto.parseFrom(
                    FollowerFields.withApplied(REPLY, index).toByteString());
            assertThat(FollowerFields.appliedIndexOf(received)).isEqualTo(index);
        }
    }

    @Test
    void aFollowerOfAnOlderReleaseCountsAsHavingAppliedWhatItHasCommitted() {
        assertThat(FollowerFields.appliedIndexOf(REPLY)).isEqualTo(7);
    }
}
