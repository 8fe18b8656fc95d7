package io.walnut.cli.find;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.WhenConverter;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.OffsetSelector;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code walnut find LOG TIME}. */
@Command(
        name = "find",
        mixinStandardHelpOptions = true,
        description = "Find the first record that was appended at a time or later.")
public final class FindCommand extends ClientCommand implements PrintingCommand {
    @Parameters(
            index = "0",
            paramLabel = "LOG",
            description = "Name of the log, or of a topic to search each partition.")
    String log;

    @Parameters(
            index = "1",
            paramLabel = "TIME",
            converter = WhenConverter.class,
            description =
                    "A time like 2026-01-31T09:30:00Z, a local one like 2026-01-31T09:30 or 2026-01-31, or how long ago:"
                            + " 90s, 15m, 2h, 7d.")
    Instant time;

    public FindCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        if (!Partitions.of(walnut, log).isEmpty()) {
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            walnut.partitioned(log).offsets(OffsetSelector.time(time)).forEach((partition, offset) -> {
                Map<String, @Nullable Object> row = new LinkedHashMap<>();
                row.put("log", partition);
                row.put("time", time.toString());
                row.put("offset", offset);
                rows.add(row);
            });
            client.output.print(terminal, List.of("log", "time", "offset"), rows);
            return;
        }
        Map<String, @Nullable Object> found = new LinkedHashMap<>();
        found.put("time", time.toString());
        found.put("offset", walnut.offsetAt(log, time));
        client.output.print(terminal, found);
    }
}
