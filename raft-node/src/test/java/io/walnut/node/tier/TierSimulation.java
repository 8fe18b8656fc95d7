package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.TierConfig;
import io.walnut.node.pack.PackWriter;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.LongStream;

/**
 * A replicated state, a WAL, a store and a clock, on which a test steps leaders. The WAL drops entries as soon as it may. A second state
 * gets the same commands without the archive, and says what readers must see.
 */
final class TierSimulation implements AutoCloseable {
    static final Duration DELETE_DELAY = Duration.ofSeconds(20);
    static final TierConfig SMALL = config(4096, 512);

    final Map<String, byte[]> objects;
    final Map<String, Instant> lineage;
    final NavigableMap<Long, ByteBuffer> wal = new ConcurrentSkipListMap<>();
    final Set<Long> lostLsns = new HashSet<>();
    final LogStateMachine state = new LogStateMachine();
    final LogStateMachine model = new LogStateMachine();
    long nowMs = 1_000_000;
    boolean shortOfSpace;
    List<String> voters = List.of();
    String history = "first";

    private final TierConfig config;
    private final List<ByteBuffer> commands = new ArrayList<>();
    private final List<Runnable> closers = new ArrayList<>();
    private final Random random = new Random(1);
    private long terms;

    TierSimulation(TierConfig config) {
        this(config, StateVersion.latest());
    }

    TierSimulation(TierConfig config, int version) {
        this.config = config;
        this.objects = new ConcurrentSkipListMap<>();
        this.lineage = new ConcurrentSkipListMap<>();
        apply(new Command.Upgrade(version));
    }

    /** Copies the data directories of a cluster. The copy uses the same store, and is closed with its source. */
    TierSimulation(TierSimulation source) throws MalformedException {
        this.config = source.config;
        this.objects = source.objects;
        this.lineage = source.lineage;
        this.nowMs = source.nowMs;
        this.terms = source.terms;
        for (ByteBuffer command : source.commands) {
            apply(Command.decode(command.duplicate()));
        }
        source.closers.add(this::close);
    }

    static TierConfig config(int packBytes, int blockBytes) {
        return config(packBytes, blockBytes, Duration.ZERO, 1, 100_000);
    }

    static TierConfig config(int packBytes, int blockBytes, Duration eraseWithin, int uploads, int heapExtents) {
        return new TierConfig(
                Duration.ofMillis(100),
                packBytes,
                blockBytes,
                Duration.ofSeconds(5),
                DELETE_DELAY,
                Duration.ofMinutes(1),
                8 << 20,
                1 << 20,
                Duration.ofHours(1),
                true,
                eraseWithin,
                uploads,
                heapExtents);
    }

    Result apply(Command command) {
        long lsn = commands.size();
        commands.add(command.encode());
        wal.put(lsn, command.encode());
        if (!(command instanceof Command.Archive || command instanceof Command.Retain)) {
            Result _ = model.apply(lsn, command.encode());
        }
        Result result = state.apply(lsn, command.encode());
        wal.headMap(state.batches().neededLsn()).clear();
        return result;
    }

    /** Creates a log that keeps nothing local, and returns its id. */
    long create(String name) {
        return ((Result.Done) apply(
                        new Command.Configure(nowMs, name, 0, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_BYTES, 1L))))
                .log()
                .id();
    }

    void configure(String name, LogPolicy.Setting setting, long value) {
        apply(new Command.Configure(nowMs, name, 0, false, Map.of(setting, value)));
    }

    /** Appends entries with one batch of two records for each log. */
    void append(int entries, long... logIds) {
        for (int i = 0; i < entries; i++) {
            apply(new Command.Append(
                    nowMs += 10,
                    LongStream.of(logIds).mapToObj(id -> batch(id, 0, 0)).toList()));
        }
    }

    Command.AppendItem batch(long logId, long producerId, long sequence) {
        ByteBuffer bytes = ByteBuffer.wrap(RecordBatch.newBuilder()
                .addRecords(record())
                .addRecords(record())
                .build()
                .toByteArray());
        return new Command.AppendItem(logId, producerId, 0, sequence, 2, PackWriter.crc32c(bytes), bytes)
                .withRecordTimes(new RecordTimes(random.nextInt(1_000), false));
    }

    private io.walnut.protocol.v1.Record record() {
        byte[] value = new byte[10 + random.nextInt(40)];
        random.nextBytes(value);
        return io.walnut.protocol.v1.Record.newBuilder()
                .setValue(ByteString.copyFrom(value))
                .build();
    }

    ByteBuffer readCommand(long lsn) throws IOException {
        ByteBuffer command = wal.get(lsn);
        if (lostLsns.contains(lsn)) {
            throw new AcceptedLossException(lsn);
        }
        if (command == null) {
            throw new IOException("the WAL lacks LSN " + lsn);
        }
        return command.duplicate();
    }

    ArchiveReader reader(SteppedStore store, long cacheBytes, Duration timeout) {
        var reader = new ArchiveReader(store, cacheBytes, timeout, Environment.system());
        closers.add(reader::close);
        return reader;
    }

    /** Returns a reader with an empty cache. */
    PageReader pages(SteppedStore store) {
        return pages(reader(store, config.cacheBytes(), config.readTimeout()));
    }

    PageReader pages(ArchiveReader reader) {
        return new PageReader(() -> state, this::readCommand, reader);
    }

    PageReader modelPages() {
        return new PageReader(() -> model, lsn -> commands.get((int) lsn).duplicate());
    }

    /** The filter leaves out the trimmed records of the first batch, which a pack may lack. */
    static List<RecordPage.Run> readAll(PageReader pages, long logId) throws IOException {
        LogInfo log = pages.state().logs().describe(logId).orElseThrow();
        List<RecordPage.Run> runs = new ArrayList<>();
        for (long next = log.startOffset(); next < log.endOffset(); ) {
            RecordPage page = pages.read(
                            logId,
                            new PageReader.Query(
                                    next,
                                    log.endOffset(),
                                    Long.MAX_VALUE,
                                    1 << 20,
                                    next == log.startOffset() && next > 0 ? _ -> true : null))
                    .orElseThrow();
            assertThat(page.nextOffset()).isGreaterThan(next);
            runs.addAll(page.runs());
            next = page.nextOffset();
        }
        return runs;
    }

    void assertReadable() throws IOException {
        try (var reader = new ArchiveReader(new SteppedStore(objects), Environment.system())) {
            for (long logId :
                    model.logs().list("", "", 1_000).stream().map(LogInfo::id).toList()) {
                assertThat(readAll(pages(reader), logId)).isEqualTo(readAll(modelPages(), logId));
            }
        }
    }

    /** Everything is archived, and the store has nothing but live bytes. */
    void assertSettled() throws IOException {
        assertReadable();
        state.batches()
                .eachBatch(0, Long.MAX_VALUE, (log, _) -> assertThat(log.name()).isEqualTo(LogName.ARCHIVE_PAGES));
        assertThat(state.archive().packsWithDeadBytes()).isEmpty();
        assertThat(objects.keySet())
                .containsExactlyElementsOf(
                        state.archive().neededPacks().stream().map(Pack::name).toList());
    }

    Leader elect() {
        return new Leader();
    }

    /** Its commands are applied even after it has been deposed, as if it had been elected again without noticing. */
    final class Leader implements TierMember {
        final SteppedStore store = new SteppedStore(objects, lineage, () -> nowMs);
        final TierProblems problems = new TierProblems();
        final PackStore packs = new PackStore(store, problems, Environment.system());
        private final long term = ++terms;
        final PackScrubber scrubber = new PackScrubber(this::extents, packs, problems, config, Optional.empty());
        final TierLeader work = new TierLeader(
                this, packs, reader(store, config.cacheBytes(), config.readTimeout()), problems, config, 1 << 20);

        Leader() {
            closers.add(packs::close);
        }

        Round round() {
            return new Round(history, term, nowMs);
        }

        /** Works until it is idle, while the clock stands still. */
        void run() {
            for (int steps = 0; work.run(round()); steps++) {
                assertThat(steps).isLessThan(1_000);
            }
        }

        void runFor(Duration time) {
            for (long end = nowMs + time.toMillis(); nowMs < end; nowMs += 5_000) {
                run();
            }
            run();
        }

        void archiveAll() {
            runFor(config.maxDelay());
        }

        void settle() {
            runFor(DELETE_DELAY.multipliedBy(12));
        }

        @Override
        public Command.Retain prepare(long nowMs, Command.Retain.Due trim) {
            return new Command.Retain(nowMs, List.of(trim));
        }

        @Override
        public Environment environment() {
            return Environment.system();
        }

        @Override
        public LogStateMachine state() {
            return state;
        }

        @Override
        public ByteBuffer readCommand(long lsn) throws IOException {
            return TierSimulation.this.readCommand(lsn);
        }

        @Override
        public void commit(Command command) {
            boolean onlyBars = command instanceof Command.SweepPacks sweep && sweep.delayMs() == Long.MAX_VALUE;
            SteppedStore.Hook hook = onlyBars && !store.hooksLineage ? _ -> {} : store.hook;
            try {
                hook.at("before commit");
                if (apply(command) instanceof Result.Rejected rejected) {
                    throw new IOException(rejected.toString());
                }
                hook.at("after commit");
            } catch (IOException e) {
                throw new CompletionException(e);
            }
        }

        @Override
        public long nowMs() {
            return nowMs;
        }

        @Override
        public List<String> votersInDirectory() {
            return voters;
        }

        @Override
        public boolean isFull() {
            return false;
        }

        @Override
        public boolean isShortOfSpace() {
            return shortOfSpace;
        }
    }

    @Override
    public void close() {
        closers.forEach(Runnable::run);
    }
}
