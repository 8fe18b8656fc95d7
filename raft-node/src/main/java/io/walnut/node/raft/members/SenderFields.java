package io.walnut.node.raft.members;

import java.util.List;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/**
 * What a leader or a candidate says about its Raft group, in field numbers of the request's header that Ratis does not use. A missing
 * field reads as empty, false or 0.
 *
 * @param history see {@link MemberList#history}
 * @param historyCommitted whether no leader can replace that id any more
 * @param bootstrapping whether the group has committed nothing yet, as far as the sender knows
 */
record SenderFields(String history, boolean historyCommitted, boolean bootstrapping, int voters) {
    private static final int HISTORY = 7421;
    private static final int HISTORY_COMMITTED = 7422;
    private static final int BOOTSTRAPPING = 7423;
    private static final int VOTERS = 7424;

    RaftRpcRequestProto addTo(RaftRpcRequestProto header) {
        return header.toBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder()
                        .mergeLengthDelimitedField(HISTORY, ByteString.copyFromUtf8(history))
                        .mergeVarintField(HISTORY_COMMITTED, historyCommitted ? 1 : 0)
                        .mergeVarintField(BOOTSTRAPPING, bootstrapping ? 1 : 0)
                        .mergeVarintField(VOTERS, voters)
                        .build())
                .build();
    }

    static SenderFields of(RaftRpcRequestProto header) {
        UnknownFieldSet fields = header.getUnknownFields();
        List<ByteString> history = fields.getField(HISTORY).getLengthDelimitedList();
        return new SenderFields(
                history.isEmpty() ? "" : history.getFirst().toStringUtf8(),
                number(fields, HISTORY_COMMITTED) != 0,
                number(fields, BOOTSTRAPPING) != 0,
                number(fields, VOTERS));
    }

    private static int number(UnknownFieldSet fields, int field) {
        List<Long> values = fields.getField(field).getVarintList();
        return values.isEmpty() ? 0 : values.getFirst().intValue();
    }
}
