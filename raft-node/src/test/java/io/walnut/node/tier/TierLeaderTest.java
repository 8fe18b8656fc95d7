package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.pack.ArchivedBatch;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.pack.PackWriter;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.PageReader;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TierLeaderTest {
    private final TierSimulation sim = new TierSimulation(TierSimulation.SMALL);
    private final TierSimulation.Leader leader = sim.elect();
    private final ArchiveIndex archive = sim.state.archive();
    private final long a = sim.create("a");
    private final long b = sim.create("b");

    @AfterEach
    void close() {
        sim.close();
    }

    @Test
    void recordsWithinTheAgeOrSizeStayLocal() throws IOException {
        sim.configure("a", LogPolicy.Setting.KEEP_LOCAL_BYTES, 0);
        sim.configure("a", LogPolicy.Setting.KEEP_LOCAL_MS, 60_000);
        sim.configure("b", LogPolicy.Setting.KEEP_LOCAL_BYTES, 1_000);
        sim.append(50, a, b);
        sim.nowMs += 60_000;
        sim.append(5, a, b);
        leader.archiveAll();
        assertThat(archive.extents(a).endOffset()).isEqualTo(100);
        assertThat(sim.state.logs().details("b").orElseThrow().bytes()
                        - archive.extents(b).bytes())
                .isBetween(890L, 1_000L);
        sim.assertReadable();
    }

    /** The log may begin to index its keys before the pack is committed, and its history then depends on the slots. */
    @Test
    void anArchivedBatchKeepsItsPlaceWithinItsEntry() throws IOException {
        sim.apply(new Command.Upgrade(StateVersion.ARCHIVED_SLOTS));
        sim.append(1, a, b);
        leader.archiveAll();

        assertThat(archive.extents(b).endOffset()).isPositive();
        assertThat(sim.pages(leader.store).firstStored(b, 0).orElseThrow().slot())
                .isEqualTo(1);
    }

    @Test
    void smallBacklogWaitsUnlessADiskIsNearlyFull() {
        sim.append(10, a, b);
        leader.run();
        assertThat(sim.objects).isEmpty();
        sim.shortOfSpace = true;
        leader.run();
        assertThat(sim.wal).isEmpty();
    }

    @Test
    void slowLogHasFewExtentsAndFewUploadsOfEachRecord() throws IOException {
        try (var large = new TierSimulation(TierSimulation.config(4 << 20, 1 << 20))) {
            TierSimulation.Leader own = large.elect();
            long log = large.create("slow");
            for (int i = 0; i < 300; i++) {
                large.append(1, log);
                own.archiveAll();
            }
            Extents extents = large.state.archive().extents(log);
            assertThat(extents.inHeap()).hasSizeLessThan(9);
            assertThat(own.packs.uploadedBytes.sum()).isLessThan(12 * extents.bytes());
            own.settle();
            large.assertSettled();
        }
    }

    @Test
    void openTransactionStaysLocalAndAnAbortedOneIsAGap() throws IOException {
        ProducerEpoch producer =
                ((Result.Initialized) sim.apply(new Command.InitTransactions(sim.nowMs, "t", 1, 7, null))).producer();
        sim.append(3, a);
        sim.apply(new Command.JoinTransaction(sim.nowMs, "t", producer, List.of(a)));
        sim.apply(new Command.Append(sim.nowMs, List.of(sim.batch(a, 7, 0).inTransaction())));
        sim.append(3, a);
        leader.archiveAll();
        assertThat(archive.extents(a).endOffset()).isEqualTo(6);
        sim.apply(new Command.EndTransaction(sim.nowMs, "t", producer, false));
        sim.append(3, a);
        leader.settle();
        sim.assertSettled();
        assertThat(TierSimulation.readAll(sim.pages(leader.store), a)).hasSize(9);
    }

    @Test
    void retryOfAnArchivedBatchIsADuplicate() {
        var append = new Command.Append(sim.nowMs, List.of(sim.batch(a, 7, 0)));
        sim.apply(append);
        leader.archiveAll();
        assertThat(sim.wal).isEmpty();
        assertThat(sim.apply(append))
                .isEqualTo(new Result.Appends(List.of(new Result.Appended(0, 2, append.timestampMs(), true))));
    }

    @Test
    void alteredLocalBatchIsNotArchivedAndStopsOnlyItsLog() throws IOException {
        sim.append(5, a);
        long lsn = sim.wal.lastKey();
        sim.append(200, a, b);
        ByteBuffer entry = sim.readCommand(lsn);
        Runnable flip = () -> entry.put(entry.limit() - 1, (byte) ~entry.get(entry.limit() - 1));
        flip.run();
        leader.settle();
        assertThat(archive.extents(a).endOffset()).isEqualTo(8);
        assertThat(archive.extents(b).endOffset()).isEqualTo(400);
        assertThat(leader.problems.isUnavailable()).isTrue();
        flip.run();
        leader.settle();
        sim.assertSettled();
        assertThat(leader.problems.isUnavailable()).isFalse();
    }

    @Test
    void acceptedLossIsStillReportedAfterArchiving() throws IOException {
        sim.append(2, a);
        sim.lostLsns.add(sim.wal.firstKey());
        leader.archiveAll();
        assertThat(sim.wal).isEmpty();
        PageReader pages = sim.pages(leader.store);
        assertThatThrownBy(() -> TierSimulation.readAll(pages, a)).hasCauseInstanceOf(AcceptedLossException.class);
        assertThat(pages.read(a, new PageReader.Query(2, 4, 2, 1, null))
                        .orElseThrow()
                        .runs())
                .hasSize(1);
    }

    @Test
    void retentionRemovesTheSameRecordsAsWithoutAnArchive() throws IOException {
        sim.append(150, a, b);
        long lastMs = sim.nowMs;
        leader.archiveAll();
        for (int left = 140; left >= 0; left -= 5) {
            sim.nowMs += 5_000;
            sim.configure("a", LogPolicy.Setting.MAX_AGE_MS, sim.nowMs - lastMs + 10L * left);
            sim.configure("b", LogPolicy.Setting.MAX_BYTES, 1 + 60L * left);
            sim.state.retention().expiry(sim.nowMs, 10).forEach(sim::apply);
            sim.model.retention().expiry(sim.nowMs, 10).forEach(command -> sim.model.apply(0, command.encode()));
            leader.run();
            leader.run();
            assertThat(sim.state.logs().list("", "", 2))
                    .isEqualTo(sim.model.logs().list("", "", 2));
        }
        assertThat(sim.state.logs().describe(b).orElseThrow().startOffset()).isEqualTo(298);
        sim.assertReadable();
    }

    @Test
    void unusedPackIsDeletedOnlyAfterTheDelay() {
        sim.append(5, a);
        leader.settle();
        sim.apply(new Command.Delete("a", 0));
        leader.runFor(TierSimulation.DELETE_DELAY.minusSeconds(5));
        assertThat(sim.objects).hasSize(1);
        leader.runFor(Duration.ofSeconds(10));
        assertThat(sim.objects).isEmpty();
    }

    @Test
    void eachUnusedPackWaitsForADelayOfItsOwn() {
        sim.append(5, a);
        leader.settle();
        sim.append(5, b);
        leader.settle();
        assertThat(sim.objects).hasSize(2);

        sim.apply(new Command.Delete("a", 0));
        leader.runFor(TierSimulation.DELETE_DELAY.dividedBy(2));
        sim.apply(new Command.Delete("b", 0));
        leader.runFor(TierSimulation.DELETE_DELAY.minusSeconds(5));
        assertThat(sim.objects).hasSize(1);
        leader.runFor(Duration.ofSeconds(10));
        assertThat(sim.objects).isEmpty();
    }

    /** A new leader first bars the ids of its predecessor, which also notes the time in unused packs. */
    @ParameterizedTest
    @CsvSource({"false", "true"})
    void slowRoundDoesNotShortenTheDelay(boolean newLeader) {
        sim.append(5, a);
        leader.settle();
        TierSimulation.Leader slow = newLeader ? sim.elect() : leader;
        sim.nowMs += TierSimulation.DELETE_DELAY.toMillis();
        TierMember.Round begun = slow.round();

        sim.nowMs += TierSimulation.DELETE_DELAY.toMillis();
        sim.apply(new Command.Delete("a", 0));
        slow.work.run(begun);

        slow.runFor(TierSimulation.DELETE_DELAY.minusSeconds(5));
        assertThat(sim.objects).hasSize(1);
        slow.runFor(Duration.ofSeconds(10));
        assertThat(sim.objects).isEmpty();
    }

    /** A store refuses to decrypt with a wrong key file, and is empty at a wrong location. A takeover changes the history. */
    @ParameterizedTest
    @CsvSource({"first, true", "first, false", "second, true", "second, false"})
    void nothingIsArchivedWhileTheEarlierPacksCannotBeRead(String history, boolean wrongKey) throws IOException {
        sim.append(2, a);
        leader.archiveAll();
        Map<String, byte[]> earlier = Map.copyOf(sim.objects);
        sim.history = history;
        TierSimulation.Leader mistaken = sim.elect();
        if (wrongKey) {
            mistaken.store.refused = Collections.max(earlier.keySet());
        } else {
            sim.objects.clear();
        }
        sim.append(2, b);
        mistaken.archiveAll();
        assertThat(sim.state.archive().extents(b).endOffset()).isZero();
        assertThat(mistaken.problems.isUnavailable()).isTrue();

        sim.objects.putAll(earlier);
        sim.elect().archiveAll();
        assertThat(sim.state.archive().extents(b).endOffset()).isEqualTo(4);
        sim.assertReadable();
    }

    @Test
    void clusterWithANewHistoryCopiesThePacksOfItsSourceAndDeletesNone() throws IOException {
        sim.append(100, a, b);
        leader.settle();
        Set<String> source = Set.copyOf(sim.objects.keySet());
        sim.history = "second";
        sim.apply(new Command.Delete("b", 0));
        sim.elect().settle();
        assertThat(sim.objects.keySet()).containsAll(source);
        sim.objects.keySet().removeAll(source);
        sim.assertSettled();
    }

    @Test
    void scrubReportsADamagedPackUntilItIsPutBack() throws IOException {
        sim.append(100, a);
        leader.archiveAll();
        Pack pack = archive.neededPacks().getFirst();
        var scrubber = new PackScrubber(
                leader::extents, leader.packs, leader.problems, TierSimulation.SMALL, Optional.empty());
        sim.objects.computeIfPresent(pack.name(), (_, bytes) -> SteppedStore.flipped(bytes));
        for (int second = 0; second < 10; second++) {
            scrubber.step(second * 1_000L, true);
        }
        leader.settle();
        assertThat(leader.problems.damagedPacks()).containsExactly(pack);
        sim.objects.computeIfPresent(pack.name(), (_, bytes) -> SteppedStore.flipped(bytes));
        scrubber.step(20_000, false);
        assertThat(leader.problems.hasDamage()).isFalse();
        sim.assertSettled();
    }

    @ParameterizedTest
    @CsvSource({"0", "1", "2"})
    void scrubReachesEveryPack(int damaged) throws IOException {
        for (String name : List.of("c", "d", "e", "f")) {
            sim.append(5, sim.create(name));
            leader.archiveAll();
        }
        Pack pack = archive.neededPacks().get(damaged);
        sim.objects.computeIfPresent(pack.name(), (_, bytes) -> SteppedStore.flipped(bytes));
        var scrubber = new PackScrubber(
                leader::extents, leader.packs, leader.problems, TierSimulation.SMALL, Optional.empty());

        for (int second = 0; second < 10; second++) {
            scrubber.step(second * 1_000L, true);
        }

        assertThat(leader.problems.damagedPacks()).containsExactly(pack);
    }

    @Test
    void aLeaderThatResignsLeavesItsAlarmsToTheNext() {
        leader.problems.foreignMark("mark");
        leader.problems.foreignPack("pack");

        leader.work.resign();

        assertThat(leader.problems.sharing()).isEmpty();
    }

    @Test
    void aSearchForTheHighestRecordTimeOfAnExtentStopsThere() {
        sim.append(5, a);
        leader.archiveAll();
        long highestMs = sim.state.batches().highestRecordTime(a, 10).orElseThrow();

        assertThat(sim.state.batches().skipToRecordTime(a, 0, 10, highestMs)).contains(0L);
        assertThat(sim.state.batches().skipToRecordTime(a, 0, 10, highestMs + 1))
                .contains(10L);
    }

    @Test
    void trimPastADamagedBlockLetsTheRestMoveToANewPack() throws IOException {
        sim.append(20, a);
        leader.archiveAll();
        sim.objects.replaceAll((_, bytes) -> SteppedStore.flipped(bytes));
        sim.apply(new Command.Trim("a", 0, 38));
        leader.settle();
        sim.assertSettled();
    }

    @Test
    void leaderThatCannotCommitStopsUploading() {
        sim.append(20, a);
        leader.store.hook = point -> {
            if (point.equals("before commit") && !sim.objects.isEmpty()) {
                throw new IOException("no majority");
            }
        };
        leader.settle();
        assertThat(sim.objects).hasSize(1);
    }

    @Test
    void packThatTheStoreRefusesStopsNeitherArchivingNorRewriting() {
        sim.append(1, sim.create("readable"));
        leader.archiveAll();
        sim.append(2, a, b);
        leader.archiveAll();
        Pack refused = archive.neededPacks().getLast();
        leader.store.refused = refused.name();
        sim.append(2, a, b);
        leader.archiveAll();
        assertThat(sim.wal).isEmpty();
        sim.apply(new Command.Delete("b", 0));
        leader.settle();
        assertThat(archive.packsWithDeadBytes()).extracting(PackUsage::pack).containsExactly(refused);
    }

    @Test
    void nothingIsArchivedUntilMostVotersShareTheDirectory() throws IOException {
        sim.voters = List.of("n1", "n2", "n3");
        leader.packs.announce(sim.history, "n1");
        sim.append(2, a);
        leader.archiveAll();
        assertThat(archive.packCount()).isZero();
        assertThat(leader.problems.isUnavailable()).isTrue();
        leader.packs.announce(sim.history, "n3");
        leader.archiveAll();
        assertThat(sim.wal).isEmpty();
    }

    @Test
    void hangingRequestIsReportedWhileItWaits() {
        List<Boolean> reported = new ArrayList<>();
        leader.store.hook =
                _ -> reported.add(leader.packs.hanging(Duration.ZERO).isPresent());
        leader.run();
        assertThat(reported).contains(true);
        assertThat(leader.packs.hanging(Duration.ZERO)).isEmpty();
    }

    @Test
    void packHasTheDocumentedBytes() {
        var extent = new ExtentWriter(1, 2, 512);
        extent.add(new ArchivedBatch(
                new BatchLocation(9, 0, 2, 1, 5, 1, new RecordTimes(4, true)), 7, ByteBuffer.wrap(new byte[] {'x'})));
        String block = "09020105" + "0301" + "01" + "00000007" + "78";
        byte[] expected = HexFormat.of()
                .parseHex("575041434b01" + "0000000000000001" + "00000001" + "0000000c"
                        + "%08x"
                                .formatted(PackWriter.crc32c(
                                        ByteBuffer.wrap(HexFormat.of().parseHex(block))))
                        + "%016x%016x%016x%016x%016x%016x%016x".formatted(2, 3, 1, 5, 5, 4, 5) + block);
        assertThat(PackWriter.encode(new PackId(1, 1), "h", List.of(extent)).bytes())
                .isEqualTo(ByteBuffer.wrap(expected));
    }

    @Test
    void aSingleMemberDoesNotArchiveIntoAnEmptyMountPoint() {
        sim.voters = List.of("n1");
        sim.append(2, a);
        leader.archiveAll();
        var volume = Map.copyOf(sim.objects);
        sim.objects.clear();
        sim.append(2, b);
        leader.archiveAll();
        assertThat(sim.objects).isEmpty();
        assertThat(leader.problems.isUnavailable()).isTrue();
        sim.objects.putAll(volume);
        leader.archiveAll();
        assertThat(sim.wal).isEmpty();
    }
}
