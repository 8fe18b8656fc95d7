package io.walnut.chaos.compare;

import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses what Kafka's performance tools print. They can end normally after losing records, so the counts are checked. */
final class ToolOutput {
    private ToolOutput() {}

    /** Returns the records per second of {@code ProducerPerformance}. */
    static double producerRate(String output, long records) throws IOException {
        Matcher total = find("^(\\d+) records sent, ([\\d.]+) records/sec .* 99\\.9th\\.$", output);
        requireCount(total.group(1), records);
        return Double.parseDouble(total.group(2));
    }

    /** Returns the records per second of {@code ConsumerPerformance}, without the time to join the group. */
    static double consumerRate(String output, long records) throws IOException {
        Matcher total = find("^(?:[\\d :.-]+, ){4}(\\d+), (?:[\\d.-]+, ){4}([\\d.]+)$", output);
        requireCount(total.group(1), records);
        return Double.parseDouble(total.group(2));
    }

    /**
     * Returns the mean of {@code EndToEndLatency} without the first record, which waits for the connections. The tool's percentiles are
     * whole milliseconds, which is too coarse.
     */
    static double meanMillis(String output, long records) throws IOException {
        double first = Double.parseDouble(find("^0\\t([\\d.]+)$", output).group(1));
        double mean =
                Double.parseDouble(find("^Avg latency: ([\\d.]+) ms$", output).group(1));
        return (mean * records - first) / (records - 1);
    }

    private static Matcher find(String line, String output) throws IOException {
        Matcher matcher = Pattern.compile(line, Pattern.MULTILINE).matcher(output);
        if (!matcher.find()) {
            throw new IOException("expected a line that matches " + line + ", but the tool printed: " + output);
        }
        return matcher;
    }

    private static void requireCount(String found, long expected) throws IOException {
        if (Long.parseLong(found) != expected) {
            throw new IOException("the tool reports " + found + " records; expected " + expected);
        }
    }
}
