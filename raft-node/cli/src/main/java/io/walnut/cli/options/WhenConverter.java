package io.walnut.cli.options;

import io.walnut.text.Times;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses a point in time as people write it. */
public final class WhenConverter implements ITypeConverter<Instant> {
    private static final List<Function<String, Instant>> FORMS = List.of(
            Times::withOffset,
            text -> LocalDateTime.parse(text).atZone(ZoneId.systemDefault()).toInstant(),
            text -> LocalDate.parse(text).atStartOfDay(ZoneId.systemDefault()).toInstant());

    /** Interprets a duration as a time in the future. */
    public static final class Ahead implements ITypeConverter<Instant> {
        @Override
        public Instant convert(String text) {
            return parse(text, true);
        }
    }

    /** Returns the duration, if the time is given as one. */
    public static Optional<Duration> duration(String text) {
        return Optional.of(text.strip())
                .filter(form -> form.matches("[0-9]+\\s*[A-Za-z]+"))
                .map(new ClientOptions.TimeConverter()::convert);
    }

    @Override
    public Instant convert(String text) {
        return parse(text, false);
    }

    private static Instant parse(String text, boolean ahead) {
        Optional<Duration> relative = duration(text);
        if (relative.isPresent()) {
            return Instant.now().plus(relative.get().multipliedBy(ahead ? 1 : -1));
        }
        for (Function<String, Instant> form : FORMS) {
            try {
                return form.apply(Times.normalized(text));
            } catch (DateTimeException e) {
                // the next form
            }
        }
        throw new TypeConversionException(
                "'" + text + "' is not a time; expected something like 2026-01-31T09:30:00Z, 2026-01-31, or 2h for "
                        + (ahead ? "in two hours" : "two hours ago"));
    }
}
