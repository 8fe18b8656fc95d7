package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.ImmutableListMultimap;
import io.walnut.node.raft.storage.EntryTag;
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

class RepairResponseTest {
    private static final int TWO_EMPTY_LISTS = 2 * Integer.BYTES;
    private static final LogEntryProto ENTRY = LogEntryProto.newBuilder()
            .setTerm(2)
            .setIndex(10)
            .setMetadataEntry(MetadataProto.getDefaultInstance())
            .build();

    private static WalRecord at(long index) {
        return new WalRecord(index, EntryTag.of(ENTRY), ByteBuffer.wrap(ENTRY.toByteArray()));
    }

    private static RepairResponse response(long committed, List<TermIndex> samples, Map<Long, WalRecord> entries) {
        return new RepairResponse(11, committed, 3, samples, entries, List.of(), ImmutableListMultimap.of());
    }

    private static RepairResponse setAside(long committed, List<TermIndex> samples) {
        return new RepairResponse(
                11,
                committed,
                3,
                samples,
                Map.of(),
                List.of(TermIndex.valueOf(1, 4)),
                ImmutableListMultimap.of(10L, at(10)));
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
        RepairResponse response = response(committed, List.of(TermIndex.valueOf(term, index)), Map.of(10L, at(10)));
        assertThat(response.proves(at(10), ownCommitted, List.of(TermIndex.valueOf(ownTerm, ownIndex))))
                .as(when)
                .isEqualTo(proved);
    }

    @Test
    void aCopyWithOtherBytesOrAnotherIndexIsRefused() throws Exception {
        RepairResponse response = response(5, List.of(TermIndex.valueOf(2, 12)), Map.of(10L, at(10)));
        assertThat(RepairResponse.decode(response.encode())).isEqualTo(response);
        byte[] bytes = response.encode().toByteArray();
        bytes[bytes.length - 1 - TWO_EMPTY_LISTS] ^= 1;
        assertThatThrownBy(() -> RepairResponse.decode(ByteString.copyFrom(bytes)))
                .hasMessageContaining("checksum");
        assertThatThrownBy(() -> RepairResponse.decode(
                        response(5, List.of(), Map.of(9L, at(9))).encode()))
                .hasMessageContaining("expected entry 9");
    }

    @Test
    void onlyItsOwnTermProvesACopyThatWasSetAside() {
        List<TermIndex> termThree = List.of(TermIndex.valueOf(3, 20));
        RepairResponse response = setAside(20, termThree);
        assertThat(response.copies(10)).containsExactly(at(10));
        assertThat(response.proves(at(10), 20, termThree)).isFalse();
        assertThat(response.proves(at(10), 20, List.of(TermIndex.valueOf(2, 10))))
                .isTrue();
    }

    @ParameterizedTest(name = "term {0} at index {1}: {2}")
    @CsvSource({"3, 9, true", "3, 10, true", "3, 11, false", "1, 9, false", "1, 10, true", "1, 11, true", "2, 10, false"
    })
    void aCopyOfEntryTenOfTermTwoIsRuledOut(long term, long index, boolean ruledOut) {
        assertThat(RepairResponse.rulesOut(at(10), List.of(TermIndex.valueOf(term, index))))
                .isEqualTo(ruledOut);
    }

    @Test
    void termsAndCopiesThatWereSetAsideTravelAfterWhatOlderVersionsRead() throws Exception {
        RepairResponse response = setAside(5, List.of());
        assertThat(RepairResponse.decode(response.encode())).isEqualTo(response);

        RepairResponse plain = response(5, List.of(), Map.of());
        ByteString older = plain.encode().substring(0, plain.encode().size() - TWO_EMPTY_LISTS);
        assertThat(response.encode().startsWith(older)).isTrue();
        assertThat(RepairResponse.decode(older)).isEqualTo(plain);
    }
}
