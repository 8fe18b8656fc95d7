package io.walnut.cli;

import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code walnut find LOG TIME}. */
@Command(
        name = "find",
        mixinStandardHelpOptions = true,
        description = "Find the first record that was appended at a time or later.")
public final class FindCommand extends LogCommand.Verb implements PrintingCommand {
    @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log.")
    String log;

    @Parameters(
            index = "1",
            paramLabel = "TIME",
            converter = WhenConverter.class,
            description =
                    "A time like 2026-01-31T09:30:00Z, a local one like 2026-01-31T09:30 or 2026-01-31, or how long ago:"
                            + " 90s, 15m, 2h, 7d.")
    Instant time;

    FindCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run(Walnut walnut) throws IOException {
        Map<String, @Nullable Object> found = new LinkedHashMap<>();
        found.put("time", time.toString());
        found.put("offset", walnut.offsetAt(log, time));
        client.output.print(terminal, found);
    }

    /** Parses a point in time as people write it. */
    public static final class WhenConverter implements ITypeConverter<Instant> {
        private static final List<Function<String, Instant>> FORMS = List.of(
                text -> OffsetDateTime.parse(text).toInstant(),
                text -> LocalDateTime.parse(text).atZone(ZoneId.systemDefault()).toInstant(),
                text -> LocalDate.parse(text)
                        .atStartOfDay(ZoneId.systemDefault())
                        .toInstant());

        @Override
        public Instant convert(String text) {
            if (text.matches("[0-9]+\\s*[A-Za-z]+")) {
                return Instant.now().minus(new ClientOptions.TimeConverter().convert(text));
            }
            for (Function<String, Instant> form : FORMS) {
                try {
                    return form.apply(text.strip().replace(' ', 'T'));
                } catch (DateTimeException e) {
                    // the next form
                }
            }
            throw new TypeConversionException("'" + text
                    + "' is not a time; expected something like 2026-01-31T09:30:00Z, 2026-01-31, or 2h for two hours"
                    + " ago");
        }
    }
}
