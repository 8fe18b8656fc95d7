package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares a state that pages its extents with one that keeps them all in the heap. */
@Tag("full")
class ArchivePagesTest {
    private static final int LOGS = 4;
    private static final int LENGTH = 1_000;

    private final InMemory paged = new InMemory();
    private final InMemory plain = new InMemory();
    private final PagePlanner planner = new PagePlanner(0, 1, 4096);
    private long packs;

    private static final class InMemory extends PagedArchive {
        final Map<Long, ByteBuffer> wal = new HashMap<>();

        @Override
        void store(long lsn, ByteBuffer command) {
            assertThat(command.remaining()).isLessThan(4096);
            wal.put(lsn, command);
        }

        @Override
        ByteBuffer read(long lsn) throws IOException {
            return Optional.ofNullable(wal.get(lsn))
                    .orElseThrow(() -> new IOException("lost"))
                    .duplicate();
        }

        void cleanAndRestart() throws Exception {
            Set<Long> live = new HashSet<>();
            state.batches().eachBatch(0, Long.MAX_VALUE, (_, batch) -> live.add(batch.lsn()));
            wal.keySet().retainAll(live);
            var image = new ByteArrayOutputStream();
            state.save(image);
            state = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        }
    }

    @BeforeEach
    void create() throws IOException {
        paged.create(LOGS);
        plain.create(LOGS);
    }

    static LongStream seeds() {
        return LongStream.range(0, 10);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void pagesChangeNeitherTheExtentsNorWhichPacksAreNeeded(long seed) throws Exception {
        var random = new Random(seed);
        List<Command> late = new ArrayList<>();
        for (int step = 0; step < 200; step++) {
            long log = random.nextInt(1, LOGS + 1);
            switch (random.nextInt(10)) {
                case 0 -> both(new Command.Trim("log-" + log, log, random.nextLong(1 + end(log))));
                case 1 -> rewrite(random);
                case 2 -> paged.cleanAndRestart();
                case 3 -> planner.next(paged.reader(), paged.nowMs).ifPresent(late::add);
                case 4 ->
                    paged.apply(
                            late.isEmpty()
                                    ? new Command.ChangePages(List.of())
                                    : late.get(random.nextInt(late.size())));
                case 5 -> settleAndCompare();
                default -> archive(random.nextInt(8), log, log % LOGS + 1);
            }
            assertThat(paged.extents(log)).isEqualTo(plain.extents(log));
            assertThat(Set.copyOf(paged.state.archive().neededPacks())
                            .containsAll(plain.state.archive().neededPacks()))
                    .isTrue();
        }
        for (long log = 1; log <= LOGS; log++) {
            both(new Command.Delete("log-" + log, log));
        }
        settleAndCompare();
        both(new Command.SweepPacks(1, 1, PackId.NONE));
        both(new Command.SweepPacks(2, 1, PackId.NONE));
        assertThat(paged.state.archive().packCount()).isZero();
        assertThat(paged.state.batches().neededLsn()).as("no page is left").isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    @Test
    void aSearchReportsAnUnreadablePage() throws Exception {
        archive(100, 1, 2);
        settleAndCompare();
        paged.wal.clear();
        var search = new ExtentSearch(List.of(new PackId(1, 1), new PackId(1, packs)));

        assertThat(search.step(paged.reader())).isTrue();

        assertThat(search.failure()).isPresent();
    }

    @Test
    void retentionCutsAtTheSameExtent() throws Exception {
        archive(100, 1, 2);
        settleAndCompare();
        assertThat(paged.state.archive().extents(1).list()).hasSizeLessThan(10);
        both(new Command.Configure(0, "log-1", 1, false, Map.of(LogPolicy.Setting.MAX_AGE_MS, 47L)));
        both(new Command.Configure(0, "log-2", 2, false, Map.of(LogPolicy.Setting.MAX_BYTES, 32_500L)));
        for (PagedArchive state : List.of(plain, paged, paged)) {
            for (Command command : state.state.retention().expiry(paged.nowMs, 10)) {
                state.apply(command);
            }
            paged.page(planner);
        }
        assertThat(paged.extents(1)).hasSize(48).isEqualTo(plain.extents(1));
        assertThat(paged.extents(2)).hasSize(33).isEqualTo(plain.extents(2));
    }

    @Test
    void aDeletedLogKeepsItsPagesUntilItIsForgotten() throws Exception {
        archive(40, 1);
        settleAndCompare();
        List<Extent> before = plain.extents(1);
        both(new Command.Delete("log-1", 1));
        settleAndCompare();
        paged.cleanAndRestart();

        paged.state
                .deletedLogs()
                .reveal(
                        "log-1",
                        paged.state.deletedLogs().keptAs("log-1").getFirst().id());
        assertThat(paged.extents(1)).isEqualTo(before);
    }

    @Test
    void aLostPageKeepsItsPacksAndHoldsUpNoOtherLog() throws Exception {
        archive(10, 1);
        paged.page(planner);
        paged.wal.clear();
        both(new Command.Delete("log-1", 1));
        archive(10, 2);

        paged.apply(planner.next(paged.reader(), 0).orElseThrow());
        assertThat(planner.failure()).isPresent();
        assertThat(paged.state.archive().extents(2).inHeap()).isEmpty();
        assertThat(paged.state.archive().neededPacks()).hasSize(20);
    }

    @Test
    void manyLostPagesHoldUpNeitherLaterPagesNorTheirOwnLog() throws Exception {
        archive(3_000, 1);
        archive(3, 3);
        paged.page(planner);
        paged.wal.clear();
        assertThat(paged.state.archive().extents(1).list()).hasSizeGreaterThan(128);
        archive(10, 2);
        paged.page(planner);
        both(new Command.Delete("log-1", 1));
        both(new Command.Delete("log-2", 2));
        archive(3, 3);
        for (int round = 0; round < 10; round++) {
            paged.apply(planner.next(paged.reader(), paged.nowMs).orElse(new Command.ChangePages(List.of())));
        }

        assertThat(paged.state.archive().neededPacks()).hasSize(3_006);
        assertThat(paged.state.archive().extents(3).inHeap()).isEmpty();
    }

    private void settleAndCompare() throws IOException {
        paged.page(planner);
        paged.page(planner); // the first round may have continued an outdated search
        assertThat(paged.state.archive().packsWithDeadBytes())
                .isEqualTo(plain.state.archive().packsWithDeadBytes());
    }

    private long end(long log) {
        return Math.max(
                plain.state.logs().describe(log).orElseThrow().startOffset(),
                plain.state.archive().extents(log).endOffset());
    }

    private void archive(int count, long... logs) throws IOException {
        for (int i = 0; i < count; i++) {
            long timeMs = ++paged.nowMs;
            publish(LongStream.of(logs)
                    .mapToObj(log -> Map.entry(
                            log,
                            new BatchSummary(end(log), end(log) + 5, LENGTH, timeMs, timeMs, Long.MIN_VALUE, timeMs)))
                    .toList());
        }
    }

    private void rewrite(Random random) throws IOException {
        var pack = new PackId(1, random.nextLong(packs + 1));
        var search = new ExtentSearch(List.of(pack));
        assertThat(search.step(paged.reader())).isTrue();
        List<Extent> found = search.found().firstEntry().getValue();
        assertThat(found)
                .isEqualTo(plain.state.logs().ids().stream()
                        .flatMap(log -> plain.state.archive().extents(log).inHeap().stream())
                        .filter(extent -> extent.pack().equals(pack))
                        .toList());
        for (Command command : planner.takeOut(paged.reader(), found).stream().toList()) {
            paged.apply(command);
        }
        if (!found.isEmpty()) {
            publish(found.stream()
                    .map(extent -> Map.entry(extent.logId(), extent.batches()))
                    .toList());
        }
    }

    private void publish(List<Map.Entry<Long, BatchSummary>> parts) throws IOException {
        var pack = new Pack(new PackId(1, ++packs), "h", LENGTH * parts.size(), 0);
        both(new Command.Archive(
                pack,
                parts.stream()
                        .map(part -> new Extent(
                                part.getKey(),
                                pack.id(),
                                LENGTH * parts.indexOf(part),
                                LENGTH,
                                1,
                                part.hashCode(),
                                part.getValue()))
                        .toList()));
    }

    private void both(Command command) throws IOException {
        assertThat(paged.apply(command)).isEqualTo(plain.apply(command)).isNotInstanceOf(Result.Rejected.class);
    }
}
