package io.walnut.chaos.report;

import io.walnut.chaos.check.Anomaly;
import java.time.Duration;
import java.util.Locale;
import java.util.OptionalLong;

/** Formats figures and violations for people to read. */
final class ReportText {
    private ReportText() {}

    /** Returns a sentence about a violation, without its full stop. */
    static String of(Anomaly anomaly) {
        return switch (anomaly) {
            case LOST -> "Acknowledged records are gone";
            case DUPLICATE -> "A record is there twice";
            case DIVERGENT -> "Two records share an offset";
            case PHANTOM -> "A record is there that nobody appended";
            case ALTERED -> "The bytes of a record are not what any client wrote";
            case HOLE -> "An offset between others has no record";
            case TORN_BATCH -> "Only part of a batch is there";
            case FAILED_APPEND_IS_THERE -> "An append that was reported as failed took effect";
            case REORDERED -> "Records are in an order that contradicts their acknowledgements";
            case SKIPPED -> "A batch of a client is there, but the one before it is not";
            case STALE -> "An answer misses what was there before the call";
            case FUTURE -> "An answer contains what came after it";
            case TRIMMED_TOO_EARLY -> "Records are gone that nobody had trimmed";
            case TRIM_UNDONE -> "Trimmed records are back";
            case REPLICAS_DIFFER -> "The nodes do not have the same log at the end";
            case SILENT -> "A tail showed nothing while records were acknowledged";
            case UNEXPLAINED -> "No order of the calls explains their answers";
            case TWO_LEADERS -> "Two nodes led in the same term";
            case WENT_BACK -> "The term or commit index of a running node decreased";
            case CONDITION_BROKEN -> "An append was accepted or refused against its expected offset";
            case FENCE_BROKEN -> "An answer contradicts the order of the writer epochs";
            case NOT_ATOMIC -> "The parts of an atomic call did not take effect together";
            case CURSOR_BROKEN -> "A cursor is not where its moves have put it";
            case LEASE_BROKEN -> "A lease was granted, honoured or refused wrongly";
            case NOT_EXACTLY_ONCE -> "The results of a worker do not match the moves of its cursor";
            case KEPT_TOO_LONG -> "Retention or compaction has left records that it must remove";
            case IDEMPOTENCY_BROKEN -> "An answer contradicts the first append of an idempotency key";
            case GET_BROKEN -> "An answer does not show the newest record of a key";
            case LOCK_BROKEN -> "A job was delivered or settled although another delivery had it";
            case DEAD_LETTER_BROKEN -> "The dead letters do not match the records that failed";
            case COMPACTED_WRONGLY -> "Compaction has removed a record that it must keep";
            case ABORTED_READ -> "A client read from a transaction that was not committed";
            case CONSUMER_SKIPPED -> "A consumer moved past a record without receiving it";
            case OFFSET_WENT_BACK -> "A position or a committed offset returned to an earlier value";
            case PHANTOM_OFFSET -> "A group has an offset that no member committed";
        };
    }

    static String number(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    /** Formats a duration with about three digits. */
    static String duration(long nanos) {
        double value = nanos;
        if (value < 1_000) {
            return nanos + " ns";
        }
        if (value < 1e6) {
            return three(value / 1e3) + " µs";
        }
        if (value < 1e9) {
            return three(value / 1e6) + " ms";
        }
        if (value < 120e9) {
            return three(value / 1e9) + " s";
        }
        Duration duration = Duration.ofNanos(nanos);
        return duration.toHours() > 0
                ? duration.toHours() + " h " + duration.toMinutesPart() + " min"
                : duration.toMinutes() + " min " + duration.toSecondsPart() + " s";
    }

    static String duration(OptionalLong nanos, String otherwise) {
        return nanos.isPresent() ? duration(nanos.getAsLong()) : otherwise;
    }

    /** Formats a time of the run as minutes, seconds and milliseconds. */
    static String at(long nanos) {
        long millis = Math.floorDiv(nanos, 1_000_000);
        return String.format(Locale.ROOT, "%d:%02d.%03d", millis / 60_000, millis / 1000 % 60, millis % 1000);
    }

    /** Formats a number together with the singular or plural of a word. */
    static String count(long count, String one, String many) {
        return number(count) + " " + (count == 1 ? one : many);
    }

    static String bytes(long bytes) {
        return bytes < 1_000
                ? bytes + " B"
                : bytes < 1_000_000 ? three(bytes / 1e3) + " kB" : three(bytes / 1e6) + " MB";
    }

    private static String three(double value) {
        return String.format(Locale.ROOT, value < 10 ? "%.2f" : value < 100 ? "%.1f" : "%,.0f", value);
    }
}
