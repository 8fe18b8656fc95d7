package io.walnut.node.tier;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.google.common.primitives.Bytes;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordHash;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class ColdReadTest {
    private static final Duration LONG = Duration.ofMinutes(1);
    private static final long SMALL_CACHE_BYTES = 12_000;

    private final TierSimulation sim = new TierSimulation(TierSimulation.SMALL);
    private final SteppedStore store = new SteppedStore(sim.objects);
    private final long log = sim.create("a");
    private final CompletableFuture<Boolean> answers = new CompletableFuture<>();

    /** The offsets below 200 are archived, and the 20 after them are local. */
    @BeforeEach
    void archive() {
        sim.append(100, log);
        sim.elect().archiveAll();
        sim.append(10, log);
        assertThat(sim.state.archive().extents(log).endOffset()).isEqualTo(200);
    }

    @AfterEach
    void close() {
        answers.complete(true);
        sim.close();
    }

    @Test
    void eachOffsetAndTimeIsFoundAsWithoutAnArchive() throws IOException {
        sim.apply(new Command.Trim("a", 0, 7));
        sim.apply(new Command.Rewind(1_000_700));
        PageReader pages = sim.pages(store);
        for (long offset = 0; offset < 220; offset++) {
            assertThat(pages.read(log, one(offset, null)))
                    .isEqualTo(sim.modelPages().read(log, one(offset, null)));
            long timeMs = 1_000_000 + 5 * offset;
            assertThat(pages.offsetAt(log, timeMs))
                    .isEqualTo(sim.model.batches().offsetAt(log, timeMs));
            long exact =
                    sim.model.batches().skipToRecordTime(log, offset, 220, 950).orElseThrow();
            assertThat(pages.skipToRecordTime(log, offset, 220, 950).orElseThrow())
                    .isBetween(offset, exact);
        }
        assertThat(sim.state.batches().highestRecordTime(log, 220))
                .isEqualTo(sim.model.batches().highestRecordTime(log, 220));
        assertThat(pages.skipToRecordTime(log, 0, 220, 1_000)).contains(220L);
    }

    @Test
    void hashIncludesArchivedRecordsUnlessItIsLocal() throws IOException {
        var all = new RecordHash.Position("", 0);
        assertThat(RecordHash.of(sim.pages(ArchiveReader.NONE), Long.MAX_VALUE, all, all, 1 << 20, true)
                        .records())
                .isEqualTo(20);
        for (long lsn : new long[] {50, Long.MAX_VALUE}) {
            assertThat(RecordHash.of(sim.pages(store), lsn, all, all, 1 << 20, false))
                    .isEqualTo(RecordHash.of(sim.modelPages(), lsn, all, all, 1 << 20, false));
        }
    }

    /** With the small cache, each block has a request of its own. */
    @ParameterizedTest
    @ValueSource(longs = {SMALL_CACHE_BYTES, 32 << 20})
    void wrongBytesOrAFailureAtAnyRequestNeverReachTheReader(long cacheBytes) throws IOException {
        List<UnaryOperator<byte[]>> faults =
                List.of(SteppedStore::flipped, bytes -> Arrays.copyOf(bytes, bytes.length - 1), _ -> {
                    throw new IllegalStateException("injected");
                });
        List<byte[]> responses = new CopyOnWriteArrayList<>();
        store.transfer = bytes -> {
            responses.add(bytes);
            return bytes;
        };
        List<RecordPage.Run> expected =
                TierSimulation.readAll(sim.pages(sim.reader(store, SMALL_CACHE_BYTES, LONG)), log);
        assertThat(responses).hasSizeGreaterThan(15);
        for (UnaryOperator<byte[]> fault : faults) {
            for (byte[] response : responses) {

                store.transfer = bytes ->
                        Arrays.equals(bytes, response) ? fault.apply(bytes) : withFaultyPart(bytes, response, fault);
                try (var reader = new ArchiveReader(store, cacheBytes, LONG, Environment.system())) {
                    assertThatThrownBy(() -> TierSimulation.readAll(sim.pages(reader), log))
                            .hasCauseInstanceOf(ArchiveUnavailableException.class);
                    assertThat(reader.recheck(sim.state.archive(), LONG)).isPresent();
                    store.transfer = UnaryOperator.identity();
                    assertThat(TierSimulation.readAll(sim.pages(reader), log)).isEqualTo(expected);
                    assertThat(reader.recheck(sim.state.archive(), LONG)).isEmpty();
                }
            }
        }
    }

    @Test
    void slowStoreGivesEmptyPagesAndDoesNotDelayLocalReads() throws IOException {
        store.hook = _ -> answers.join();
        PageReader pages = sim.pages(store);
        assertThat(pages.read(log, one(0, Duration.ofMillis(1)))).contains(RecordPage.empty(0));
        assertThat(pages.read(log, one(200, null)).orElseThrow().runs()).hasSize(1);
        answers.complete(true);
        assertThat(pages.read(log, one(0, LONG)).orElseThrow().runs()).hasSize(1);
    }

    @Test
    void silentStoreIsReportedUntilItAnswersAgain() {
        store.hook = _ -> answers.join();
        ArchiveReader reader = sim.reader(store, 1 << 20, Duration.ofMillis(100));
        assertThatThrownBy(() -> sim.pages(reader).read(log, one(0, LONG)))
                .hasCauseInstanceOf(ArchiveUnavailableException.class)
                .hasMessageContaining("no answer within 100ms");
        assertThat(reader.recheck(sim.state.archive(), Duration.ZERO)).isPresent();
        answers.complete(true);
        await(
                "the problem has ended",
                () -> reader.recheck(sim.state.archive(), Duration.ZERO).isEmpty());
    }

    @Test
    void readThatRacesWithTheReleaseOfTheLocalCopyGoesToTheStore() throws IOException {
        var pages = new PageReader(
                () -> sim.state,
                lsn -> {
                    sim.elect().archiveAll();
                    return sim.readCommand(lsn);
                },
                sim.reader(store, 1 << 20, LONG));
        assertThat(pages.read(log, one(200, null))).isEqualTo(sim.modelPages().read(log, one(200, null)));
        assertThat(sim.wal).isEmpty();
    }

    @Test
    void manyReadersShareATinyCache() throws Exception {
        PageReader pages = sim.pages(sim.reader(store, 8 << 10, LONG));
        try (ExecutorService readers = Executors.newCachedThreadPool()) {
            Callable<List<RecordPage.Run>> read = () -> TierSimulation.readAll(pages, log);
            for (Future<List<RecordPage.Run>> result : readers.invokeAll(Collections.nCopies(20, read))) {
                assertThat(result.get()).isEqualTo(TierSimulation.readAll(sim.modelPages(), log));
            }
        }
    }

    /** As a Kafka consumer does. The timeout is so long that the cache never takes a block for abandoned. */
    @Test
    void readerThatNeverWaitsGetsMoreLogsThanTheCacheHasBlocks() {
        try (var large = new TierSimulation(TierSimulation.config(4 << 20, 64 << 10))) {
            long[] logs = IntStream.range(0, 20)
                    .mapToLong(n -> large.create("log" + n))
                    .toArray();
            large.append(600, logs);
            large.elect().archiveAll();
            PageReader pages =
                    large.pages(large.reader(new SteppedStore(large.objects), 256 << 10, Duration.ofDays(1)));
            Set<Long> waiting = new HashSet<>(large.state.logs().ids());
            await("each log has delivered a page", () -> {
                waiting.removeIf(id -> assertDoesNotThrow(() -> pages.read(id, one(0, Duration.ZERO)))
                                .orElseThrow()
                                .nextOffset()
                        > 0);
                return waiting.isEmpty();
            });
        }
    }

    @Test
    void adjacentBlocksShareARequestAndAreFetchedOnce() throws IOException {
        try (var large = new TierSimulation(TierSimulation.config(4 << 20, 1 << 10))) {
            long id = large.create("large");
            large.append(2_000, id);
            large.elect().archiveAll();
            var counted = new SteppedStore(large.objects);
            var requests = new AtomicInteger();
            counted.hook = _ -> requests.incrementAndGet();

            assertThat(TierSimulation.readAll(large.pages(counted), id))
                    .isEqualTo(TierSimulation.readAll(large.modelPages(), id));
            assertThat(counted.fetchedBytes.get())
                    .isLessThanOrEqualTo(large.state.archive().packBytes());
            assertThat(counted.fetchedBytes.get() / requests.get()).isGreaterThan(4 << 10);
        }
    }

    @Test
    void blocksAreFetchedOneByOneIfLargerRequestsFail() throws IOException {
        var refused = new AtomicInteger();
        store.transfer = bytes -> {
            if (bytes.length > 1_000) {
                refused.incrementAndGet();
                throw new IllegalStateException("too slow");
            }
            return bytes;
        };
        PageReader pages = sim.pages(store);
        for (long offset = 0; offset < 200; offset++) {
            var query = new PageReader.Query(offset, 220, 220, 1, null, false, LONG);
            assertThat(pages.read(log, query)).isEqualTo(sim.modelPages().read(log, query));
        }
        assertThat(refused).hasPositiveValue();
    }

    /** The timeout is so long that the cache never takes a block for abandoned. */
    @Test
    void readAheadDoesNotKeepOutALargeBlock() throws IOException {
        try (var large = new TierSimulation(TierSimulation.config(4 << 20, 64 << 10))) {
            long id = large.create("large");
            large.append(850, id);
            large.elect().archiveAll();
            PageReader pages = large.pages(large.reader(new SteppedStore(large.objects), 64 << 10, Duration.ofDays(1)));
            assertThat(pages.read(id, new PageReader.Query(0, 1_700, 1_700, 1, null, false, LONG))
                            .orElseThrow()
                            .runs())
                    .hasSize(1);
        }
    }

    @Test
    void oneLogAmongAThousandCostsLessThanTwiceItsBytes() throws IOException {
        try (var large = new TierSimulation(TierSimulation.config(4 << 20, 1 << 20))) {
            long[] logs = IntStream.range(0, 1_000)
                    .mapToLong(n -> large.create("log" + n))
                    .toArray();
            large.append(20, logs);
            large.elect().archiveAll();
            var counted = new SteppedStore(large.objects);
            assertThat(TierSimulation.readAll(large.pages(counted), logs[500])).hasSize(20);
            long bytes = large.model.logs().details("log500").orElseThrow().bytes();
            assertThat(counted.fetchedBytes.get()).isBetween(bytes, bytes * 3 / 2);
        }
    }

    /** Which blocks share a request depends on timing, so a fault follows its block. */
    private static byte[] withFaultyPart(byte[] response, byte[] part, UnaryOperator<byte[]> fault) {
        int at = Bytes.indexOf(response, part);
        if (at >= 0) {
            byte[] faulty = fault.apply(part);
            System.arraycopy(faulty, 0, response, at + part.length - faulty.length, faulty.length);
        }
        return response;
    }

    private static PageReader.Query one(long offset, @Nullable Duration patience) {
        return new PageReader.Query(offset, 220, 1, 1, null, false, patience);
    }
}
