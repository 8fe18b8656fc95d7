package io.walnut.cli.wal;

import io.walnut.cli.options.OutputOption;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.wal.bench.WalBenchCommand;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.store.StoreIndexCheck;
import io.walnut.wal.tool.WalInspector;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut wal}: inspects, repairs, compacts or measures a write-ahead log on this machine. */
@Command(
        name = "wal",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Inspect, repair, compact or measure a write-ahead log on this machine: that of a node, or of a"
                + " program that embeds the engine. Stop the process that uses the log first, except for 'stats'.",
        subcommands = {
            WalCommand.Verify.class,
            WalCommand.Dump.class,
            WalStatsCommand.class,
            WalRepairCommand.class,
            WalCompactCommand.class,
            WalBenchCommand.class
        })
public final class WalCommand implements Runnable {
    @Spec
    CommandSpec spec;

    @Override
    public void run() {
        throw new ParameterException(
                spec.commandLine(), "no command given; expected one of verify, dump, stats, repair, compact, bench");
    }

    /** A command that works on the log in a directory. */
    abstract static class Subcommand implements Callable<Integer> {
        @Parameters(
                paramLabel = "DIR",
                description =
                        "Directory of the log, data directory of a node, or the directory of a node that 'up' prints.")
        Path given;

        @Mixin
        OutputOption form;

        @Spec
        CommandSpec spec;

        @Override
        public Integer call() throws IOException {
            PrintWriter out = spec.commandLine().getOut();
            try {
                runOn(logDirectory(given), out);
                return ExitCode.OK;
            } catch (WalCorruptException e) {
                return ended(e, ExitCode.DAMAGED);
            } catch (WalRangeException | WalTrimmedException e) {
                return ended(e, ExitCode.CONFLICT);
            } finally {
                out.flush();
            }
        }

        private int ended(IOException reason, int code) {
            spec.commandLine().getOut().flush(); // print what there is before the reason for stopping
            spec.commandLine().getErr().println("walnut: " + reason.getMessage());
            return code;
        }

        abstract void runOn(Path log, PrintWriter out) throws IOException;
    }

    /** Finds the log of a directory: the directory itself, or the place below it where a node keeps its log. */
    private static Path logDirectory(Path given) throws IOException {
        if (!Files.isDirectory(given) || WalInspector.isLog(given)) {
            return given;
        }
        for (Path groups : List.of(given.resolve("data").resolve("raft"), given.resolve("raft"), given)) {
            List<Path> logs = logsOfGroups(groups);
            if (logs.size() > 1) {
                throw new IOException(groups + " holds " + logs.size() + " logs; choose one of " + logs);
            }
            if (!logs.isEmpty()) {
                return logs.getFirst();
            }
        }
        return given;
    }

    private static List<Path> logsOfGroups(Path groups) throws IOException {
        if (!Files.isDirectory(groups)) {
            return List.of();
        }
        try (Stream<Path> all = Files.list(groups)) {
            return all.map(group -> group.resolve("wal"))
                    .filter(Files::isDirectory)
                    .toList();
        }
    }

    /** {@code walnut wal verify}: reads every record. */
    @Command(
            name = "verify",
            mixinStandardHelpOptions = true,
            description = "Read and verify every record, and the index files of an embedded store of named logs."
                    + " Exit code 0: the log is good; 7: it is damaged.")
    static final class Verify extends Subcommand implements PrintingCommand {
        @Override
        void runOn(Path log, PrintWriter out) throws IOException {
            try (VerifyBar bar = new VerifyBar()) {
                WalInspector.Verified verified = WalInspector.verify(log, bar);
                Map<String, Object> read = new LinkedHashMap<>();
                read.put("records", verified.records());
                read.put("payload_bytes", verified.payloadBytes());
                WalReport.print(log, verified.report(), form.output(), read, out);
                if (form.output() == Output.TABLE) {
                    out.println("verified " + verified.records() + " records, " + verified.payloadBytes() + " bytes");
                }
                int indexFiles = StoreIndexCheck.verify(log);
                if (indexFiles > 0 && form.output() == Output.TABLE) {
                    out.println("verified " + indexFiles + " index files");
                }
            } catch (WalCorruptException e) {
                e.report().ifPresent(report -> WalReport.print(log, report, form.output(), Map.of(), out));
                throw e;
            }
        }
    }

    /** {@code walnut wal dump}: one line per record. */
    @Command(
            name = "dump",
            mixinStandardHelpOptions = true,
            description =
                    "Print a line for each record of the log: its LSN, its tag, what the tag means in the log of a node,"
                            + " and the size of its payload. Lost LSNs are reported on standard error. Exit code 7: the log is"
                            + " damaged, and only the records before the damage are printed.")
    static final class Dump extends Subcommand implements PrintingCommand {
        private static final String ROW = "%12s  %20s  %8s  %-13s  %10s%n";

        private long from = -1;
        private long limit = Long.MAX_VALUE;
        private long printed;

        @Option(
                names = "--from",
                paramLabel = "LSN",
                description = "First LSN to print (default: the start of the log).")
        void from(long lsn) {
            from = notNegative("--from", lsn);
        }

        @Option(names = "--limit", paramLabel = "N", description = "Maximum number of records to print (default: all).")
        void limit(long records) {
            limit = notNegative("--limit", records);
        }

        private long notNegative(String option, long value) {
            if (value < 0) {
                throw new ParameterException(spec.commandLine(), option + " is " + value + "; expected 0 or more");
            }
            return value;
        }

        @Override
        void runOn(Path log, PrintWriter out) throws IOException {
            boolean whole = false;
            try {
                OptionalLong first = from < 0 ? OptionalLong.empty() : OptionalLong.of(from);
                WalInspector.each(log, first, lost -> reportLost(lost, out), record -> {
                    if (printed < limit) {
                        print(record, out);
                        printed++;
                    }
                    // The program reports why the output cannot be written, once this has returned.
                    return printed < limit && !out.checkError();
                });
                whole = true;
            } finally {
                end(whole, out);
            }
        }

        private void reportLost(LsnRange lost, PrintWriter out) {
            out.flush(); // the records before the gap come first
            spec.commandLine()
                    .getErr()
                    .println("walnut: lost: LSNs " + lost.from() + ".." + lost.to() + " (exclusive)");
        }

        private void print(WalRecord record, PrintWriter out) {
            boolean ofNode = EntryTag.isOfNode(record.tag());
            Long term = ofNode ? EntryTag.term(record.tag()) : null;
            String kind = ofNode ? EntryTag.kindName(record.tag()) : null;
            int bytes = record.payload().remaining();
            if (form.output() == Output.TABLE) {
                if (printed == 0) {
                    out.printf(ROW, "lsn", "tag", "term", "kind", "bytes");
                }
                out.printf(ROW, record.lsn(), record.tag(), ofNode ? term : "-", ofNode ? kind : "-", bytes);
                return;
            }
            Map<String, Object> fields = new LinkedHashMap<>();
            fields.put("lsn", record.lsn());
            fields.put("tag", record.tag());
            fields.put("term", term);
            fields.put("kind", kind);
            fields.put("bytes", bytes);
            if (form.output() == Output.JSON) {
                out.print(printed == 0 ? "[\n" : ",\n");
                out.print(Output.json(fields));
            } else {
                out.println(Output.json(fields));
            }
        }

        /** Completes the document, also after an error. A log that could not be read has none, not an empty one. */
        private void end(boolean whole, PrintWriter out) {
            switch (form.output()) {
                case TABLE -> {
                    if (whole && printed == 0) {
                        out.printf(ROW, "lsn", "tag", "term", "kind", "bytes");
                    }
                }
                case JSON -> {
                    if (printed > 0) {
                        out.println("\n]");
                    } else if (whole) {
                        out.println("[]");
                    }
                }
                case JSONL -> {}
            }
        }
    }
}
