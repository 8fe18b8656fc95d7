package io.walnut.cli.options;

import io.walnut.units.ByteSize;
import io.walnut.units.TimeSpan;
import java.time.Duration;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Converts the values of options that take a size or a duration, with the same parsers as the configuration. */
public final class UnitOptions {
    private UnitOptions() {}

    public static long size(String text) {
        try {
            return ByteSize.parse(text);
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("'" + text + "' is not a size; " + e.getMessage());
        }
    }

    static Duration duration(String text) {
        if (text.matches("\\s*\\d+\\s*M\\s*")) { // --max-age 1M must not delete records after a minute
            throw new TypeConversionException(
                    "'" + text + "' could mean minutes or months; write m for minutes, or d for days");
        }
        try {
            return TimeSpan.parse(text);
        } catch (IllegalArgumentException e) {
            String reason = String.valueOf(e.getMessage());
            throw new TypeConversionException("'" + text + "' is not a time; "
                    + (reason.startsWith("expected") ? reason : "expected a number with the unit ms, s, m, h or d"));
        }
    }

    /** A duration that may be zero. */
    public static final class TimeOrZero implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return duration(text);
        }
    }

    /** A number of seconds, or a duration with a unit. The command checks the range. */
    public static final class Seconds implements ITypeConverter<Double> {
        @Override
        public Double convert(String text) {
            if (!text.matches("\\d+[dD]")) { // Java would read 1d as the number 1
                try {
                    return Double.valueOf(text);
                } catch (NumberFormatException e) {
                    // It has a unit, or is no time at all.
                }
            }
            return duration(text).toMillis() / 1000.0;
        }
    }

    /** Like {@link Seconds}, without fractions. */
    public static final class WholeSeconds implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            double seconds = new Seconds().convert(text);
            if (seconds != (int) seconds) {
                throw new TypeConversionException(
                        "'" + text + "' is not a whole number of seconds up to " + Integer.MAX_VALUE);
            }
            return (int) seconds;
        }
    }

    /** A number of bytes, or a size with a unit, below 2 GiB. The command checks the range. */
    public static final class Bytes implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            long bytes = text.matches("[+-]\\d{1,10}") ? Long.parseLong(text) : size(text);
            if (bytes != (int) bytes) {
                throw new TypeConversionException("'" + text + "' is too large; expected at most " + Integer.MAX_VALUE);
            }
            return (int) bytes;
        }
    }

    /** A size, converted to the form of {@code -Xmx}. Other text is left for the command to refuse. */
    public static final class HeapSize implements ITypeConverter<String> {
        @Override
        public String convert(String text) {
            return text.matches("(?i)\\d+\\s*[a-z]?(i|b|ib)") ? size(text) / 1024 + "k" : text;
        }
    }
}
