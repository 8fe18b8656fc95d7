package io.walnut.cli.cursor;

import io.walnut.cli.group.GroupCommand;
import io.walnut.cli.log.Partitions;
import io.walnut.cli.log.RawDetails;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ConsumerLag;
import io.walnut.client.CursorInfo;
import io.walnut.client.CursorMove;
import io.walnut.client.Walnut;
import io.walnut.text.Printable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut cursor ...}: named positions in a log. */
@Command(
        name = "cursor",
        hidden = true,
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = {
            "Show, set and remove cursors, which are named positions in a log.",
            "Except for removing a single cursor, use 'walnut log describe' and 'walnut group' instead."
        })
public final class CursorCommand implements Runnable {
    private static final List<String> COLUMNS =
            List.of("cursor", "offset", "lag", "moved", "lease_owner", "lease_expires", "lag_seconds");

    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new CursorCommand())
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Set(terminal))
                .addSubcommand(new Rm(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    private static Map<String, @Nullable Object> row(String cursor, long offset, @Nullable Long lag) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("cursor", cursor);
        row.put("offset", offset);
        row.put("lag", lag);
        return row;
    }

    /** Prints a row for each cursor of a log. */
    @Command(
            name = "ls",
            aliases = "list",
            mixinStandardHelpOptions = true,
            description = {
                "List the cursors of a log, each with its lag, last move and lease.",
                "The fields are cursor, offset, lag, moved, lease_owner, lease_expires and lag_seconds, and log for a topic."
            })
    static final class Ls extends ClientCommand implements PrintingCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {

            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            List<String> partitions = Partitions.of(walnut, log);
            if (partitions.isEmpty()) {
                addRows(walnut, log, rows);
            } else {
                partitions.forEach(partition -> addRows(walnut, partition, rows));
            }
            client.output.print(
                    terminal,
                    partitions.isEmpty()
                            ? COLUMNS
                            : Stream.concat(Stream.of("log"), COLUMNS.stream()).toList(),
                    rows);
        }

        private void addRows(Walnut walnut, String name, List<Map<String, @Nullable Object>> rows) {
            for (ConsumerLag lag : walnut.lag(name)) {
                CursorInfo cursor = lag.cursor();
                Duration time = lag.time();
                Map<String, @Nullable Object> row = row(cursor.name(), cursor.offset(), cursor.lag());
                row.put("moved", Objects.toString(cursor.moved(), null));
                row.put("lease_owner", cursor.leaseOwner());
                row.put("lease_expires", Objects.toString(cursor.leaseExpires(), null));
                row.put("lag_seconds", time == null ? null : time.toSeconds());
                if (!name.equals(log)) {
                    row.put("log", name);
                }
                rows.add(row);
            }
        }
    }

    /** Sets a cursor, which is created if there is none. */
    @Command(name = "set", mixinStandardHelpOptions = true, description = "Set a cursor of a log.")
    static final class Set extends ClientCommand {
        @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        @Parameters(index = "1", paramLabel = "CURSOR", description = "Name of the cursor.")
        String cursor;

        @Parameters(index = "2", paramLabel = "OFFSET", description = "Offset of the next record to read.")
        long offset;

        @Option(
                names = "--expect",
                paramLabel = "OFFSET",
                description = "Set it only if it is at this offset, or else exit with 6. A new cursor is at 0.")
        @Nullable
        Long expected;

        @Option(
                names = "--log-id",
                paramLabel = "ID",
                description = "Set it only if the log has this id, and so is not a new log of the same name.")
        @Nullable
        Long logId;

        Set(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            UsageErrors.require(client.spec, "OFFSET", offset, 0);
            if (expected != null) {
                UsageErrors.require(client.spec, "--expect", expected, 0);
            }
            if (logId != null) {
                UsageErrors.require(client.spec, "--log-id", logId, 1);
            }
            List<String> logs = Partitions.orLog(walnut, log);
            Partitions.requireAtMostOne(logs, "OFFSET", "move an existing group with 'walnut group seek'");
            long cancelled = RawDetails.of(walnut, logs.getFirst()).getCursorsList().stream()
                    .filter(before -> before.getName().equals(cursor))
                    .mapToLong(before -> before.getToRedeliver())
                    .sum();
            walnut.commitCursor(new CursorMove(
                    logs.getFirst(), cursor, expected == null ? -1 : expected, offset, 0, logId == null ? 0 : logId));
            if (cancelled > 0) {
                GroupCommand.warnOfCancellation(terminal, cursor, cancelled);
            }
            // Another client may have moved or removed the cursor since; the row shows an offset and the lag at that
            // offset.
            client.output.print(
                    terminal,
                    walnut.cursors(logs.getFirst()).stream()
                            .filter(now -> now.name().equals(cursor))
                            .findAny()
                            .map(now -> row(cursor, now.offset(), now.lag()))
                            .orElseGet(() -> row(cursor, offset, null)));
        }
    }

    /** Removes a cursor. */
    @Command(
            name = "rm",
            aliases = "delete",
            mixinStandardHelpOptions = true,
            description = "Remove a cursor of a log.")
    static final class Rm extends ClientCommand {
        @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        @Parameters(index = "1", paramLabel = "CURSOR", description = "Name of the cursor.")
        String cursor;

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<String> logs = Partitions.orLog(walnut, log).stream()
                    .filter(each -> walnut.cursor(each, cursor).isPresent())
                    .toList();
            if (logs.isEmpty()) {
                terminal.err()
                        .println("walnut: log '" + log + "' has no cursor '" + Printable.of(cursor)
                                + "'; 'walnut cursor ls " + log + "' lists its cursors");
                throw new QuietExitException(ExitCode.CONFLICT, new NoSuchElementException(cursor));
            }
            walnut.removeCursor(log, cursor);
            Map<String, @Nullable Object> removed = new LinkedHashMap<>();
            removed.put("removed", cursor);
            GroupCommand.warnOfRemoval(terminal, cursor);
            client.output.print(terminal, removed);
        }
    }
}
