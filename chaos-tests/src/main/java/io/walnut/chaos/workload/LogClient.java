package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Describe;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Trim;
import io.walnut.client.LogInfo;
import io.walnut.client.ReadOptions;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.List;

/** Calls one log, one call at a time, and records each call. It is one process of the history. Not thread-safe. */
final class LogClient {
    private static final long UNKNOWN = Operation.UNKNOWN;

    private final Walnut walnut;
    private final String log;
    private final RecordedProcess caller;
    private final BatchGenerator batches;
    private long start;
    private long end;

    LogClient(Workload.Context context, String log) {
        this.walnut = context.walnut();
        this.log = log;
        this.caller = RecordedProcess.of(context.recorder(), log);
        this.batches = new BatchGenerator(caller.process(), context.random());
    }

    /** Returns the highest start of the log that this process has seen. */
    long start() {
        return start;
    }

    /** Returns the highest end of the log that this process has seen. */
    long end() {
        return end;
    }

    /** Appends a batch and returns what was recorded. */
    Append append() {
        BatchGenerator.Batch batch = batches.next();
        long invoked = caller.now();
        Append append;
        try {
            long offset = walnut.append(log, batch.array()).firstOffset();
            end = Math.max(end, offset + batch.count());
            append = new Append(caller.ok(invoked), batch.firstId(), batch.count(), offset);
        } catch (WalnutException | IllegalStateException e) {
            append = new Append(caller.failed(invoked, e), batch.firstId(), batch.count(), UNKNOWN);
        }
        caller.add(append);
        return append;
    }

    /** Queries the start and the end of the log. */
    void describe() {
        describe(walnut);
    }

    /** Does the same with another client, which may be connected to other nodes. */
    void describe(Walnut by) {
        long invoked = caller.now();
        try {
            LogInfo info = by.describe(log);
            known(info.startOffset(), info.endOffset());
            caller.add(new Describe(caller.ok(invoked), Mode.LINEARIZABLE, "", info.startOffset(), info.endOffset()));
        } catch (WalnutException | IllegalStateException e) {
            caller.add(new Describe(caller.failed(invoked, e), Mode.LINEARIZABLE, "", UNKNOWN, UNKNOWN));
        }
    }

    /** Trims all records below the offset. */
    void trim(long before) {
        long invoked = caller.now();
        try {
            LogInfo info = walnut.trim(log, before);
            known(info.startOffset(), info.endOffset());
            caller.add(new Trim(caller.ok(invoked), before, info.startOffset()));
        } catch (WalnutException | IllegalStateException e) {
            caller.add(new Trim(caller.failed(invoked, e), before, UNKNOWN));
        }
    }

    /** Reads at most {@code max} records, linearizably, and returns the offset after the last one. */
    long read(long from, int max) {
        return read(walnut, ReadOptions.from(from).max(max), Mode.LINEARIZABLE, "");
    }

    /** Does the same with another client, which may be connected to other nodes. */
    void read(long from, int max, Walnut by) {
        read(by, ReadOptions.from(from).max(max), Mode.LINEARIZABLE, "");
    }

    /** Reads what one node has committed. */
    void read(long from, int max, Cluster.Node node) {
        read(walnut, ReadOptions.from(from).max(max).at(node.endpoint()), Mode.COMMITTED, node.id());
    }

    private long read(Walnut by, ReadOptions options, Mode mode, String node) {
        RecordRuns runs = new RecordRuns();

        long invoked = caller.now();
        try {
            runs.read(by, log, options);
            // A read that returns fewer records than requested has reached the end of the log.
            long end = runs.records() < options.maxRecords() ? runs.to() : UNKNOWN;
            caller.add(new Read(
                    caller.ok(invoked).with(runs.facts()), mode, node, options.from(), runs.list(), UNKNOWN, end));
        } catch (WalnutException | IllegalStateException e) {
            if (!runs.isEmpty()) {
                // The read continued at another node, which refused it: two answers, from two moments.
                caller.add(new Read(
                        caller.ok(invoked).with(runs.facts()),
                        mode,
                        node,
                        options.from(),
                        runs.list(),
                        UNKNOWN,
                        UNKNOWN));
            }
            caller.add(refused(caller.failed(invoked, e), e, mode, node, runs.to()));
        }
        return runs.to();
    }

    /** Returns a read that was refused, with the bounds of the log that the error names. */
    static Read refused(Call call, Throwable error, Mode mode, String node, long from) {
        long start = error instanceof WalnutException.OffsetTrimmed trimmed ? trimmed.startOffset() : UNKNOWN;
        long end = error instanceof WalnutException.OffsetBeyondEnd beyond ? beyond.endOffset() : UNKNOWN;
        return new Read(call, mode, node, from, List.of(), start, end);
    }

    private void known(long start, long end) {
        this.start = Math.max(this.start, start);
        this.end = Math.max(this.end, end);
    }
}
