package io.walnut.cli.local;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code walnut demo}: appends a file to a temporary cluster while nodes are killed, and compares what every node has. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description =
                "Start three nodes on this machine, append a file while nodes are killed, tail it from a follower, compare"
                        + " every record on each node with the file, and delete the cluster.")
public final class DemoCommand implements Callable<Integer> {
    private static final int GENERATED_LINES = 100_000;
    private static final long MAX_INPUT_BYTES = 100L << 20;
    /** The default of limits.record-size, minus the other fields of an encoded record. */
    private static final int MAX_LINE_BYTES = (1 << 20) - 16;

    @Option(
            names = "--input",
            paramLabel = "FILE",
            description = "File to append, one record for each line (default: numbered sample lines).")
    @Nullable
    Path input;

    @Option(
            names = "--kills",
            paramLabel = "COUNT",
            defaultValue = "1",
            description = "How often to kill nodes (default: ${DEFAULT-VALUE}).")
    int kills;

    @Option(
            names = "--victims",
            paramLabel = "NODES",
            defaultValue = "LEADER",
            description = "Which nodes to kill: ${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}).")
    KillTrial.Victims victims = KillTrial.Victims.LEADER;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Client port of the first node, as for 'up' (default: free ports).")
    int port;

    @Option(names = "--keep", description = "Keep the data and the output of the nodes.")
    boolean keep;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        PrintWriter out = spec.commandLine().getOut();
        List<byte[]> lines = input == null ? TrialText.lines(GENERATED_LINES) : linesOf(input);
        if (kills < 0 || kills >= lines.size()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--kills is " + kills + "; expected 0 to " + (lines.size() - 1)
                            + ", which is less than the number of lines");
        }
        ThrowawayCluster.checkPort(spec, port);
        Path directory = Files.createTempDirectory("walnut-demo-");
        try (ThrowawayCluster throwaway = new ThrowawayCluster(create(directory), keep)) {
            LocalCluster cluster = throwaway.cluster();
            out.println("three nodes, data under " + directory);
            long start = System.nanoTime();
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            out.printf(Locale.ROOT, "ready after %.1f s; appending %,d lines%n", seconds(start), lines.size());
            out.flush();
            KillTrial trial = new KillTrial(
                    cluster, new KillTrial.Settings("demo", kills, victims), new Progress(out, lines.size()));
            KillTrial.Outcome outcome = trial.run(lines);
            print(out, outcome);
            cluster.stop();
            throwaway.done();
            return outcome.differences().isEmpty() ? 0 : 1;
        }
    }

    private LocalCluster create(Path directory) throws IOException {
        try {
            return LocalCluster.create(
                    directory, LocalCluster.Settings.ofNodes(3).firstPort(port));
        } catch (IOException e) {
            Files.deleteIfExists(directory);
            throw e;
        }
    }

    /** Reads the file. Refuses one that cannot be appended before anything is started. */
    private static List<byte[]> linesOf(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException(file + " is a directory; name a file");
        }
        if (Files.size(file) > MAX_INPUT_BYTES) {
            throw new IOException(file + " has " + Files.size(file)
                    + " bytes; the demo keeps the file in memory and accepts" + " at most " + MAX_INPUT_BYTES
                    + ". Start a cluster with 'walnut up' and append the file there");
        }
        List<byte[]> lines = TrialText.linesOf(file);
        if (lines.isEmpty()) {
            throw new IOException(file + " is empty; name a file with at least one line");
        }
        for (int i = 0; i < lines.size(); i++) {
            int bytes = lines.get(i).length;
            if (bytes > MAX_LINE_BYTES) {
                throw new IOException("line " + (i + 1) + " of " + file + " has " + bytes
                        + " bytes; a record has at most " + MAX_LINE_BYTES + ": name a file with shorter lines");
            }
        }
        return lines;
    }

    private void print(PrintWriter out, KillTrial.Outcome outcome) {
        double seconds = outcome.appending().toNanos() / 1e9;
        out.printf(
                Locale.ROOT,
                "appended %,d records, %.1f MB in %.1f s: %,.0f records/s, %.1f MB/s%n",
                outcome.lines(),
                outcome.bytes() / 1e6,
                seconds,
                outcome.lines() / seconds,
                outcome.bytes() / 1e6 / seconds);
        for (Duration failover : outcome.failovers()) {
            out.printf(
                    Locale.ROOT,
                    "killed %s: next acknowledgement after %d ms%n",
                    victims.name().toLowerCase(Locale.ROOT),
                    failover.toMillis());
        }
        if (outcome.differences().isEmpty()) {
            out.printf(
                    Locale.ROOT,
                    "compared: the tail of a follower and the log on each of the three nodes hold all %,d records, in order,"
                            + " once%n",
                    outcome.lines());
        } else {
            outcome.differences().forEach(difference -> out.println("DIFFERENT: " + difference));
        }
        out.flush();
    }

    private static double seconds(long startNanos) {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    /** Prints a line for each tenth of the lines that is acknowledged. */
    private static final class Progress implements LongConsumer {
        private final PrintWriter out;
        private final long total;
        private long tenths;

        Progress(PrintWriter out, long total) {
            this.out = out;
            this.total = total;
        }

        @Override
        public void accept(long acknowledged) {
            long now = acknowledged * 10 / total;
            if (now > tenths) {
                tenths = now;
                out.printf(Locale.ROOT, "  %,d acknowledged (%d %%)%n", acknowledged, now * 10);
                out.flush();
            }
        }
    }
}
