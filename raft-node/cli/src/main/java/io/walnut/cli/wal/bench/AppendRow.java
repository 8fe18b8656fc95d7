package io.walnut.cli.wal.bench;

import io.walnut.cli.wal.bench.RowResult.Reference;
import io.walnut.cli.wal.bench.RowResult.Round;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Measures threads that append to a shared log, or each to its own log. Each round measures all subjects one after the other.
 *
 * @param writers number of threads
 * @param virtual whether the threads are virtual
 * @param logs number of logs: 1, or the same as {@code writers}
 * @param recordBytes payload size of a record
 * @param batch number of records per append
 * @param durable whether an append waits until it is durable
 * @param paceNanos time from the start of an append to the start of the next one; 0 for no pause
 */
record AppendRow(
        String id,
        String workload,
        int writers,
        boolean virtual,
        int logs,
        int recordBytes,
        int batch,
        boolean durable,
        long paceNanos,
        Against against)
        implements Row {
    private static final int SEVERAL_LOGS_WARM_UP = 4; // factor for the duration

    @Override
    public void run(Bench bench, RowListener report) {
        List<Contestant> contest = bench.plan().subjects().stream()
                .filter(subject -> subject.supports(durable))
                .map(subject -> new Contestant(bench, subject))
                .toList();
        try {
            contest.forEach(contestant -> contestant.attempt(contestant::open));
            for (int i = 0; i < Bench.ROUNDS && contest.stream().anyMatch(Contestant::goesOn); i++) {
                Reference to = bench.reference(against);
                contest.forEach(contestant -> contestant.attempt(() -> contestant.round(to)));
            }
            contest.forEach(contestant -> contestant.report(report));
        } finally {
            contest.forEach(Contestant::close);
        }
    }

    /** A subject in this row. If one of its steps fails, that is reported, and the row continues without it. */
    private final class Contestant {
        private final Bench bench;
        private final Subject subject;
        private final List<Subject.Log> open = new ArrayList<>();
        private final List<Round> rounds = new ArrayList<>();
        private final BenchTrial trial;
        private boolean failed;

        Contestant(Bench bench, Subject subject) {
            this.bench = bench;
            this.subject = subject;
            this.trial = new BenchTrial(writers, virtual, paceNanos, bench.stopped(), this::operation);
        }

        private BenchTrial.Operation operation(int thread) throws IOException {
            byte[] bytes = new byte[recordBytes];
            new SplittableRandom(thread).nextBytes(bytes);
            ByteBuffer record =
                    ByteBuffer.allocateDirect(recordBytes).put(bytes).flip();
            Subject.Writer writer = open.get(thread % logs).writer(record, batch);
            return durable ? writer::append : writer::enqueue;
        }

        boolean goesOn() {
            return !failed && !bench.isStopped();
        }

        void attempt(BenchTrial.Operation step) {
            if (!goesOn()) {
                return;
            }
            try {
                step.run();
            } catch (IOException | RuntimeException e) {
                failed = true;
                bench.failed(AppendRow.this, subject.name(), e);
            }
        }

        /** Opens the logs and warms up until segment files are recycled, which takes longer with several logs. */
        void open() throws IOException {
            for (int i = 0; i < logs; i++) {
                open.add(subject.open(bench.newLogDirectory(), durable, writers / logs));
            }
            trial.round(bench.warmUpNanos() * (logs > 1 ? SEVERAL_LOGS_WARM_UP : 1), 0);
        }

        void round(@Nullable Reference to) throws IOException {
            double perSecond = trial.round(bench.leadInNanos(), bench.roundNanos());
            if (!Double.isNaN(perSecond)) {
                rounds.add(new Round(perSecond * batch, to));
            }
        }

        void report(RowListener report) {
            if (trial.hasMeasured() && !failed) {
                report.measured(RowResult.of(
                        AppendRow.this, subject.name(), trial.measured(), batch, (double) batch * recordBytes, rounds));
            }
        }

        void close() {
            for (Subject.Log log : open) {
                try {
                    log.close();
                } catch (IOException | RuntimeException e) {
                    if (!failed) {
                        bench.failed(AppendRow.this, subject.name(), e);
                    }
                }
            }
        }
    }
}
