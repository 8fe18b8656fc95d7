package io.walnut.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.SegmentMap.Kind;
import io.walnut.node.raft.SegmentMap.Piece;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SegmentMapTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 10, 11, 19, 20, 10_000})
    void aCondensedMapCoversTheSameEntriesAndBytes(int files) {
        List<Piece> all = IntStream.range(0, files)
                .mapToObj(i -> new Piece(i == files - 1 ? Kind.ACTIVE : Kind.CLEANED, 7L * i, 7L * i + 7, 100, 1))
                .toList();

        List<Piece> fewer = new SegmentMap(0, 0, 7L * files, all).condensed(10).pieces();

        assertThat(fewer).hasSizeLessThanOrEqualTo(10).endsWith(all.getLast());
        assertThat(fewer.stream().mapToLong(Piece::bytes).sum()).isEqualTo(100L * files);
        assertThat(fewer.stream().mapToInt(Piece::files).sum()).isEqualTo(files);
        for (int i = 0; i < fewer.size(); i++) {
            assertThat(fewer.get(i).fromLsn())
                    .isEqualTo(i == 0 ? 0 : fewer.get(i - 1).toLsn());
        }
        assertThat(fewer.equals(all)).isEqualTo(files <= 10);
    }
}
