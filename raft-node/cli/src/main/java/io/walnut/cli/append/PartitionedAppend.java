package io.walnut.cli.append;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Appends lines to partitions, in one atomic append after the other. The lines in the logs are therefore always the first ones. */
final class PartitionedAppend implements Lines.Sink {
    /** Below the number of batches that an atomic append may have. */
    private static final int MAX_RECORDS = 4000;

    private static final AppendCondition UNCONDITIONAL = new AppendCondition(-1, 0);

    private final PartitionedLog log;
    private final RecordOptions options;
    private final Consumer<Appended> acknowledged;
    private final List<Record> pending = new ArrayList<>();
    private long lines;
    private volatile long acknowledgedLines;
    private volatile long unknownLines;

    PartitionedAppend(Walnut walnut, String name, RecordOptions options, Consumer<Appended> acknowledged) {

        this.log = walnut.partitioned(name);
        this.options = options;
        this.acknowledged = acknowledged;
    }

    /** Returns the size of the input. The lines before a malformed one are still appended. */
    long run(InputStream in) throws IOException {
        try {
            return new Lines(in).forEach(this);
        } finally {
            drained();
        }
    }

    @Override
    public void line(byte[] bytes, int from, int length) throws IOException {
        if (!options.skips(bytes, from, length)) {
            pending.add(options.record(bytes, from, length));
        }
        lines++;
        if (pending.size() == MAX_RECORDS) {
            drained();
        }
    }

    @Override
    public void drained() {
        if (pending.isEmpty()) {
            return;
        }
        unknownLines = lines - acknowledgedLines;
        try {
            log.appendAll(UNCONDITIONAL, pending).values().forEach(acknowledged);
            acknowledgedLines = lines;
            unknownLines = 0;
        } catch (WalnutException e) {
            if (!e.mayHaveBeenApplied()) {
                unknownLines = 0;
            }
            throw e;
        } finally {
            pending.clear();
        }
    }

    /** Says how far the append has come. For any thread. */
    String progress() {
        long unknown = unknownLines;
        return "the input is acknowledged up to line " + acknowledgedLines
                + (unknown == 0 ? "" : "; the outcome of the next " + unknown + " lines is unknown");
    }
}
