package io.walnut.cli.bench.cluster;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * One line of the report of {@code bench cluster}.
 *
 * @param name unique within the row, and the same in every run
 * @param windows an odd number of values, in the order in which they were measured
 */
record Figure(ClusterPlan.Row row, String name, String workload, String unit, List<Double> windows) {
    Figure {
        windows = List.copyOf(windows);
    }

    double median() {
        return windows.stream().sorted().toList().get(windows.size() / 2);
    }

    double min() {
        return Collections.min(windows);
    }

    double max() {
        return Collections.max(windows);
    }

    String spread() {
        return text(min()) + " to " + text(max());
    }

    Map<String, Object> fields() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("row", row.id());
        fields.put("figure", name);
        fields.put("workload", workload);
        fields.put("unit", unit);
        fields.put("median", median());
        fields.put("min", min());
        fields.put("max", max());
        fields.put("windows", windows);
        return fields;
    }

    /** Formats a number with three significant digits, or as a whole number if that has more. */
    static String text(double value) {
        return Math.abs(value) >= 100
                ? String.format(Locale.ROOT, "%,.0f", value)
                : new BigDecimal(value, new MathContext(3)).stripTrailingZeros().toPlainString();
    }
}
