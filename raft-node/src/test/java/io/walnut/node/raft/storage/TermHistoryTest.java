package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TermHistoryTest {
    /** Term 1 ends with entry 9, and term 3 with entry 19. */
    private static final String GOLDEN = "42c17399" + "57544831"
            + "01000000000000000900000000000000" + "03000000000000000a00000000000000"
            + "03000000000000001300000000000000" + "04000000000000001400000000000000";

    private static final List<TermIndex> ALL = List.of(at(1, 9), at(3, 10), at(3, 19), at(4, 20));

    @TempDir
    Path group;

    private static TermIndex at(long term, long index) {
        return TermIndex.valueOf(term, index);
    }

    private TermHistory filled() {
        TermHistory history = new TermHistory(group);
        history.applied(TermIndex.INITIAL_VALUE, at(1, 0));
        history.applied(at(1, 9), at(3, 10));
        history.applied(at(3, 10), at(3, 11));
        history.applied(at(3, 19), at(4, 20));
        return history;
    }

    private List<TermIndex> reopened(long logEnd) throws IOException {
        TermHistory history = new TermHistory(group);
        history.open(logEnd);
        return history.around(0, Long.MAX_VALUE);
    }

    private Path file() {
        return group.resolve(TermHistory.FILE_NAME);
    }

    @Test
    void aRangeComesWithTheNearestEntryOnEachSide() {
        assertThat(filled().around(12, 15)).containsExactly(at(3, 10), at(3, 19));
        assertThat(filled().around(19, 20)).containsExactly(at(3, 10), at(3, 19), at(4, 20));
        assertThat(filled().around(0, 0)).containsExactly(at(1, 9));
        assertThat(filled().around(30, 40)).containsExactly(at(4, 20));
    }

    @Test
    void theFileHasTheDocumentedBytes() throws IOException {
        filled().store();
        assertThat(HexFormat.of().formatHex(Files.readAllBytes(file()))).isEqualTo(GOLDEN);
        assertThat(reopened(21)).isEqualTo(ALL);
    }

    @Test
    void aFileWithAnyFlippedBitOrOfAnyOtherLengthCountsAsEmpty() throws IOException {
        byte[] good = HexFormat.of().parseHex(GOLDEN);
        for (int bit = 0; bit < 8 * good.length; bit++) {
            byte[] bad = good.clone();
            bad[bit / 8] ^= (byte) (1 << (bit % 8));
            Files.write(file(), bad);
            assertThat(reopened(21)).as("bit %d", bit).isEmpty();
        }
        for (int length = 0; length < good.length; length++) {
            Files.write(file(), Arrays.copyOf(good, length));
            assertThat(reopened(21)).as("length %d", length).isEmpty();
        }
    }

    @Test
    void entriesThatWereCutOffStayForgottenWhenTheLogGrowsAgain() throws IOException {
        filled().store();
        assertThat(reopened(19)).containsExactly(at(1, 9), at(3, 10));
        assertThat(reopened(100)).containsExactly(at(1, 9), at(3, 10));
    }

    @Test
    void aWriteThatFailedIsRepeated() throws IOException {
        TermHistory history = filled();
        Path obstacle = Files.createDirectory(group.resolve(TermHistory.FILE_NAME + ".new"));
        assertThatThrownBy(history::store).isInstanceOf(IOException.class);
        Files.delete(obstacle);
        history.store();
        assertThat(reopened(21)).isEqualTo(ALL);
    }

    @Test
    void onlyTheLatestElectionsAreKept() throws IOException {
        TermHistory history = new TermHistory(group);
        for (int term = 1; term <= TermHistory.MAX_ENTRIES; term++) {
            history.applied(at(term, 10L * term - 1), at(term + 1, 10L * term));
        }
        history.store();
        assertThat(reopened(Long.MAX_VALUE))
                .hasSize(TermHistory.MAX_ENTRIES)
                .endsWith(at(TermHistory.MAX_ENTRIES + 1, 10L * TermHistory.MAX_ENTRIES));
    }
}
