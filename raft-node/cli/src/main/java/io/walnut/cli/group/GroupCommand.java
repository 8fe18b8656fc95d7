package io.walnut.cli.group;

import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.TargetConverter;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.cli.queue.QueueCommand;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.GroupState;
import io.walnut.client.LogInfo;
import io.walnut.client.OffsetSelector;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut group ...}: workers, queues, Kafka's groups and other users of cursors. */
@Command(
        name = "group",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, describe, move and delete consumer groups, and deliver their dead letters again.")
public final class GroupCommand implements Runnable {
    private static final List<String> KAFKA_PREFIXES = List.of("kafka/", "share/");
    private static final String GROUP =
            "Name of the group. That of a Kafka group may be given without its prefix kafka/.";

    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new GroupCommand())
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Describe(terminal))
                .addSubcommand(new Seek(terminal))
                .addSubcommand(new Rm(terminal))
                .addSubcommand(new GroupRedeliverCommand(terminal))
                .addSubcommand(new GroupReplayCommand(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    private static ConsumerGroups.Description find(ConsumerGroups groups, String name) {
        try {
            return groups.describe(name);
        } catch (WalnutException.LogNotFound missing) {
            for (String prefix : KAFKA_PREFIXES) {
                try {
                    return groups.describe(prefix + name);
                } catch (WalnutException.LogNotFound e) {
                    missing.addSuppressed(e);
                }
            }
            throw missing;
        }
    }

    /** Returns the full name of a group that is to be changed. */
    private static String fullName(ConsumerGroups groups, String name, Terminal terminal) {
        String full = find(groups, name).summary().name();
        if (!full.equals(name)) {
            terminal.err().println("walnut: using the Kafka group '" + Printable.of(full) + "'");
        }
        return full;
    }

    private static Map<String, @Nullable Object> row(List<String> columns, @Nullable Object... values) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        for (int i = 0; i < values.length; i++) {
            row.put(columns.get(i), values[i]);
        }
        return row;
    }

    private static final List<String> SUMMARY = List.of(
            "name",
            "kind",
            "members_alive",
            "members_dead",
            "lag",
            "lag_seconds",
            "topics",
            "letters_to_replay",
            "state");

    private static Map<String, @Nullable Object> summary(ConsumerGroups.Summary group, Output output) {
        return row(
                SUMMARY,
                group.name(),
                group.kind().name().toLowerCase(Locale.ROOT),
                group.aliveMembers(),
                group.members() - group.aliveMembers(),
                group.lag(),
                group.lagTime().toSeconds(),
                output == Output.TABLE ? String.join(",", group.topics()) : group.topics(),
                group.lettersToReplay(),
                group.state().isEmpty() ? stateInOlderCluster(group) : group.state());
    }

    private static String stateInOlderCluster(ConsumerGroups.Summary group) {
        boolean hasMembers = group.kind() == ConsumerGroups.Kind.WORKER || group.kind() == ConsumerGroups.Kind.KAFKA;
        return GroupState.of(
                        group.paused(),
                        hasMembers && group.aliveMembers() == 0,
                        group.lettersToReplay() > 0,
                        group.lag())
                .text();
    }

    @Command(
            name = "ls",
            aliases = "list",
            mixinStandardHelpOptions = true,
            description = "List the groups and queues with their members, lag and dead letters.")
    static final class Ls extends ClientCommand implements PrintingCommand {
        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            client.output.print(
                    terminal,
                    SUMMARY,
                    walnut.groups().list().stream()
                            .map(group -> summary(group, client.output))
                            .toList());
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description =
                    "Show the members of a group, its position in each log, where its workers fail, and its newest dead letters.")
    static final class Describe extends ClientCommand implements PrintingCommand {
        private static final List<String> MEMBER = List.of("member", "alive", "client");
        private static final List<String> FAILURE = List.of("failing_log", "offset", "records", "since", "error");
        private static final List<String> POSITION =
                List.of("log", "offset", "end_offset", "lag", "lag_seconds", "member", "to_redeliver");

        @Parameters(paramLabel = "GROUP", description = GROUP)
        String name;

        Describe(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            ConsumerGroups.Description group = find(walnut.groups(), name);
            Map<String, @Nullable Object> fields = summary(group.summary(), client.output);
            if (group.summary().kind() == ConsumerGroups.Kind.QUEUE) {
                walnut.groups()
                        .queue(group.summary().name())
                        .map(QueueCommand::counts)
                        .ifPresent(fields::putAll);
            }
            var members = group.members().stream()
                    .map(member -> row(MEMBER, member.id(), member.alive(), member.client()))
                    .toList();
            var positions = group.positions().stream()
                    .map(at -> row(
                            POSITION,
                            at.log(),
                            at.offset(),
                            at.endOffset(),
                            at.lag(),
                            at.lagTime().toSeconds(),
                            at.member(),
                            at.toRedeliver()))
                    .toList();
            var failures = group.failures().stream()
                    .map(at -> row(
                            FAILURE,
                            at.log(),
                            at.offset(),
                            at.records(),
                            at.first().truncatedTo(ChronoUnit.SECONDS).toString(),
                            at.error()))
                    .toList();
            var letters = NewestLetters.of(walnut, group.summary(), terminal);
            if (client.output != Output.TABLE) {
                fields.put("dead_letter_logs", group.summary().deadLetterLogs());
                fields.put("letters", letters);
                fields.put("failures", failures);
                fields.put("members", members);
                fields.put("positions", positions);
                client.output.print(terminal, fields);
                return;
            }
            client.output.print(terminal, fields);
            if (!members.isEmpty()) {
                terminal.print("");
                client.output.print(terminal, MEMBER, members);
            }
            terminal.print("");
            client.output.print(terminal, POSITION, positions);
            if (!failures.isEmpty()) {
                terminal.print("");
                client.output.print(terminal, FAILURE, failures);
                if (group.failures().getFirst().records() > 0) {
                    suggestRead(group.failures().getFirst());
                }
            }
            if (!letters.isEmpty()) {
                terminal.print("");
                client.output.print(terminal, NewestLetters.COLUMNS, letters);
                if (group.summary().lettersToReplay() > 0) {
                    suggestRedelivery(group.summary());
                }
            }
            terminal.flush();
        }

        private void suggestRead(ConsumerGroups.Failure at) throws IOException {
            terminal.print("");
            terminal.print(
                    (at.records() == 1 ? "To see the record" : "To see the records, of which any may be the cause")
                            + ": walnut read --from " + at.offset() + " --max " + at.records() + " -o jsonl "
                            + (at.log().startsWith("-") ? "-- " : "") + at.log());
        }

        private void suggestRedelivery(ConsumerGroups.Summary group) throws IOException {
            terminal.print("");
            for (String log : group.deadLetterLogs()) {
                terminal.print("To deliver the new letters again, once their cause is fixed: walnut group redeliver "
                        + (group.name().startsWith("-") || log.startsWith("-") ? "-- " : "")
                        + ShellWord.of(group.name()) + " " + log);
            }
        }
    }

    @Command(name = "seek", mixinStandardHelpOptions = true, description = "Move a group whose members have stopped.")
    static final class Seek extends ClientCommand {
        private static final List<String> MOVE = List.of("log", "from_offset", "to_offset", "lag");

        @Parameters(index = "0", paramLabel = "GROUP", description = GROUP)
        String name;

        @Parameters(
                index = "1",
                paramLabel = "TO",
                converter = TargetConverter.class,
                description = "start, end, a time as for 'walnut find', or an offset in one log.")
        OffsetSelector to;

        @Option(
                names = "--log",
                paramLabel = "LOG",
                description = "Move it only in this log or topic, which it need not have read before.")
        @Nullable
        String log;

        @Option(names = "--create", description = "With --log: create the group there if it does not exist.")
        boolean create;

        @Option(names = "--dry-run", description = "Print the moves, and change nothing.")
        boolean dryRun;

        Seek(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            if (create && log == null) {
                throw new CommandLine.ParameterException(client.spec.commandLine(), "--create needs --log");
            }
            ConsumerGroups groups = walnut.groups();
            String group;
            try {
                group = create ? groups.describe(name).summary().name() : fullName(groups, name, terminal);
            } catch (WalnutException.LogNotFound missing) {
                if (!create || log == null) {
                    terminal.err().println("walnut: to give a new group a position, add --create and --log");
                    throw missing;
                }
                create(walnut, walnut.partitioned(log));
                return;
            }
            List<ConsumerGroups.Position> before = groups.describe(group).positions();
            List<ConsumerGroups.Move> moves = dryRun ? groups.planSeek(group, log, to) : groups.seek(group, log, to);
            client.output.print(
                    terminal,
                    MOVE,
                    moves.stream()
                            .map(move -> row(
                                    MOVE,
                                    move.log(),
                                    move.from().isPresent() ? move.from().getAsLong() : null,
                                    move.to(),
                                    move.lag()))
                            .toList());
            Set<String> moved = moves.stream().map(ConsumerGroups.Move::log).collect(Collectors.toSet());
            long cancelled = before.stream()
                    .filter(at -> moved.contains(at.log()))
                    .mapToLong(ConsumerGroups.Position::toRedeliver)
                    .sum();
            if (cancelled > 0) {
                warnOfCancellation(terminal, group, cancelled);
            }
            if (group.startsWith(LetterCommand.CURSOR_PREFIX)
                    && moves.stream().anyMatch(move -> move.to() < move.from().orElse(0))) {
                terminal.err()
                        .println(
                                "walnut: the next 'group redeliver' or 'group replay' uses all letters from there on again, also those whose records"
                                        + " the group has processed since; limit it with --before-time");
            }
            noteDryRun();
        }

        private void create(Walnut walnut, PartitionedLog logs) throws IOException {
            if (KAFKA_PREFIXES.stream().anyMatch(name::startsWith)) {
                throw new BadInputException("only Kafka's clients can create the group '" + Printable.of(name)
                        + "'; set its offsets with them, or start one of its consumers first");
            }
            // The client checks the name, which a dry run would otherwise never pass to it.
            var _ = walnut.cursor(logs.logs().getFirst(), name);
            Map<String, Long> offsets = logs.offsets(to);
            if (offsets.size() == 1) { // otherwise the cluster has chosen them
                LogInfo only = walnut.describe(logs.logs().getFirst());
                long offset = offsets.values().iterator().next();
                if (offset < only.startOffset() || offset > only.endOffset()) {
                    throw new BadInputException("found offset " + offset + ", expected " + only.startOffset() + " to "
                            + only.endOffset() + " in '" + only.name() + "'");
                }
            }
            if (!dryRun) {
                logs.commitCursor(name, offsets);
            }
            client.output.print(
                    terminal,
                    MOVE,
                    offsets.entrySet().stream()
                            .map(at -> row(MOVE, at.getKey(), null, at.getValue(), null))
                            .toList());
            noteDryRun();
        }

        private void noteDryRun() {
            if (dryRun) {
                terminal.err().println("walnut: this was a dry run; nothing has changed");
            }
        }
    }

    @Command(
            name = "rm",
            aliases = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete the positions of a group whose members have stopped.")
    static final class Rm extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = GROUP)
        String name;

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            String group = fullName(walnut.groups(), name, terminal);
            walnut.groups().delete(group);
            warnOfRemoval(terminal, group);
            client.output.print(terminal, row(List.of("removed"), group));
        }
    }

    /** Says that a move of a group has cancelled redeliveries, and how to request them again. */
    public static void warnOfCancellation(Terminal terminal, String group, long records) {
        terminal.err()
                .println("walnut: this move cancels the redelivery of " + records
                        + " records; their dead letters remain, but count as used. To use them again, find their offsets with 'walnut read', and run"
                        + " 'walnut group seek " + ShellWord.of(LetterCommand.CURSOR_PREFIX + group)
                        + " OFFSET --log DEAD_LETTER_LOG'");
    }

    /** Says what the removal of a cursor means, if it has marked the used dead letters. */
    public static void warnOfRemoval(Terminal terminal, String cursor) {
        if (cursor.startsWith(LetterCommand.CURSOR_PREFIX)) {
            terminal.err()
                    .println(
                            "walnut: this cursor marked the dead letters that have been used; the next 'group redeliver'"
                                    + " or 'group replay' repeats all of them");
        }
    }
}
