package io.walnut.cli.output;

import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/**
 * The outcome of one check.
 *
 * @param result what was found, for people
 * @param advice what to do; empty if nothing
 * @param figures what was measured, by the names of the JSON output
 */
public record Finding(String check, Verdict verdict, String result, String advice, Map<String, Long> figures) {
    /** From the best to the worst. */
    public enum Verdict {
        OK,
        WARN,
        FAIL;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public static Finding ok(String check, String result) {
        return new Finding(check, Verdict.OK, result, "", Map.of());
    }

    public Finding warn(String what) {
        return new Finding(check, Verdict.WARN, result, what, figures);
    }

    public Finding fail(String what) {
        return new Finding(check, Verdict.FAIL, result, what, figures);
    }

    public Finding with(String figure, long value) {
        Map<String, Long> more = new LinkedHashMap<>(figures);
        more.put(figure, value);
        return new Finding(check, verdict, result, advice, more);
    }

    public static String size(long bytes) {
        return bytes >= 1 << 30
                ? String.format(Locale.ROOT, "%.1f GiB", bytes / (double) (1 << 30))
                : String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }

    public static String time(long micros) {
        return Math.abs(micros) >= 1_000_000
                ? String.format(Locale.ROOT, "%.1f s", micros / 1e6)
                : String.format(Locale.ROOT, "%.3f ms", micros / 1e3);
    }
}
