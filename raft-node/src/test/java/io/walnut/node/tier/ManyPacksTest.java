package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.config.TierConfig;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.testing.Await;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The leader's work with extents in pages, several uploads at a time, and a deadline for erasure. */
class ManyPacksTest {
    private static final Duration DEADLINE = TierSimulation.DELETE_DELAY.multipliedBy(4);
    private static final TierConfig CONFIG = TierSimulation.config(4096, 256, DEADLINE, 3, 0);

    private final TierSimulation sim = new TierSimulation(CONFIG);
    private final TierSimulation.Leader leader = sim.elect();
    private final ArchiveIndex archive = sim.state.archive();
    private final long a = sim.create("a");
    private final long b = sim.create("b");

    @AfterEach
    void close() {
        sim.close();
    }

    /** Each pack has both logs. */
    private void fill() {
        for (int i = 0; i < 30; i++) {
            sim.append(8, a, b);
            leader.archiveAll();
        }
        assertThat(archive.extents(a).inHeap()).hasSizeLessThan(3);
    }

    @Test
    void readsAndSearchesLookIntoPages() throws IOException {
        long beginMs = sim.nowMs;
        fill();
        sim.assertReadable();
        PageReader pages = sim.pages(leader.store);
        for (long timeMs = beginMs; timeMs < sim.nowMs; timeMs += 1_693) {
            assertThat(pages.offsetAt(a, timeMs)).isEqualTo(sim.model.batches().offsetAt(a, timeMs));
        }
        for (long from = 0; from < 400; from += 7) {
            long exact = sim.model.batches().skipToRecordTime(a, from, 400, 980).orElseThrow();
            assertThat(pages.skipToRecordTime(a, from, 400, 980).orElseThrow()).isBetween(from, exact);
        }
    }

    @Test
    void aDeletedLogLeavesSharedPacksWithinTheDeadline() throws IOException {
        fill();
        Set<String> before = Set.copyOf(sim.objects.keySet());
        sim.apply(new Command.Delete("b", b));
        sim.apply(new Command.Trim("a", a, 101));
        leader.runFor(DEADLINE);

        assertThat(sim.objects.keySet()).doesNotContainAnyElementsOf(before);
        assertThat(leader.problems.isUnavailable()).isFalse();
        sim.assertSettled();
    }

    @Test
    void theAlarmForALateRewriteEndsWithThatRewrite() {
        fill();
        sim.apply(new Command.Delete("b", b));
        leader.runFor(Duration.ofSeconds(5));
        sim.nowMs += DEADLINE.toMillis();
        leader.run();

        assertThat(archive.packsWithDeadBytes()).allMatch(usage -> usage.isUnused());
        assertThat(leader.problems.isUnavailable()).isFalse();
    }

    @Test
    void theLossOfAPagedPackIsAccepted() throws IOException {
        fill();
        Pack lost = archive.neededPacks().get(5);
        sim.objects.remove(lost.name());
        assertThat(leader.scrubber.verify(lost)).isFalse();
        assertThat(leader.problems.findings())
                .containsEntry(
                        lost,
                        new TierProblems.Finding(
                                true, List.of(new PackSalvage.Loss(a, 80, 96), new PackSalvage.Loss(b, 80, 96))));

        leader.work.rewriter.acceptLoss(leader.round(), lost, _ -> true);
        assertThat(archive.neededPacks()).doesNotContain(lost);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void threePacksOfOneLogAreUploadedAtATimeAndAnyMayFail(int failing) throws IOException {
        var together = new CountDownLatch(3);
        var uploads = new AtomicInteger();
        var overlapped = new AtomicInteger();
        leader.store.hooksLineage = false;
        leader.store.hook = point -> {
            int number = point.equals("before put") ? uploads.incrementAndGet() : Integer.MAX_VALUE;
            if (number <= 3) {
                together.countDown();
                overlapped.addAndGet(Uninterruptibles.awaitUninterruptibly(together, Duration.ofSeconds(30)) ? 1 : 0);
            }
            if (number == failing) {
                throw new IOException("refused");
            }
        };
        sim.append(500, a);
        leader.settle();

        assertThat(overlapped).hasValue(3);
        sim.assertSettled();
    }

    @Test
    void theSmallExtentsOfManyLogsAreFetchedTogether() {
        try (var slow = new TierSimulation(TierSimulation.config(1 << 20, 4096))) {
            TierSimulation.Leader own = slow.elect();
            long[] logs = IntStream.range(0, 200)
                    .mapToLong(i -> slow.create("log" + i))
                    .toArray();
            slow.append(1, logs);
            own.archiveAll();
            var requests = new AtomicInteger();
            own.store.hook = point -> requests.addAndGet(point.equals("before get") ? 1 : 0);
            slow.append(3, logs);
            own.archiveAll();

            assertThat(slow.state.archive().neededPacks()).hasSize(1);
            assertThat(requests).hasValueLessThan(10);
        }
    }

    @Test
    void archivingGoesOnDuringALongListing() throws IOException {
        for (int i = 1; i <= 2_000; i++) {
            sim.apply(new Command.Archive(new Pack(new PackId(0, i), sim.history, 1, 0), List.of()));
        }
        var listed = new CountDownLatch(1);
        leader.store.hooksLineage = false;
        leader.store.hook = point -> {
            if (point.equals("before list")) {
                assertThat(Uninterruptibles.awaitUninterruptibly(listed, Duration.ofMinutes(1)))
                        .isTrue();
            }
        };
        fill();
        assertThat(archive.packCount())
                .as("nothing is deleted before the listing")
                .isEqualTo(2_030);

        listed.countDown();
        Await.await("the unused packs are forgotten", () -> {
            leader.archiveAll();
            return archive.packCount() == 30;
        });
        assertThat(leader.problems.sharing()).isEmpty();
        sim.assertSettled();
    }

    @Test
    void aScrubContinuesAfterARestart(@TempDir Path directory) throws IOException {
        fill();
        Optional<Path> file = Optional.of(directory.resolve("position"));
        new ScrubPosition(file, Environment.system())
                .moveTo(archive.neededPacks().get(9).id());
        for (int expected : List.of(20, 30)) {
            var packs = new AtomicInteger();
            leader.scrubber.scrubAll(new ScrubPosition(file, Environment.system()), _ -> packs.incrementAndGet());
            assertThat(packs).hasValue(expected);
        }
    }
}
