package io.walnut.node.raft.vote;

import static io.walnut.node.raft.LoopbackCluster.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.vote.StartRefusedException.Reason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class LostEntryDetectorTest {
    private static final AckWatermark PROMISED = new AckWatermark(TermIndex.valueOf(3, 100), false, Map.of());

    @TempDir
    Path directory;

    private final FakeLog log = new FakeLog();
    private volatile boolean mayStand = true;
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
            Optional<AckWatermark> promised,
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
        Optional<AckWatermark> promised = Optional.of(PROMISED);
        Optional<AckWatermark> voteless = Optional.of(PROMISED.withVoteless(true));
        return Stream.of(
                new Row("nothing promised", Optional.of(AckWatermark.NONE), 50, false, false, null),
                new Row("nothing promised, alone", Optional.of(AckWatermark.NONE), -1, true, false, null),
                new Row("the log reaches the promise", promised, 100, false, false, null),
                new Row("the log reaches the promise, alone", promised, 120, true, false, null),
                new Row("the log ends before it", promised, 99, false, true, null),
                new Row("the log ends before it, alone", promised, 99, true, false, Reason.RECORDS_LOST),
                new Row("an empty log", promised, -1, false, true, null),
                new Row("stopped while it caught up", voteless, 120, false, true, null),
                new Row("a damaged file", Optional.empty(), 120, false, true, null),
                new Row("a damaged file, alone", Optional.empty(), 120, true, false, Reason.PROMISE_DAMAGED));
    }

    @ParameterizedTest
    @MethodSource("rows")
    void everyRowOfTheTable(Row row) throws IOException {
        log.endingAt(row.logEnd());
        if (row.refusal() == null) {
            assertThat(AckWatermark.decide(directory, row.promised(), log, row.alone())
                            .voteless())
                    .isEqualTo(row.voteless());
        } else {
            assertThatThrownBy(() -> AckWatermark.decide(directory, row.promised(), log, row.alone()))
                    .isInstanceOfSatisfying(
                            StartRefusedException.class,
                            e -> assertThat(e.reason()).isEqualTo(row.refusal()))
                    .hasMessageContaining("delete this file");
        }
    }

    @Test
    void anEntryOfAnotherTermAtThePromisedPlaceIsALoss() throws IOException {
        log.endingAt(100).term = 2;
        assertThat(AckWatermark.decide(directory, Optional.of(PROMISED), log, false)
                        .voteless())
                .isTrue();
    }

    @Test
    void onlyWhatIsCommittedIsWrittenDown() throws IOException {
        log.endingAt(100);
        log.last = 150;
        start().close(true);
        assertThat(written()).hasValue(PROMISED);
        log.last = 100; // a new leader had the rest truncated
        assertThat(start().isVoteless()).isFalse();
    }

    @Test
    void theVoteComesBackWithTheLastEntryOfALeadersLog() throws IOException {
        write(PROMISED);
        log.endingAt(50);
        LostEntryDetector keeper = start();
        assertThat(keeper.isVoteless()).isTrue();
        assertThat(keeper.problem()).isPresent();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("survives a crash").isTrue();

        log.term = 4;
        keeper.heard(4, new LeaderFields(TermIndex.valueOf(4, 200), null));
        keeper.heard(4, new LeaderFields(TermIndex.valueOf(4, 300), null)); // under load the leader's log grows as fast
        log.endingAt(199);
        keeper.check();
        assertThat(keeper.isVoteless()).isTrue();

        log.endingAt(200);
        await("the vote", () -> !keeper.isVoteless());
        await("the candidacy", () -> mayStand);
        assertThat(keeper.problem()).isEmpty();
        assertThat(written()).hasValue(new AckWatermark(TermIndex.valueOf(4, 200), false, Map.of()));
    }

    @Test
    void aLeaderThatWasDeposedOrHasNoEntryOfItsOwnGivesNoVoteBack() throws IOException {
        write(PROMISED);
        log.endingAt(50);
        LostEntryDetector keeper = start();
        keeper.heard(2, new LeaderFields(TermIndex.valueOf(2, 40), null));
        keeper.heard(4, new LeaderFields(TermIndex.valueOf(3, 40), null));
        keeper.check();
        assertThat(keeper.isVoteless()).isTrue();
    }

    @Test
    void aLeaderMayNotReplaceWhatWasCommitted() throws IOException {
        write(PROMISED);
        LostEntryDetector keeper = start(log.endingAt(120));
        assertThat(keeper.forbidsReplacing(101)).isFalse();
        assertThat(keeper.problem()).isEmpty();
        assertThat(keeper.forbidsReplacing(100)).isTrue();
        assertThat(keeper.problem()).isPresent();

        log.endingAt(130);
        keeper.check();
        assertThat(keeper.problem()).as("another leader has everything").isEmpty();
    }

    @Test
    void aLeaderRemembersWhatOthersHaveAcknowledged() throws IOException {
        log.endingAt(100).last = 150;
        LostEntryDetector keeper = start();
        keeper.acknowledged("n2", TermIndex.valueOf(3, 60));
        keeper.acknowledged("n3", TermIndex.valueOf(3, 120));
        keeper.acknowledged("n4", TermIndex.valueOf(2, 80)); // in a log that has been replaced
        keeper.close(true);

        LostEntryDetector later = start();
        assertThat(later.rememberedOf("n2")).isEqualTo(TermIndex.valueOf(3, 60));
        assertThat(later.rememberedOf("n3")).as("committed").isEqualTo(TermIndex.valueOf(3, 100));
        assertThat(later.rememberedOf("n4")).isNull();
        log.last = 90;
        assertThat(later.rememberedOf("n3")).as("no longer in this log").isNull();
    }

    @Test
    void aMemberThatWasSetBackWithItsFileLearnsItFromALeader() throws IOException {
        write(PROMISED);
        log.endingAt(120);
        LostEntryDetector keeper = start();
        keeper.heard(3, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 120)));
        assertThat(keeper.isVoteless()).isFalse();
        keeper.heard(4, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 121)));
        assertThat(keeper.isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("survives a crash").isTrue();
    }

    @Test
    void aLossThatCannotBeWrittenIsWrittenLater() throws IOException {
        write(PROMISED);
        log.endingAt(120);
        LostEntryDetector keeper = start();
        Path obstacle = Files.createDirectory(directory.resolve(LostEntryDetector.FILE_NAME + ".new"));
        keeper.heard(4, new LeaderFields(TermIndex.valueOf(3, 300), TermIndex.valueOf(3, 121)));
        assertThat(keeper.isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written().orElseThrow().voteless()).as("the disk refuses").isFalse();

        Files.delete(obstacle);
        keeper.check();
        assertThat(written().orElseThrow().voteless()).isTrue();
    }

    @Test
    void everyFlippedBitAndEveryCutIsNoticed() {
        AckWatermark promise = new AckWatermark(
                TermIndex.valueOf(3, 100), true, Map.of("n2", TermIndex.valueOf(3, 99), "n3", TermIndex.valueOf(2, 7)));
        byte[] good = promise.encode().array();
        assertThat(AckWatermark.decode(ByteBuffer.wrap(good))).hasValue(promise);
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
        AtomicReference<Optional<String>> reason = new AtomicReference<>(Optional.of("damaged"));
        LostEntryDetector keeper = start(log.endingAt(100));
        keeper.abstainWhile(reason::get);
        assertThat(keeper.whyNoVote()).hasValue("damaged");
        assertThat(keeper.problem()).hasValue("damaged");
        keeper.check();
        assertThat(mayStand).isFalse();
        assertThat(written()).hasValue(PROMISED);

        reason.set(Optional.empty());
        keeper.check();
        assertThat(mayStand).isTrue();
        assertThat(keeper.problem()).isEmpty();
    }

    @Test
    void aForfeitedVoteIsWithheldAlthoughTheLogIsWhole() throws IOException {
        write(PROMISED);
        LostEntryDetector.forfeitVote(directory);

        assertThat(start(log.endingAt(100)).isVoteless()).isTrue();
        assertThat(mayStand).isFalse();
        assertThat(written()).hasValue(PROMISED.withVoteless(true));
    }

    private LostEntryDetector start() throws IOException {
        return start(log);
    }

    private LostEntryDetector start(LostEntryDetector.Log of) throws IOException {
        close();
        LostEntryDetector keeper = new LostEntryDetector(directory);
        open = keeper;
        keeper.open(of, false, allowed -> mayStand = allowed);
        return keeper;
    }

    private void write(AckWatermark promise) throws IOException {
        DurableFiles.replace(directory.resolve(LostEntryDetector.FILE_NAME), promise.encode());
    }

    private Optional<AckWatermark> written() throws IOException {
        return AckWatermark.decode(ByteBuffer.wrap(Files.readAllBytes(directory.resolve(LostEntryDetector.FILE_NAME))));
    }
}
