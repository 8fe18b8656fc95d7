package io.walnut.cli.wal.bench;

import java.util.List;
import java.util.Objects;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * The result of a row for one log.
 *
 * @param row id of the row, such as {@code A1}
 * @param workload description of the workload
 * @param backend name of the log, and of the way it reached the disk if the row compares several
 * @param opsPerSecond records per second, or whatever the workload counts, as the median of the rounds; NaN if nothing was
 *     counted
 * @param bytesPerSecond payload bytes per second, or NaN
 * @param latencies latencies of all operations in nanoseconds; empty if there are none
 * @param overTime latencies over the measured time, without the time between rounds
 * @param allocatedBytesPerOp heap memory that all threads of the process allocated, per record
 * @param rounds figure and reference of each round
 * @param reference median of the references of all rounds, or null if none was measured
 */
public record RowResult(
        String row,
        String workload,
        String backend,
        double opsPerSecond,
        double bytesPerSecond,
        Histogram latencies,
        List<Interval> overTime,
        double allocatedBytesPerOp,
        List<Round> rounds,
        @Nullable Reference reference) {

    /**
     * A figure for comparison, measured at about the same time.
     *
     * @param name what was measured, such as {@code fio 4 KiB O_DIRECT+O_DSYNC, queue depth 1}
     * @param value the figure, in the unit {@code of}
     * @param of the figure of the row with which it is compared
     */
    public record Reference(String name, double value, Unit of) {}

    /** The unit of a reference. */
    public enum Unit {
        OPS_PER_SECOND,
        BYTES_PER_SECOND
    }

    /** The operations per second of one round, and the reference measured right before it, or null. */
    public record Round(double opsPerSecond, @Nullable Reference reference) {}

    /** The latencies, in microseconds, in a part of the measured time that ends at {@code seconds}. */
    public record Interval(double seconds, double p50, double p99, double max) {}

    public RowResult {
        overTime = List.copyOf(overTime);
        rounds = List.copyOf(rounds);
    }

    /**
     * Creates the result of a row that was measured in rounds. {@code records} and {@code payloadBytes} are those of one
     * operation.
     */
    static RowResult of(
            Row row,
            String backend,
            BenchTrial.Measured measured,
            int records,
            double payloadBytes,
            List<Round> rounds) {
        return new RowResult(
                row.id(),
                row.workload(),
                backend,
                measured.perSecond() * records,
                measured.perSecond() * payloadBytes,
                measured.latencies(),
                measured.overTime(),
                measured.allocatedBytesPerOperation() / records,
                rounds,
                median(rounds));
    }

    /** Returns the figure of the row divided by the reference, or NaN if there is none. */
    public double ratio() {
        Reference to = reference;
        if (to == null) {
            return Double.NaN;
        }
        return (to.of == Unit.OPS_PER_SECOND ? opsPerSecond : bytesPerSecond) / to.value;
    }

    /** Returns the ratio of each round that has a reference, which shows how noisy {@link #ratio} is. */
    public List<Double> ratios() {
        double perOperation =
                reference != null && reference.of == Unit.BYTES_PER_SECOND ? bytesPerSecond / opsPerSecond : 1;
        return rounds.stream()
                .filter(round -> round.reference != null)
                .map(round -> round.opsPerSecond * perOperation / Objects.requireNonNull(round.reference).value)
                .toList();
    }

    public double micros(double percentile) {
        return latencies.getTotalCount() == 0 ? Double.NaN : latencies.getValueAtPercentile(percentile) / 1_000.0;
    }

    static @Nullable Reference median(List<Round> rounds) {
        List<Reference> all = rounds.stream()
                .map(Round::reference)
                .filter(Objects::nonNull)
                .map(Objects::requireNonNull)
                .toList();
        if (all.isEmpty()) {
            return null;
        }
        Reference any = all.getFirst();
        return new Reference(
                any.name, BenchTrial.median(all.stream().map(Reference::value).toList()), any.of);
    }
}
