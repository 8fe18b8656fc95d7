package io.walnut.node;

import io.walnut.node.metrics.Metric;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the tables of {@code docs/reference/metrics.md}. Each stands between two comments that name its group. */
final class MetricsPage {
    private MetricsPage() {}

    static String withCurrentTables(String page) {
        String result = page;
        for (Metric.Group group : Metric.Group.values()) {
            String begin = "<!-- generated: " + group + " -->\n";
            int from = result.indexOf(begin);
            int to = result.indexOf("<!-- end -->", from);
            if (from < 0 || to < 0) {
                throw new AssertionError("docs/reference/metrics.md has no section that begins with " + begin);
            }
            result = result.substring(0, from) + begin + table(group) + result.substring(to);
        }
        return result;
    }

    private static String table(Metric.Group group) {
        return Stream.of(Metric.values())
                .filter(metric -> metric.group() == group)
                .map(MetricsPage::row)
                .collect(Collectors.joining("", "| metric | type | meaning |\n|---|---|---|\n", ""));
    }

    private static String row(Metric metric) {
        String labels = metric.labels().isEmpty() ? "" : " by `" + String.join("`, `", metric.labels()) + "`";
        String type = metric.type().name().toLowerCase(Locale.ROOT);
        return "| `" + metric + "`" + labels + " | " + type + " | " + metric.help() + " |\n";
    }
}
