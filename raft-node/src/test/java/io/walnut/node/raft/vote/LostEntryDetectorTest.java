package io.walnut.node.raft.vote;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.raft.vote.VotingRule.MembershipFacts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class LostEntryDetectorTest {
    private static final AckWatermark WATERMARK = new AckWatermark(TermIndex.valueOf(3, 100), false, Map.of());

    @TempDir
    Path directory;

    private final FakeLog log = new FakeLog();
    private volatile boolean mayStand = true;
    private volatile DamageFacts damage = DamageFacts.NONE;
    private @Nullable LostEntryDetector open;

    @AfterEach
    void close() {
        if (open != null) {
            open.close(false);
        }
    }

    /** A log of one term that ends somewhere. */
    private static final class FakeLog implements LostEntryDetector.Log {
        private volatile long term = 3;
        private volatile long committed = -1;
        private volatile long last = -1;

        FakeLog endingAt(long index) {
            committed = index;
            last = index;
            return this;
        }

        @Override
        public TermIndex committed() {
            return TermIndex.valueOf(term, committed);
        }

        @Override
        public @Nullable TermIndex entry(long index) {
            return index <= last ? TermIndex.valueOf(term, index) : null;
        }

        @Override
        public boolean holds(TermIndex entry) {
            return entry.getIndex() <= last && (entry.getIndex() < 0 || entry.getTerm() == term);
        }

        @Override
        public long term() {
            return term;
        }
    }

    /** One row of the table: what was found, and the verdict: a vote, none, or a refusal. */
    record Row(
            String name,
            Optional<AckWatermark> stored,
            long logEnd,
            boolean alone,
            boolean voteless,
            @Nullable Reason refusal) {
        @Override
        public String toString() {
            return name;
        }
    }

    static Stream<Row> rows() {
        Optional<AckWatermark> stored = Optional.of(WATERMARK);
        Optional<AckWatermark> voteless = Optional.of(WATERMARK.withVoteless(true));
        return Stream.of(
                new Row("no file", Optional.of(AckWatermark.NONE), 50, false, false, null),
                new Row("no file, alone", Optional.of(AckWatermark.NONE), -1, true, false, null),
                new Row("the log reaches the watermark", stored, 100, false, false, null),
                new Row("the log reaches the watermark, alone", stored, 120, true, false, null),
                new Row("the log ends before it", stored, 99, false, true, null),
                new Row("the log ends before it, alone", stored, 99, true, false, Reason.RECORDS_LOST),
                new Row("an empty log", stored, -1, false, true, null),
                new Row("stopped while it caught up", voteless, 120, false, true, null),
                new Row("a damaged file", Optional.empty(), 120, false, true, null),
                new Row("a damaged file, alone", Optional.empty(), 120, true, false, Reason.WATERMARK_DAMAGED));
    }

    @ParameterizedTest
    @MethodSource("rows")
    void everyRowOfTheTable(Row row) throws IOException {
        log.endingAt(row.logEnd());
        if (row.refusal() == null) {
            assertThat(AckWatermark.decide(directory, row.stored(), log, row.alone())
                            .voteless())
                    .isEqualTo(row.voteless());
        } else {
            assertThatThrownBy(() -> AckWatermark.decide(directory, row.stored(), log, row.alone()))
                    .isInstanceOfSatisfying(
                            StartRefusedException.class,
                            e -> assertThat(e.reason()).isEqualTo(row.refusal()))
                    .hasMessageContaining("delete this file");
        }
    }

    @Test
    void anEntryOfAnotherTermAtTheWatermarkIsALoss() throws IOException {
        log.endingAt(100).term = 2;
        assertThat(AckWatermark.decide(directory, Optional.of(WATERMARK), log, false)
                        .voteless())
                .isTrue();
    }

    @Test
    void onlyWhatIsCommittedIsWrittenDown() throws IOException {
        log.endingAt(100);
        log.last = 150;
        start().close(true);
        assertThat(written()).hasValue(WATERMARK);
        log.last = 100; // a new leader had the rest truncated
        assertThat(start().isVoteless()).isFalse();
    }

    @Test
    void theVoteComesBackWithTheLastEntryOfALeadersLog() throws IOException {
        write(WATERMARK);
        log.endingAt(50);
        LostEntryDetector detector = start();
        assertThat(detector.isVoteless()).isTrue();
        assertThat(eligibility(detector).problem()).isPresent();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("survives a crash").isTrue();

        log.term = 4;
        detector.received(4, new LeaderFields(TermIndex.valueOf(4, 200), null));
        detector.received(
                4, new LeaderFields(TermIndex.valueOf(4, 300), null)); // under load the leader's log grows as fast
        log.endingAt(199);
        detector.check();
        assertThat(detector.isVoteless()).isTrue();

        log.endingAt(200);
        await("the vote", () -> !detector.isVoteless());
        await("the candidacy", () -> mayStand);
        assertThat(eligibility(detector).problem()).isEmpty();
        assertThat(written()).hasValue(new AckWatermark(TermIndex.valueOf(4, 200), false, Map.of()));
    }

    @Test
    void aLeaderThatWasDeposedOrHasNoEntryOfItsOwnGivesNoVoteBack() throws IOException {
        write(WATERMARK);
        log.endingAt(50);
        LostEntryDetector detector = start();
        detector.received(2, new LeaderFields(TermIndex.valueOf(2, 40), null));
        detector.received(4, new LeaderFields(TermIndex.valueOf(3, 40), null));
        detector.check();
        assertThat(detector.isVoteless()).isTrue();
    }

    @Test
    void aLeaderMayNotReplaceWhatWasCommitted() throws IOException {
        write(WATERMARK);
        LostEntryDetector detector = start(log.endingAt(120));
        assertThat(detector.forbidsReplacing(101)).isFalse();
        assertThat(eligibility(detector).problem()).isEmpty();
        assertThat(detector.forbidsReplacing(100)).isTrue();
        assertThat(eligibility(detector).problem()).isPresent();

        log.endingAt(130);
        detector.check();
        assertThat(eligibility(detector).problem())
                .as("another leader has everything")
                .isEmpty();
    }

    @Test
    void theWatermarkCountsAsCommittedOnlyWhileTheLogHasItsEntry() throws IOException {
        write(WATERMARK);
        log.endingAt(50).last = 120;
        LostEntryDetector detector = start();
        assertThat(detector.lastCommitted()).isEqualTo(WATERMARK.end());
        log.last = 99;
        assertThat(detector.lastCommitted()).isEqualTo(TermIndex.valueOf(3, 50));
        log.last = 120;
        log.term = 4;
        assertThat(detector.lastCommitted()).isEqualTo(TermIndex.valueOf(4, 50));
    }

    @Test
    void aLeaderRemembersWhatOthersHaveAcknowledged() throws IOException {
        log.endingAt(100).last = 150;
        LostEntryDetector detector = start();
        detector.acknowledged("n2", TermIndex.valueOf(3, 60));
        detector.acknowledged("n3", TermIndex.valueOf(3, 120));
        detector.acknowledged("n4", TermIndex.valueOf(2, 80)); // in a log that has been replaced
        detector.close(true);

        LostEntryDetector later = start();
        assertThat(later.rememberedOf("n2")).isEqualTo(TermIndex.valueOf(3, 60));
        assertThat(later.rememberedOf("n3")).as("committed").isEqualTo(TermIndex.valueOf(3, 100));
        assertThat(later.rememberedOf("n4")).isNull();
        log.last = 90;
        assertThat(later.rememberedOf("n3")).as("no longer in this log").isNull();
    }

    @Test
    void aMemberThatWasRestoredWithItsFileLearnsItFromALeader() throws IOException {
        write(WATERMARK);
        log.endingAt(120);
        LostEntryDetector detector = start();
        detector.received(3, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 120)));
        assertThat(detector.isVoteless()).isFalse();
        detector.received(4, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 121)));
        assertThat(detector.isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("survives a crash").isTrue();
    }

    @Test
    void aLossThatCannotBeWrittenIsWrittenLater() throws IOException {
        write(WATERMARK);
        log.endingAt(120);
        LostEntryDetector detector = start();
        Path obstacle = Files.createDirectory(directory.resolve(LostEntryDetector.FILE_NAME + ".new"));
        detector.received(4, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 121)));
        assertThat(detector.isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("the disk refuses").isFalse();

        Files.delete(obstacle);
        detector.check();
        assertThat(written().orElseThrow().voteless()).isTrue();
    }

    @Test
    void everyFlippedBitAndEveryCutIsNoticed() {
        AckWatermark watermark = new AckWatermark(
                TermIndex.valueOf(3, 100), true, Map.of("n2", TermIndex.valueOf(3, 99), "n3", TermIndex.valueOf(2, 7)));
        byte[] good = watermark.encode().array();
        assertThat(AckWatermark.decode(ByteBuffer.wrap(good))).hasValue(watermark);
        for (int bit = 0; bit < good.length * 8; bit++) {
            byte[] bad = good.clone();
            bad[bit / 8] ^= (byte) (1 << (bit % 8));
            assertThat(AckWatermark.decode(ByteBuffer.wrap(bad))).isEmpty();
        }
        for (int length = 0; length < good.length; length++) {
            assertThat(AckWatermark.decode(ByteBuffer.wrap(Arrays.copyOf(good, length))))
                    .isEmpty();
        }
    }

    @Test
    void anAbstentionLastsAsLongAsItsReasonAndIsNotStored() throws IOException {
        LostEntryDetector detector = start(log.endingAt(100));
        damage = new DamageFacts(true, true, false, false, false, true);
        assertThat(eligibility(detector).whyNoVote()).hasValue(VotingRule.DAMAGED_LOG.reason());
        assertThat(eligibility(detector).problem()).hasValue(VotingRule.DAMAGED_LOG.reason());
        detector.check();
        assertThat(mayStand).isFalse();
        assertThat(written()).hasValue(WATERMARK);

        damage = DamageFacts.NONE;
        detector.check();
        assertThat(mayStand).isTrue();
        assertThat(eligibility(detector).problem()).isEmpty();
    }

    @Test
    void aForfeitedVoteIsWithheldAlthoughTheLogIsWhole() throws IOException {
        write(WATERMARK);
        LostEntryDetector.forfeitVote(directory);

        assertThat(start(log.endingAt(100)).isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written()).hasValue(WATERMARK.withVoteless(true));
    }

    private LostEntryDetector start() throws IOException {
        return start(log);
    }

    private LostEntryDetector start(LostEntryDetector.Log of) throws IOException {
        close();
        LostEntryDetector detector = new LostEntryDetector(directory);
        open = detector;
        detector.open(of, false, eligibility(detector));
        return detector;
    }

    private Eligibility eligibility(LostEntryDetector detector) {
        MembershipFacts voter = new MembershipFacts(true, false, false, false, true, false);
        return new Eligibility(detector, () -> voter, () -> damage, allowed -> mayStand = allowed);
    }

    private void write(AckWatermark watermark) throws IOException {
        DurableFiles.replace(directory.resolve(LostEntryDetector.FILE_NAME), watermark.encode());
    }

    private Optional<AckWatermark> written() throws IOException {
        return AckWatermark.decode(ByteBuffer.wrap(Files.readAllBytes(directory.resolve(LostEntryDetector.FILE_NAME))));
    }
}
