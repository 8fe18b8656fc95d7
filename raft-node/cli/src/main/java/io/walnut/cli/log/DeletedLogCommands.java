package io.walnut.cli.log;

import com.google.common.collect.Maps;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.DeletedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.protocol.v1.UndeleteRequest;
import io.walnut.protocol.v1.UndeleteResponse;
import io.walnut.text.Printable;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut log undelete} and {@code walnut log purge}. */
final class DeletedLogCommands {
    static final List<String> COLUMNS =
            List.of("name", "id", "partitions", "records", "bytes", "deleted", "kept_until");

    private DeletedLogCommands() {}

    static Map<String, @Nullable Object> row(DeletedLog log) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("name", log.name());
        row.put("id", log.id());
        row.put("partitions", log.partitions() == 0 ? null : log.partitions());
        row.put("records", log.recordCount());
        row.put("bytes", log.bytes());
        row.put("deleted", log.deleted().toString());
        row.put("kept_until", log.keptUntil().toString());
        return row;
    }

    /** Returns the deleted logs and topics of a name, oldest deletion first. */
    private static List<DeletedLog> named(Walnut walnut, String name) {
        return walnut.listDeleted(name).stream()
                .filter(log -> log.name().equals(name))
                .toList();
    }

    private static List<DeletedLog> select(Terminal terminal, List<DeletedLog> all, String name, @Nullable Long id)
            throws QuietExitException {
        List<DeletedLog> found =
                all.stream().filter(log -> id == null || id == log.id()).toList();
        if (found.isEmpty()) {
            var missing = new BadInputException(
                    "no deleted log or topic '" + name + "'" + (id == null ? "" : " with the id " + id)
                            + " is kept, or you may not describe it; see 'walnut log ls --deleted'. If its deletion is final, only 'walnut backup restore-log' can bring it back; docs/operate/recovery.md says when that happens");
            terminal.err().println(Printable.of("walnut: " + missing.getMessage()));
            throw new QuietExitException(ExitCode.LOG_NOT_FOUND, missing);
        }
        return found;
    }

    /** Passes over empty logs, because clients often create a deleted log again, and the operator must remove that one first. */
    static DeletedLog choose(List<DeletedLog> all) throws BadInputException {
        List<DeletedLog> candidates =
                all.stream().filter(log -> log.recordCount() > 0).toList();
        if (candidates.isEmpty()) {
            candidates = all.stream()
                    .filter(log -> log.deleted().equals(all.getLast().deleted()))
                    .toList();
        }
        if (candidates.size() > 1) {
            throw new BadInputException("several deleted logs are called '"
                    + all.getFirst().name() + "'; choose one with --id: " + describe(all));
        }
        return candidates.getFirst();
    }

    private static String describe(List<DeletedLog> logs) {
        return logs.stream()
                .map(log -> log.id() + " (" + log.recordCount() + " records, deleted at " + log.deleted() + ")")
                .collect(Collectors.joining(", "));
    }

    @Command(
            name = "undelete",
            mixinStandardHelpOptions = true,
            description = "Bring back a deleted log or topic, with all that it had.")
    static final class Undelete extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the deleted log or topic.")
        String log;

        @Option(names = "--as", paramLabel = "NAME", description = "Give it another name.")
        @Nullable
        String as;

        @Option(
                names = "--id",
                paramLabel = "ID",
                description = "Choose among several of that name; see 'walnut log ls --deleted'.")
        @Nullable
        Long id;

        @Option(
                names = "--keep-expired",
                description = "Leave out the setting --max-age, which would remove old records at once.")
        boolean keepExpired;

        @Option(
                names = "--force",
                description = "Bring back a partition even if keys of its topic could get older values back.")
        boolean force;

        Undelete(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<DeletedLog> all = named(walnut, log);
            DeletedLog chosen = choose(select(terminal, all, log, id));
            String name = as == null ? log : as;
            try {
                report(
                        name,
                        force ? undeleteByForce(walnut, chosen, name) : walnut.undelete(chosen, name, keepExpired));
            } catch (WalnutException.LogExists e) {
                terminal.err()
                        .println(Printable.of("walnut: " + e.getMessage()
                                + "; choose another name with --as, or first remove the log or topic that has it"));
                throw new QuietExitException(ExitCode.of(e), e);
            }
            List<DeletedLog> others =
                    all.stream().filter(each -> each.id() != chosen.id()).toList();
            if (!others.isEmpty()) {
                terminal.err()
                        .println(Printable.of("walnut: brought back the id " + describe(List.of(chosen))
                                + ". Other deleted logs are called '" + log + "' too, and --id chooses one: "
                                + describe(others)));
            }
            Map<String, @Nullable Object> row = row(chosen);
            row.put("name", name);
            row.remove("kept_until");
            client.output.print(terminal, row);
        }

        private DeletedLog.Undeleted undeleteByForce(Walnut walnut, DeletedLog chosen, String name) {
            UndeleteResponse response = walnut.admin()
                    .call(
                            TopicServiceGrpc.getUndeleteMethod(),
                            UndeleteRequest.newBuilder()
                                    .setName(chosen.name())
                                    .setLogId(chosen.id())
                                    .setNewName(name)
                                    .setKeepExpired(keepExpired)
                                    .setForce(true)
                                    .build());
            return new DeletedLog.Undeleted(response.getRemovedMaxAge(), response.getRemovedIdleSeal());
        }

        private void report(String name, DeletedLog.Undeleted undeleted) {
            if (undeleted.removedMaxAge() && !keepExpired) {
                terminal.err()
                        .println(
                                "walnut: '" + name
                                        + "' gets no --max-age, because all its records are older than that; set one with 'walnut log alter'");
            }
            if (undeleted.removedIdleSeal()) {
                terminal.err()
                        .println(
                                "walnut: '" + name
                                        + "' gets no --idle-seal, which would seal it at once; set one with 'walnut log alter'");
            }
        }
    }

    @Command(
            name = "purge",
            mixinStandardHelpOptions = true,
            description = "Make the deletion of a log or topic final now, which frees its space.")
    static final class Purge extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the deleted log or topic.")
        String log;

        @Option(names = "--id", paramLabel = "ID", description = "Purge only this one of several with that name.")
        @Nullable
        Long id;

        Purge(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<DeletedLog> all = select(terminal, named(walnut, log), log, id);
            all.forEach(walnut::purge);
            client.output.print(
                    terminal,
                    COLUMNS.subList(0, COLUMNS.size() - 1),
                    all.stream()
                            .map(log -> Maps.filterKeys(row(log), field -> !field.equals("kept_until")))
                            .toList());
        }
    }
}
