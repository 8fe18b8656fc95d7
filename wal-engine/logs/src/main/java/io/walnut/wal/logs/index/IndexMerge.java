package io.walnut.wal.logs.index;

import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.check.Threshold;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Replaces adjacent index files with one that lacks their dead batches, in steps. For one thread. */
public final class IndexMerge implements Closeable {
    /** Number of files that are merged at once. */
    public static final int WIDTH = 8;

    /** Files are not merged beyond this many batches, about 450 MB, which limits the space and the time that a merge takes. */
    private static final long MAX_BATCHES = 64_000_000;

    private static final int STEP_BATCHES = 1 << 16;

    public final List<IndexFile> inputs;
    public final IndexFileWriter output;

    private final IndexDirectory directory;
    private final LongFunction<@Nullable LiveOffsets> liveOffsets;

    /** The inputs that have more batches, oldest first. */
    private final List<Input> unread = new ArrayList<>();

    private final long deadAtStart;
    private boolean begun;

    private static final class Input {
        final IndexFileCursor cursor;
        Chunk batch;

        Input(IndexFileCursor cursor, Chunk batch) {
            this.cursor = cursor;
            this.batch = batch;
        }
    }

    /** @param liveOffsets returns what must be kept of a log, or null if nothing */
    public IndexMerge(IndexDirectory directory, List<IndexFile> inputs, LongFunction<@Nullable LiveOffsets> liveOffsets)
            throws IOException {
        this.directory = directory;
        this.inputs = inputs;
        this.liveOffsets = liveOffsets;
        this.deadAtStart = dead(inputs);
        this.output = new IndexFileWriter(directory, inputs.getFirst().fromLsn, inputs.getLast().toLsn);
    }

    /**
     * Chooses the files to merge next, if any: one that is mostly dead, or several of similar size. Each merge at least quadruples
     * the file in which a batch lies, so a batch is written only a few times, and there are only a few small files.
     *
     * @param possible whether these files can be merged now; if not, they do not hold up the others
     */
    public static List<IndexFile> choose(List<IndexFile> files, Predicate<List<IndexFile>> possible) {
        for (IndexFile file : files) {
            if (file.liveBatches() < file.deadBatches && possible.test(List.of(file))) {
                return List.of(file);
            }
        }
        int width = Threshold.INDEX_MERGE_WIDTH.or(WIDTH);
        for (int from = 0; from + width <= files.size(); from++) {
            List<IndexFile> run = files.subList(from, from + width);
            var sizes = run.stream().mapToLong(IndexFile::liveBatches).summaryStatistics();
            if (sizes.getSum() <= MAX_BATCHES && sizes.getMax() <= sizes.getSum() / 4 && possible.test(run)) {
                return run;
            }
        }
        return List.of();
    }

    private static long dead(List<IndexFile> files) {
        return files.stream().mapToLong(file -> file.deadBatches).sum();
    }

    /** Makes the output durable. Returns null if no batch is left. */
    public @Nullable IndexFile finish() throws IOException {
        IndexFile file = output.finish();
        if (file != null) {
            file.deadBatches = dead(inputs) - deadAtStart; // they may have been copied before they were removed
        }
        return file;
    }

    /** Copies some batches. Returns false when all have been copied. */
    public boolean step() throws IOException {
        if (!begun) {
            begun = true;
            for (IndexFile file : inputs) {
                var cursor = new IndexFileCursor(directory, file);
                Chunk first = cursor.seek(0, SearchKey.OFFSET, 0);
                if (first != null) {
                    unread.add(new Input(cursor, first));
                }
            }
        }
        for (int left = Threshold.INDEX_STEP_BATCHES.or(STEP_BATCHES); left > 0 && !unread.isEmpty(); ) {
            // The ranges of the inputs follow each other, and so do their batches of one log.
            Input next = unread.getFirst();
            for (Input other : unread) {
                next = other.cursor.logId() < next.cursor.logId() ? other : next;
            }
            left -= copyLog(next, left);
        }
        return !unread.isEmpty();
    }

    /** Copies the live batches of the current log of an input. Returns the number that it has read. */
    private int copyLog(Input input, int limit) throws IOException {
        long logId = input.cursor.logId();
        LiveOffsets live = liveOffsets.apply(logId);
        int read = 0;
        while (read < limit && input.cursor.logId() == logId) {
            if (live != null && input.batch.isLiveIn(live)) {
                output.add(logId, input.batch.batch());
            }
            read++;
            Chunk next = input.cursor.next();
            if (next == null) {
                unread.remove(input);
                break;
            }
            input.batch = next;
        }
        return read;
    }

    @Override
    public void close() throws IOException {
        output.close();
    }
}
