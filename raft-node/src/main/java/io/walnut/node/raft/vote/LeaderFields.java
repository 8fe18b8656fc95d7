package io.walnut.node.raft.vote;

import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.jspecify.annotations.Nullable;

/**
 * Two fields that a leader adds to its requests to a follower, for the follower's {@link LostEntryDetector}. Each is a
 * {@code TermIndexProto} in a field number that Ratis does not use.
 *
 * @param lastEntry the last entry of the leader's log when it made the request
 * @param remembered the last committed entry that the leader knows the follower to have acknowledged, or null if it knows none
 */
public record LeaderFields(TermIndex lastEntry, @Nullable TermIndex remembered) {
    // Far above the field numbers that Ratis uses.
    private static final int LAST_ENTRY = 7421;
    private static final int REMEMBERED = 7422;

    /** Returns the request with these fields added. */
    public AppendEntriesRequestProto addTo(AppendEntriesRequestProto request) {
        UnknownFieldSet.Builder fields =
                UnknownFieldSet.newBuilder(request.getUnknownFields()).mergeField(LAST_ENTRY, field(lastEntry));
        if (remembered != null) {
            fields.mergeField(REMEMBERED, field(remembered));
        }
        return request.toBuilder().setUnknownFields(fields.build()).build();
    }

    private static UnknownFieldSet.Field field(TermIndex entry) {
        return UnknownFieldSet.Field.newBuilder()
                .addLengthDelimited(entry.toProto().toByteString())
                .build();
    }

    /** Reads the fields from a request. Returns nothing if it has none, like most requests with entries. */
    public static Optional<LeaderFields> of(AppendEntriesRequestProto request) {
        TermIndex last = entry(request, LAST_ENTRY);
        return last == null ? Optional.empty() : Optional.of(new LeaderFields(last, entry(request, REMEMBERED)));
    }

    private static @Nullable TermIndex entry(AppendEntriesRequestProto request, int number) {
        List<ByteString> values = request.getUnknownFields().getField(number).getLengthDelimitedList();
        try {
            return values.isEmpty() ? null : TermIndex.valueOf(TermIndexProto.parseFrom(values.getFirst()));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("cannot parse field " + number + " of a leader's request", e);
        }
    }
}
