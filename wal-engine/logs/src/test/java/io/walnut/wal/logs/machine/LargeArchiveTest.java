package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.image.ImageCapture;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Feeds a state with the packs of a large archive, deletes a tenth of the logs, and prints what that costs. {@code -Dwalnut.terabytes=N},
 * {@code -Dwalnut.logs=N}, and {@code -Dwalnut.extents=N} for the logs in each pack.
 */
@Tag("slow")
class LargeArchiveTest {
    private static final int PACK_BYTES = 16 << 20;
    private static final long PACKS = Long.getLong("walnut.terabytes", 100) * 1_000_000_000_000L / PACK_BYTES;
    private static final int LOGS = Integer.getInteger("walnut.logs", 100_000);
    private static final int EXTENTS = Integer.getInteger("walnut.extents", 2);

    /** A node with the default heap raises its alarm here. */
    private static final long HEAP_BYTES = (512L << 20) * 60 / 100 * 80 / 100;

    /** The processor time of the applying thread, which leaves out the collector and other processes. */
    private final Map<String, Long> longestMicros = new TreeMap<>();

    private final ThreadMXBean threads = ManagementFactory.getThreadMXBean();

    @Test
    void theStateFitsTheDefaultHeap(@TempDir Path directory) throws IOException {
        long emptyHeap = liveHeap();
        try (var wal = new RandomAccessFile(directory.resolve("wal").toFile(), "rw");
                Storage files = FileChannelStorage.at(directory.resolve("index"), false)) {
            PagedArchive archive = new InFile(wal);
            try (var maintenance =
                    new IndexMaintenance(archive.state, files, null, IndexMaintenance.HEAP_BATCHES, () -> {})) {
                var planner = new PagePlanner(IndexMaintenance.HEAP_BATCHES / 5, 1 << 20, 4 << 20);
                archive.create(LOGS);
                fill(archive, planner, maintenance);
                report("full", archive, emptyHeap);
                assertThat(archive.extents(LOGS)).hasSize((int) (PACKS * EXTENTS / LOGS));

                for (long log = 10; log <= LOGS; log += 10) {
                    archive.apply(new Command.Delete("log-" + log, log));
                    if (log % 1_000 == 0) {
                        archive.page(planner);
                        archive.apply(new Command.SweepPacks(archive.nowMs, 1, PackId.NONE));
                    }
                }
                report("after the deletions", archive, emptyHeap);
                System.out.printf("%,d MB of commands for pages%n", (wal.length() - InFile.TABLE_BYTES) / 1_000_000);
            }
        }
    }

    private void fill(PagedArchive archive, PagePlanner planner, IndexMaintenance maintenance) throws IOException {
        var random = new Random(1);
        for (long number = 0; number < PACKS; number++) {
            var pack = new Pack(
                    new PackId(1 + number / 100_000, number + (1L << 60)), "history", PACK_BYTES, random.nextInt());
            List<Extent> extents = new ArrayList<>();
            int length = PACK_BYTES / EXTENTS;
            long timeMs = archive.nowMs += 5_000;
            for (long at = number * EXTENTS; extents.size() < EXTENTS; at++) {
                long from = at / LOGS * 100;
                var batches = new BatchSummary(
                        from, from + 100, length - random.nextInt(9_999), timeMs, timeMs, timeMs, timeMs);
                extents.add(new Extent(
                        1 + at % LOGS, pack.id(), extents.size() * length, length, 300, random.nextInt(), batches));
            }
            archive.apply(new Command.Archive(pack, extents));
            if (number % 1_000 == 999) {
                archive.page(planner);
                while (maintenance.step(Long.MAX_VALUE)) {}
            }
            if (number == PACKS / 10) {
                longestMicros.clear(); // the code has been compiled by now
            }
        }
    }

    private void report(String when, PagedArchive archive, long emptyHeap) throws IOException {
        long begin = threads.getCurrentThreadCpuTime();
        long[] imageBytes = {0};
        try (ImageCapture capture = archive.state.capture()) {
            note("capture", begin);
            capture.writeTo(new OutputStream() {
                @Override
                public void write(int b) {
                    imageBytes[0]++;
                }

                @Override
                public void write(byte[] bytes, int from, int length) {
                    imageBytes[0] += length;
                }
            });
        }
        long heap = liveHeap() - emptyHeap;
        System.out.printf(
                "%s: %,d packs; heap %,d MB, counted %,d MB; image %,d MB; %s; longest pauses in microseconds %s%n",
                when,
                archive.state.archive().packCount(),
                heap / 1_000_000,
                archive.state.heapUsage().bytes() / 1_000_000,
                imageBytes[0] / 1_000_000,
                LargestLogs.of(archive.state, 1),
                longestMicros);
        assertThat(Math.max(heap, archive.state.heapUsage().bytes())).isLessThan(HEAP_BYTES);
    }

    private void note(String what, long beginNanos) {
        longestMicros.merge(what, (threads.getCurrentThreadCpuTime() - beginNanos) / 1_000, Math::max);
    }

    private static long liveHeap() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    /** Takes no heap: the file begins with a sparse table of the position and length of each command. */
    private final class InFile extends PagedArchive {
        static final long TABLE_BYTES = 1L << 32;
        private static final int ROW_BYTES = 12;

        private final RandomAccessFile file;

        private long lastLsn = -1;
        private ByteBuffer last = ByteBuffer.allocate(0);

        InFile(RandomAccessFile file) {
            this.file = file;
        }

        @Override
        void store(long lsn, ByteBuffer command) throws IOException {
            long end = Math.max(TABLE_BYTES, file.length());
            int length = file.getChannel().write(command, end);
            file.getChannel()
                    .write(
                            ByteBuffer.allocate(ROW_BYTES)
                                    .putLong(end)
                                    .putInt(length)
                                    .flip(),
                            lsn * ROW_BYTES);
        }

        @Override
        ByteBuffer read(long lsn) throws IOException {
            if (lsn != lastLsn) {
                ByteBuffer row = ByteBuffer.allocate(ROW_BYTES);
                file.getChannel().read(row, lsn * ROW_BYTES);
                last = ByteBuffer.allocate(row.getInt(Long.BYTES));
                file.getChannel().read(last.duplicate(), row.getLong(0));
                lastLsn = lsn;
            }
            return last.duplicate();
        }

        @Override
        Result apply(long at, ByteBuffer bytes, Command command) {
            long begin = threads.getCurrentThreadCpuTime();
            Result result = super.apply(at, bytes, command);
            note(command.getClass().getSimpleName(), begin);
            return result;
        }
    }
}
