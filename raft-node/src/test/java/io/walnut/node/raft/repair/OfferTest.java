package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.log.EntryTag;
import io.walnut.wal.WalRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OfferTest {
    private static final LogEntryProto ENTRY = LogEntryProto.newBuilder()
            .setTerm(2)
            .setIndex(10)
            .setMetadataEntry(MetadataProto.getDefaultInstance())
            .build();

    private static WalRecord at(long index) {
        return new WalRecord(index, EntryTag.of(ENTRY), ByteBuffer.wrap(ENTRY.toByteArray()));
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "both have committed it, 10, 9, 11, 10, 8, 11, true",
        "only this member has committed it, 10, 9, 11, 9, 8, 11, false",
        "only the other has committed it, 9, 9, 11, 10, 8, 11, false",
        "a later entry here is of its term, 0, 2, 11, 0, 8, 11, true",
        "only an earlier entry here is of its term, 0, 2, 9, 0, 2, 11, false",
        "both have later entries of one term, 0, 3, 20, 0, 3, 11, true",
        "the other has that term only before it, 0, 1, 11, 0, 1, 9, false"
    })
    void aCopyOfEntryTenOfTermTwoIsProved(
            String when,
            long ownCommitted,
            long ownTerm,
            long ownIndex,
            long committed,
            long term,
            long index,
            boolean proved) {
        Offer offer = new Offer(11, committed, -1, List.of(TermIndex.valueOf(term, index)), Map.of());
        assertThat(offer.proves(at(10), ownCommitted, List.of(TermIndex.valueOf(ownTerm, ownIndex))))
                .as(when)
                .isEqualTo(proved);
    }

    @Test
    void aCopyWithOtherBytesOrAnotherIndexIsRefused() throws Exception {
        Offer offer = new Offer(11, 5, 3, List.of(TermIndex.valueOf(2, 12)), Map.of(10L, at(10)));
        assertThat(Offer.decode(offer.encode())).isEqualTo(offer);
        byte[] bytes = offer.encode().toByteArray();
        bytes[bytes.length - 1] ^= 1;
        assertThatThrownBy(() -> Offer.decode(ByteString.copyFrom(bytes))).hasMessageContaining("checksum");
        assertThatThrownBy(() -> Offer.decode(new Offer(11, 5, 3, List.of(), Map.of(9L, at(9))).encode()))
                .hasMessageContaining("expected entry 9");
    }
}
