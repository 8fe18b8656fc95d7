package io.walnut.chaos.compare;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Locale;
import java.util.stream.DoubleStream;

/** The median and the range of several values. */
record Spread(double median, double min, double max) {
    static Spread of(DoubleStream values) {
        double[] sorted = values.sorted().toArray();
        int last = sorted.length - 1;
        return new Spread((sorted[last / 2] + sorted[sorted.length / 2]) / 2, sorted[0], sorted[last]);
    }

    /** The systems run in turn, so their rounds form no pairs. The range covers the ratios of all possible pairs. */
    Spread dividedBy(Spread other) {
        return new Spread(median / other.median, min / other.max, max / other.min);
    }

    String text() {
        return min == max ? text(median) : text(median) + " (" + text(min) + " to " + text(max) + ")";
    }

    /** Formats a number with three significant digits. */
    static String text(double value) {
        if (!Double.isFinite(value)) {
            return "-";
        }
        BigDecimal rounded = new BigDecimal(value, new MathContext(3));
        return rounded.doubleValue() >= 1000
                ? String.format(Locale.ROOT, "%,.0f", rounded)
                : rounded.stripTrailingZeros().toPlainString();
    }
}
