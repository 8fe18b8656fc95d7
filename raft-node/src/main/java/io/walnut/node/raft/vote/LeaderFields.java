package io.walnut.node.raft.vote;

import java.util.ArrayList;
import java.util.Arrays;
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
 * The fields that a leader adds to its requests to a follower, for the follower's {@link LostEntryDetector} and {@link DivergenceGuard}.
 * They have field numbers that Ratis does not use. Each entry is a {@code TermIndexProto}, and the fingerprints are a list of varints.
 *
 * @param lastEntry the last entry of the leader's log when it made the request
 * @param remembered the last committed entry that the leader knows the follower to have acknowledged, or null if it knows none
 * @param termChanges the leader's committed entries on both sides of its latest changes of term. Often empty, and always from 0.5.0
 * @param fingerprints those of the same terms
 */
public record LeaderFields(
        TermIndex lastEntry,
        @Nullable TermIndex remembered,
        List<TermIndex> termChanges,
        List<TermFingerprint> fingerprints) {
    // Far above the field numbers that Ratis uses.
    private static final int LAST_ENTRY = 7421;
    private static final int REMEMBERED = 7422;
    private static final int TERM_CHANGES = 7423;
    private static final int FINGERPRINTS = 7425;

    public LeaderFields(TermIndex lastEntry, @Nullable TermIndex remembered) {
        this(lastEntry, remembered, List.of(), List.of());
    }

    /** Returns these fields with another description of the terms. */
    public LeaderFields withTerms(List<TermIndex> changes, List<TermFingerprint> latest) {
        return new LeaderFields(lastEntry, remembered, changes, latest);
    }

    /** Returns the request with these fields added. */
    public AppendEntriesRequestProto addTo(AppendEntriesRequestProto request) {
        UnknownFieldSet.Builder fields = UnknownFieldSet.newBuilder(request.getUnknownFields())
                .mergeField(LAST_ENTRY, field(List.of(lastEntry)));
        if (remembered != null) {
            fields.mergeField(REMEMBERED, field(List.of(remembered)));
        }
        if (!termChanges.isEmpty()) {
            fields.mergeField(TERM_CHANGES, field(termChanges));
        }
        if (!fingerprints.isEmpty()) {
            UnknownFieldSet.Field.Builder numbers = UnknownFieldSet.Field.newBuilder();
            Arrays.stream(TermFingerprint.encode(fingerprints)).forEach(numbers::addVarint);
            fields.mergeField(FINGERPRINTS, numbers.build());
        }
        return request.toBuilder().setUnknownFields(fields.build()).build();
    }

    private static UnknownFieldSet.Field field(List<TermIndex> entries) {
        UnknownFieldSet.Field.Builder field = UnknownFieldSet.Field.newBuilder();
        entries.forEach(entry -> field.addLengthDelimited(entry.toProto().toByteString()));
        return field.build();
    }

    /** Reads the fields from a request. Returns nothing if it has none, like most requests with entries. */
    public static Optional<LeaderFields> of(AppendEntriesRequestProto request) {
        List<TermIndex> last = entries(request, LAST_ENTRY);
        if (last.isEmpty()) {
            return Optional.empty();
        }
        List<TermIndex> remembered = entries(request, REMEMBERED);
        return Optional.of(new LeaderFields(
                last.getFirst(),
                remembered.isEmpty() ? null : remembered.getFirst(),
                entries(request, TERM_CHANGES),
                fingerprintsOf(request)));
    }

    static List<TermFingerprint> fingerprintsOf(AppendEntriesRequestProto request) {
        return TermFingerprint.decode(
                request.getUnknownFields().getField(FINGERPRINTS).getVarintList());
    }

    private static List<TermIndex> entries(AppendEntriesRequestProto request, int number) {
        List<TermIndex> entries = new ArrayList<>();
        try {
            for (ByteString value : request.getUnknownFields().getField(number).getLengthDelimitedList()) {
                entries.add(TermIndex.valueOf(TermIndexProto.parseFrom(value)));
            }
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("cannot parse field " + number + " of a leader's request", e);
        }
        return entries;
    }
}
