package io.walnut.wal.logs.machine;

import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.image.ImageCapture;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * Feeds the index of named logs directly, without a WAL, and prints what it costs at each power of ten. Times are the
 * processor time of its only thread.
 *
 * <pre>
 * mvn -q -pl wal-engine/logs -am test-compile dependency:build-classpath -Dmdep.outputFile=target/classpath
 * java -Xmx512m -Xmn128m -XX:+UseSerialGC -XX:MarkSweepDeadRatio=0 \
 *   -cp "wal-engine/logs/target/classes:wal-engine/logs/target/test-classes:$(cat wal-engine/logs/target/classpath)" \
 *   io.walnut.wal.logs.machine.IndexBench DIR 1000000000 100000
 * </pre>
 *
 * <p>Arguments: an empty directory, the number of batches, and the number of logs.
 */
public final class IndexBench {
    private static final int BATCHES_PER_COMMAND = 100;
    private static final int READS = 20_000;
    private static final ByteBuffer BATCH = ByteBuffer.allocate(1);

    private final Path directory;
    private final int logs;
    private final SplittableRandom random = new SplittableRandom(1);
    private LogStateMachine state = new LogStateMachine();
    private IndexMaintenance maintenance;
    private long lsn;
    private long batches;

    private IndexBench(Path directory, int logs) throws IOException {
        this.directory = directory;
        this.logs = logs;
        this.maintenance = maintenance();
    }

    public static void main(String[] arguments) throws Exception {
        new IndexBench(Path.of(arguments[0]), Integer.parseInt(arguments[2])).run(Long.parseLong(arguments[1]));
    }

    private IndexMaintenance maintenance() throws IOException {
        return new IndexMaintenance(
                state, FileChannelStorage.at(directory), null, IndexMaintenance.HEAP_BATCHES, () -> {});
    }

    private void run(long total) throws Exception {
        long empty = liveHeap();
        apply(new Command.Upgrade(StateVersion.INDEX_FILES));
        for (int log = 1; log <= logs; log++) {
            apply(new Command.Create(0, "log-" + log));
        }
        System.out.println(
                "batches heap_mb files disk_mb capture_ms image_kb image_ms next_ms load_ms read_us batches_per_s");
        // Each stop is one command short of a flush, where the heap and the image are largest.
        for (long stop = 1_000_000; stop <= total; stop *= 10) {
            long begin = cpuNanos();
            long before = batches;
            fill(stop - BATCHES_PER_COMMAND);
            double rate = (batches - before) * 1e9 / (cpuNanos() - begin);
            double heapMb = (liveHeap() - empty) / 1e6;

            Path image = directory.resolve("image");
            begin = cpuNanos();
            double captureMs;
            try (ImageCapture capture = state.capture();
                    OutputStream out = Files.newOutputStream(image)) {
                captureMs = millisSince(begin);
                capture.writeTo(out);
            }
            double imageMs = millisSince(begin);
            double loadMs = median(5, () -> reload(image));
            System.out.printf(
                    Locale.ROOT,
                    "%d %.1f %d %.0f %.3f %d %.0f %.1f %.0f %.1f %.0f%n",
                    stop,
                    heapMb,
                    state.batches().fileCount(),
                    maintenance.bytesOnDisk() / 1e6,
                    captureMs,
                    Files.size(image) / 1000,
                    imageMs,
                    nextImageMillis(),
                    loadMs,
                    readMicros(),
                    rate);
        }
        maintenance.close();
        try (Stream<Path> files = Files.list(directory)) {
            files.forEach(file -> file.toFile().delete());
        }
    }

    private void apply(Command command) {
        Result _ = state.apply(lsn++, command.encode());
    }

    private void fill(long target) throws IOException {
        List<AppendItem> items = new ArrayList<>();
        while (batches < target) {
            items.clear();
            for (int i = 0; i < BATCHES_PER_COMMAND; i++) {
                items.add(new AppendItem(1 + batches++ % logs, 0, 0, 0, 1, 0, BATCH.duplicate()));
            }
            apply(new Command.Append(1_800_000_000_000L + lsn, items));
            while (maintenance.step(Long.MAX_VALUE)) {}
        }
    }

    /** Returns the time of an image after 1,000 random logs have changed, as the mean of 100 images. */
    private double nextImageMillis() throws IOException {
        double millis = 0;
        for (int image = 0; image < 100; image++) {
            random.longs(1_000, 1, logs + 1).forEach(id -> apply(new Command.Trim("log-" + id, id, 0)));
            long begin = cpuNanos();
            state.save(OutputStream.nullOutputStream());
            millis += millisSince(begin);
        }
        return millis / 100;
    }

    private void reload(Path image) throws Exception {
        maintenance.close();
        try (InputStream in = Files.newInputStream(image)) {
            state = LogStateMachine.load(in);
        }
        maintenance = maintenance();
    }

    /** Looks up the same random offsets several times, and returns the mean time of the median round. */
    private double readMicros() throws Exception {
        long[] ids = random.longs(READS, 1, logs + 1).toArray();
        long[] offsets = random.longs(READS, 0, batches / logs).toArray();
        double millis = median(7, () -> {
            for (int i = 0; i < READS; i++) {
                if (state.batches().locate(ids[i], offsets[i], 1).getFirst().baseOffset() != offsets[i]) {
                    throw new AssertionError("log " + ids[i] + ", offset " + offsets[i]);
                }
            }
        });
        return millis * 1e3 / READS;
    }

    private interface Task {
        void run() throws Exception;
    }

    private static double median(int rounds, Task task) throws Exception {
        double[] millis = new double[rounds];
        for (int i = 0; i < rounds; i++) {
            long begin = cpuNanos();
            task.run();
            millis[i] = millisSince(begin);
        }
        Arrays.sort(millis);
        return millis[rounds / 2];
    }

    private static long cpuNanos() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    }

    private static double millisSince(long nanos) {
        return (cpuNanos() - nanos) / 1e6;
    }

    private static long liveHeap() {
        System.gc();
        System.gc();
        // Unlike the free memory, this leaves out the buffer that the thread gets for its next allocation.
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                .sum();
    }
}
