package io.walnut.wal.logs.machine;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.QuietLog;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.index.IndexFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Indexes that get the same commands rebuild each other's lost files. One that keeps everything in the heap is the model. */
@ExtendWith(QuietLog.class)
class IndexRebuildTest {
    private static final long SEED = Long.getLong("walnut.seed", 20_261_226);
    private static final int WHOLE_FILE = -1;

    private final Random random = new Random(SEED);
    private final List<Command> commands = new ArrayList<>();
    private final LogStateMachine model = new LogStateMachine();
    private int logs;
    private int fetched;

    private final class Member {
        LogStateMachine state = new LogStateMachine();
        FaultyStorage storage = new FaultyStorage();
        IndexMaintenance files;
        int applied;

        Member(long heapBatches) throws IOException {
            files = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
            applyBelow(commands.size());
        }

        void applyBelow(long lsn) throws IOException {
            for (; applied < lsn; applied++) {
                Result _ = state.apply(applied, commands.get(applied).encode());
                maintain();
            }
        }

        void maintain() throws IOException {
            while (files.step(Long.MAX_VALUE)) {}
        }

        /** Damages a block in both instances of a file while the index is closed, and returns the name of the file. */
        String lose(int number, int block) throws Exception {
            String name = files.files().get(number);
            byte[] image = LogStateMachineModelTest.save(state);
            Map<String, byte[]> contents = new HashMap<>(storage.contents());
            for (String instance : List.of(name, name + IndexFile.COPY_SUFFIX)) {
                if (block == WHOLE_FILE) {
                    contents.remove(instance);
                } else {
                    requireNonNull(contents.get(instance))[block * IndexFile.BLOCK_BYTES + 100]++;
                }
            }
            reopen(image, contents);
            files.verify(name, _ -> {});
            files.repairFromCopies();
            assertThat(files.lostFiles()).contains(name);
            return name;
        }

        void reopen(byte[] image, Map<String, byte[]> contents) throws Exception {
            state = LogStateMachine.load(new ByteArrayInputStream(image));
            storage = FaultyStorage.of(contents);
            files = new IndexMaintenance(state, storage, null, Long.MAX_VALUE, () -> {});
        }

        void rebuild(String name, LogStateMachine source, UnaryOperator<IndexPage> alter) throws IOException {
            files.rebuild(name, new IndexMaintenance.Replicas() {
                @Override
                public IndexPage read(IndexPage.Request request) throws IOException {
                    maintain(); // must leave the unfinished file alone
                    IndexPage page = IndexPage.read(source, request);
                    assertThat(page.entries()).hasSizeLessThanOrEqualTo(IndexPage.MAX_BATCHES);
                    fetched += page.entries().size();
                    return alter.apply(page);
                }

                @Override
                public void awaitApplied(long lsn) throws IOException {
                    applyBelow(lsn + 1);
                }
            });
        }

        void rebuild(String name, LogStateMachine source) throws IOException {
            long repairs = files.repairs();
            rebuild(name, source, page -> page);
            assertThat(files.repairs()).as("a rebuild counts as a repair").isGreaterThan(repairs);
        }

        void assertWhole() throws Exception {
            assertThat(files.lostFiles()).isEmpty();
            assertSame(state);
            assertThat(LogStateMachineModelTest.save(state)).isNotEmpty();
            maintain();
            assertThat(state.batches().neededLsn()).isEqualTo(model.batches().neededLsn());
            assertThat(storage.list()).hasSize(2 * state.batches().fileCount());
            reopen(LogStateMachineModelTest.save(state), storage.durable());
            assertSame(state);
        }
    }

    private void assertSame(LogStateMachine state) {
        assertThat(state.logs().list("", "", logs)).isEqualTo(model.logs().list("", "", logs));
        for (LogInfo log : model.logs().list("", "", logs)) {
            assertThat(state.logs().details(log.name()))
                    .as("seed %d", SEED)
                    .isEqualTo(model.logs().details(log.name()));
            assertThat(state.batches()
                            .locate(log.id(), 0, Integer.MAX_VALUE)
                            .equals(model.batches().locate(log.id(), 0, Integer.MAX_VALUE)))
                    .as("seed %d, batches of log %d", SEED, log.id())
                    .isTrue();
        }
    }

    private void submit(Command command) {
        Result _ = model.apply(commands.size(), command.encode());
        commands.add(command);
    }

    private void fill(int count, int appends, int batches) {
        submit(new Command.Upgrade(StateVersion.INDEX_FILES));
        for (logs = 0; logs < count; logs++) {
            submit(new Command.Configure(0, "log-" + (logs + 1), 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        }
        for (int i = 0; i < appends; i++) {
            List<AppendItem> items = new ArrayList<>();
            for (int j = 0; j < batches; j++) {
                items.add(new AppendItem(
                        1L + random.nextInt(logs), 0, 0, 0, 1 + random.nextInt(3), 0, ByteBuffer.allocate(1 + j % 9)));
            }
            submit(new Command.Append(1_000_000 + i, items));
        }
    }

    private long end(long log) {
        return model.logs().describe("log-" + log).map(LogInfo::endOffset).orElse(0L);
    }

    private void removeSome() {
        long log = 1L + random.nextInt(logs);
        long end = end(log);
        if (random.nextBoolean()) {
            submit(new Command.Trim("log-" + log, 0, random.nextLong(end / 2 + 1)));
        } else {
            var ranges = new OffsetRanges.Builder();
            random.longs(5, 0, end + 1).sorted().forEach(at -> ranges.add(at, at + 1 + random.nextLong(end / 20 + 3)));
            submit(new Command.Compact(log, 0, new Compaction(ranges.build(), 0, 0, Compaction.NEVER)));
        }
    }

    @Test
    void aSourceMayBeAheadOrBehindWhileRemovalsArePending() throws Exception {
        for (int round = 0; round < 12; round++) {
            var test = new IndexRebuildTest();
            test.random.setSeed(SEED + round);
            test.rebuildAmidRemovals(round % 2 == 0, round % 3 == 0 ? 0 : WHOLE_FILE);
        }
    }

    private void rebuildAmidRemovals(boolean sourceIsAhead, int block) throws Exception {
        fill(3, 32, 100);
        submit(new Command.Rewind(500)); // pages must have the stored timestamps
        Member damaged = new Member(1000);
        Member source = new Member(700);
        String name = damaged.lose(random.nextInt(2), block);
        for (int i = 0; i < 8; i++) {
            removeSome();
        }
        damaged.applyBelow(commands.size() - (sourceIsAhead ? 4 : 0));
        source.applyBelow(commands.size() - (sourceIsAhead ? 0 : 4));

        damaged.rebuild(name, source.state);

        assertThat(damaged.applied).isEqualTo(commands.size());
        damaged.assertWhole();
    }

    @Test
    @Tag("full")
    void largeFilesAndManyLogsTakeSeveralPages() throws Exception {
        fill(5000, 22, 1000);
        Member damaged = new Member(20_000);
        damaged.rebuild(damaged.lose(0, WHOLE_FILE), model);

        assertThat(fetched).isEqualTo(20_000);
        damaged.assertWhole();
    }

    @Test
    void twoIndexesWithDifferentBlocksLostInTheSameRangeHealEachOther() throws Exception {
        fill(2, 40, 100);
        Member first = new Member(3000);
        Member second = new Member(4000);
        String ofFirst = first.lose(0, 0);
        String ofSecond = second.lose(0, 3);

        first.rebuild(ofFirst, second.state);
        assertThat(fetched).isBetween(1, 2999);
        second.rebuild(ofSecond, first.state);

        first.assertWhole();
        second.assertWhole();
    }

    @Test
    void adjacentLostFilesAreRebuiltFromASourceThatHasLostTheirNeighbours() throws Exception {
        fill(2, 40, 100);
        Member damaged = new Member(1000);
        Member source = new Member(1000);
        List<String> lost = List.of(damaged.lose(1, WHOLE_FILE), damaged.lose(2, WHOLE_FILE));
        String _ = source.lose(0, WHOLE_FILE);
        String _ = source.lose(3, WHOLE_FILE);

        for (String name : lost) {
            damaged.rebuild(name, source.state);
        }

        damaged.assertWhole();
    }

    @Test
    void anAnswerThatLacksALiveBatchIsRejected() throws Exception {
        fill(1, 30, 100);
        Member damaged = new Member(1000);
        for (int file = 0; file < 3; file++) {
            String name = damaged.lose(file, WHOLE_FILE);
            for (int[] omitted : new int[][] {{0, 1}, {500, 501}, {999, 1000}, {0, 1000}}) {
                assertThatThrownBy(() -> damaged.rebuild(name, model, page -> {
                            List<IndexPage.Entry> entries = new ArrayList<>(page.entries());
                            entries.subList(omitted[0], omitted[1]).clear();
                            return new IndexPage(entries, page.next(), page.lastLsn());
                        }))
                        .hasMessageContaining("would lack offset");
                damaged.maintain();
                assertThat(damaged.files.lostFiles()).containsExactly(name);
                assertThat(damaged.storage.list()).hasSize(4);
            }
            damaged.rebuild(name, model);
        }
        damaged.assertWhole();
    }

    @Test
    void aLostFileNeedsNoSourceOnceItsBatchesAreTrimmed() throws Exception {
        fill(2, 30, 100);
        Member alone = new Member(1000);
        String name = alone.lose(0, WHOLE_FILE);
        assertThatThrownBy(() -> alone.rebuild(name, alone.state)).isInstanceOf(IOException.class);

        submit(new Command.Trim("log-1", 0, end(1) / 2));
        submit(new Command.Delete("log-2", 0));
        alone.applyBelow(commands.size());
        alone.rebuild(name, alone.state);

        assertThat(fetched).isZero();
        alone.assertWhole();
    }

    @Test
    void aPageSurvivesEncodingAndEveryChangeToItIsDetected() throws Exception {
        fill(3, 20, 5);
        for (int round = 0; round < 200; round++) {
            long from = random.nextInt(commands.size());
            var request = new IndexPage.Request(
                    from, from + random.nextInt(9), new IndexPage.Position(round % 4, 0, round % 7));
            assertThat(IndexPage.Request.decode(request.encode())).isEqualTo(request);
            IndexPage page = IndexPage.read(model, request);
            assertThat(IndexPage.decode(page.encode())).isEqualTo(page);

            ByteBuffer bytes = page.encode();
            int at = random.nextInt(bytes.limit());
            ByteBuffer changed =
                    round % 2 == 0 ? bytes.limit(at) : bytes.put(at, (byte) (bytes.get(at) ^ (1 << random.nextInt(8))));
            assertThatThrownBy(() -> IndexPage.decode(changed), "seed %d", SEED).isInstanceOf(MalformedException.class);
        }
    }
}
