package io.walnut.chaos.program;

import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.program.ProgramVerdict.Outcome;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.Workload;
import io.walnut.client.Walnut;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the user's program alongside another workload, whose clients record how the cluster behaves meanwhile. Used only by the thread of
 * the run.
 */
public final class ProgramWorkload implements Workload, AutoCloseable {
    public static final String PROGRAM_LOG = "program.log";
    public static final String CHECK_LOG = "check.log";

    private static final Duration CHECK_TIME = Duration.ofMinutes(5);
    private static final int SHOWN_OUTPUT_BYTES = 4_096;
    /** The exit code of a check that cannot tell. The harness uses the same code for an inconclusive run. */
    private static final int INCONCLUSIVE = 5;

    private final Workload beside;
    private final ProgramOptions options;
    private final Path directory;
    private final long seed;

    private @Nullable ProgramSupervisor supervisor;
    private @Nullable ProgramVerdict verdict;

    /** @param directory the directory of the run */
    public ProgramWorkload(Workload beside, ProgramOptions options, Path directory, long seed) {
        this.beside = beside;
        this.options = options;
        this.directory = directory;
        this.seed = seed;
    }

    @Override
    public String name() {
        return beside.name();
    }

    @Override
    public String text() {
        return beside.text();
    }

    @Override
    public boolean usesKafka() {
        return beside.usesKafka();
    }

    /** A program proves nothing unless it gets work done between the faults. */
    @Override
    public boolean needsRecovery() {
        return true;
    }

    @Override
    public boolean hasGivenUp() {
        return supervisor != null && supervisor.neverStaysUp();
    }

    @Override
    public int clients(int suggested) {
        return beside.clients(suggested);
    }

    @Override
    public List<String> activities(int nodes) {
        return beside.activities(nodes);
    }

    @Override
    public Client client(Context context) {
        return beside.client(context);
    }

    @Override
    public List<String> createLogs(Walnut walnut, List<Node> nodes, Recorder recorder, List<String> suggested)
            throws IOException, InterruptedException {
        List<String> logs = beside.createLogs(walnut, nodes, recorder, suggested);
        supervisor = new ProgramSupervisor(
                process(options.command(), nodes, PROGRAM_LOG), options.killEvery(), seed, recorder::now);
        supervisor.start();
        return logs;
    }

    /** The program still runs during the check, so that it can finish its work and answer questions. */
    @Override
    public void finish(Walnut walnut, List<Node> nodes, Recorder recorder) throws IOException, InterruptedException {
        try (ProgramSupervisor program = Objects.requireNonNull(supervisor)) {
            program.stopKilling();
            program.requireStarted();
            String check = options.check();
            if (program.neverStaysUp()) {
                verdict = new ProgramVerdict(
                        Outcome.FAILED,
                        "the program never stayed up: it failed " + ProgramSupervisor.FAILED_STARTS
                                + " times, each within " + ProgramSupervisor.SHORT_RUN.toSeconds()
                                + " s, so the run was ended; its output is in " + PROGRAM_LOG,
                        program.exits(),
                        endOf(directory.resolve(PROGRAM_LOG)));
            } else {
                verdict = check == null ? judgeExits(program.exits()) : check(check, nodes, program);
            }
        }
        beside.finish(walnut, nodes, recorder);
    }

    private static ProgramVerdict judgeExits(List<ProgramVerdict.Exit> exits) {
        long crashes = exits.stream().filter(ProgramVerdict.Exit::isCrash).count();
        return crashes == 0
                ? new ProgramVerdict(
                        Outcome.PASSED,
                        "the program never exited with an error; --check would also test its results",
                        exits,
                        "")
                : new ProgramVerdict(
                        Outcome.FAILED,
                        "the program exited with an error " + (crashes == 1 ? "once" : crashes + " times"),
                        exits,
                        "");
    }

    private ProgramVerdict check(String check, List<Node> nodes, ProgramSupervisor program)
            throws IOException, InterruptedException {
        Process process = process(List.of("sh", "-c", check), nodes, CHECK_LOG).start();
        boolean ended;
        try {
            ended = process.waitFor(CHECK_TIME);
        } finally {
            ProgramSupervisor.end(process, Duration.ZERO);
        }
        String output = endOf(directory.resolve(CHECK_LOG));
        if (!ended) {
            return new ProgramVerdict(
                    Outcome.FAILED,
                    "the check did not end within " + CHECK_TIME.toMinutes() + " minutes",
                    program.exits(),
                    output);
        }
        Outcome outcome = switch (process.exitValue()) {
            case 0 -> Outcome.PASSED;
            case INCONCLUSIVE -> Outcome.NOT_CHECKED;
            default -> Outcome.FAILED;
        };
        String text = "the check exited with " + process.exitValue()
                + (outcome == Outcome.NOT_CHECKED ? ", so the run is inconclusive" : "");
        return new ProgramVerdict(outcome, text, program.exits(), output);
    }

    private static String endOf(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            in.skipNBytes(Math.max(0, Files.size(file) - SHOWN_OUTPUT_BYTES));
            return new String(in.readNBytes(SHOWN_OUTPUT_BYTES), StandardCharsets.UTF_8).strip();
        }
    }

    private ProcessBuilder process(List<String> command, List<Node> nodes, String log) throws IOException {
        var builder = new ProcessBuilder(command)
                .redirectInput(new File("/dev/null"))
                .redirectErrorStream(true)
                .redirectOutput(
                        ProcessBuilder.Redirect.appendTo(directory.resolve(log).toFile()));
        // The launcher has put Walnut's own jars on the class path, and the program must not inherit them.
        builder.environment().remove("CLASSPATH");
        builder.environment()
                .putAll(Map.of(
                        "WALNUT_ENDPOINTS", addresses(nodes, Node::endpoint),
                        "CHAOS_KAFKA_SERVERS", addresses(nodes, Node::kafkaEndpoint),
                        "CHAOS_HTTP_URLS", addresses(nodes, Node::httpUrl),
                        "CHAOS_DIR",
                                Files.createDirectories(directory.resolve("program"))
                                        .toString()));
        return builder;
    }

    private static String addresses(List<Node> nodes, Function<Node, String> address) {
        return nodes.stream().map(address).filter(each -> !each.isEmpty()).collect(Collectors.joining(","));
    }

    public ProgramVerdict verdict() {
        return verdict != null
                ? verdict
                : new ProgramVerdict(
                        Outcome.NOT_CHECKED,
                        "the run ended before the program could be judged",
                        supervisor == null ? List.of() : supervisor.exits(),
                        "");
    }

    @Override
    public void close() {
        if (supervisor != null) {
            supervisor.close();
        }
    }
}
