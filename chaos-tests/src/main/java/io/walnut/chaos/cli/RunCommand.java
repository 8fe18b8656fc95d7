package io.walnut.chaos.cli;

import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.program.ProgramOptions;
import io.walnut.chaos.run.RunOptions;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UnitOptions;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut chaos run}: starts a cluster, injects faults, and judges what the clients were told. */
@Command(
        name = "run",
        mixinStandardHelpOptions = true,
        description = {
            "Start a cluster on this machine, inject faults while clients use it, and judge what the clients were told.",
            "Writes a directory with a report page (docs/internals/chaos-runs.md describes the files). Exit code 0: nothing was violated, and"
                    + " every requested fault was injected; 7: something was violated; 5: inconclusive, or a requested fault was"
                    + " not injected; 1: the run failed."
        })
final class RunCommand implements Callable<Integer> {
    /** Selects no fault. */
    private static final String NONE = "none";

    private static final int MOST_NODES = 7;

    /** The default rate of the workload while a user's program runs. It is low, to leave most of the machine to the program. */
    private static final double RATE_BESIDE_PROGRAM = 20;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            defaultValue = "5",
            description = "How long to inject faults (default: ${DEFAULT-VALUE}).")
    double minutes;

    @Option(
            names = "--seed",
            paramLabel = "N",
            description = "Seed of the clients and faults (default: a random one, which is printed).")
    @Nullable
    Long seed;

    @Option(
            names = "--backend",
            paramLabel = "NAME",
            defaultValue = "process",
            description = "Kind of cluster (default: ${DEFAULT-VALUE}; 'list' prints all).")
    String backend;

    @Option(
            names = "--nodes",
            paramLabel = "N",
            defaultValue = "" + RunOptions.NODES,
            description = "Number of nodes (default: ${DEFAULT-VALUE}); some faults need five.")
    int nodes;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description =
                    "Client port of the first node, as for 'up' (default: free ports). Only for the backend process.")
    int port;

    @Option(
            names = "--workload",
            paramLabel = "NAME",
            defaultValue = "append-read",
            description = "What the clients do (default: ${DEFAULT-VALUE}; 'list' prints all).")
    String workload;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description =
                    "Steps per second of all clients together (default: as many as the cluster handles; 20 beside your program).")
    @Nullable
    Double rate;

    @Option(
            names = "--faults",
            paramLabel = "NAME",
            split = ",",
            description = "Faults to inject, by name or by the beginning of their names, or " + NONE
                    + " (default: all that the backend supports; 'list' prints them). The run only counts if at least"
                    + " one fault of each name was injected.")
    List<String> faults = List.of();

    @Option(
            names = "--faults-among",
            paramLabel = "NAME",
            split = ",",
            description = "Like --faults, but the run also counts if some of them were not injected.")
    List<String> among = List.of();

    @Option(
            names = "--hold",
            paramLabel = "SECONDS",
            converter = UnitOptions.WholeSeconds.class,
            description = "Inject one fault at a time for this long, and judge how soon appends work again"
                    + " (default: a mix of faults of a few seconds).")
    @Nullable
    Integer hold;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            defaultValue = "store",
            description = "Write the files of the run to DIR/NAME/TIME (default: ${DEFAULT-VALUE}).")
    Path out;

    @Option(names = "--name", paramLabel = "NAME", description = "Name of the run (default: BACKEND-WORKLOAD).")
    @Nullable
    String name;

    @Option(
            names = "--ledger",
            paramLabel = "DIR",
            description = "Add the run to this ledger, which 'scorecard' summarises (default: none).")
    @Nullable
    Path ledger;

    @Option(
            names = "--check",
            paramLabel = "SHELL_COMMAND",
            description =
                    "Run this when all faults are healed. Exit code 0: your program has passed; 5: inconclusive; any other: it has failed.")
    @Nullable
    String check;

    @Option(
            names = "--kill-every",
            paramLabel = "SECONDS",
            converter = UnitOptions.WholeSeconds.class,
            description = "Kill your program about this often, and start it again (default: never).")
    @Nullable
    Integer killEvery;

    @Parameters(
            paramLabel = "COMMAND",
            description = "After --, your own program, which runs beside the workload (docs/develop/under-faults.md).")
    List<String> command = List.of();

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        if (!(minutes > 0)) {
            throw new ParameterException(spec.commandLine(), "--minutes is " + minutes + "; expected more than 0");
        }
        if (nodes < 1 || nodes > MOST_NODES) {
            throw new ParameterException(spec.commandLine(), "--nodes is " + nodes + "; expected 1 to " + MOST_NODES);
        }
        int highestPort = 65_536 - 10 * nodes;
        if (port < 0 || port > highestPort) {
            throw new ParameterException(spec.commandLine(), "--port is " + port + "; expected 1 to " + highestPort);
        }
        if (rate != null && !(rate > 0)) {
            throw new ParameterException(spec.commandLine(), "--rate is " + rate + "; expected more than 0");
        }
        if (hold != null && hold < 1) {
            throw new ParameterException(spec.commandLine(), "--hold is " + hold + "; expected 1 or more seconds");
        }
        if (!faults.isEmpty() && !among.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "expected --faults or --faults-among, found both");
        }
        ProgramOptions program = program();
        List<String> names = faults.isEmpty() ? among : faults;
        boolean none = names.equals(List.of(NONE));
        Runner.Ran ran;
        try {
            List<Fault> chosen = names.isEmpty() ? Faults.all() : none ? List.of() : Faults.named(names);
            RunOptions options = new RunOptions(
                    seed == null ? new SecureRandom().nextInt(Integer.MAX_VALUE) : seed,
                    RunOptions.time(minutes),
                    backend,
                    nodes,
                    workload,
                    program != null && rate == null ? (Double) RATE_BESIDE_PROGRAM : rate,
                    chosen.stream().map(Fault::name).toList(),
                    none ? List.of() : faults,
                    hold == null ? null : Duration.ofSeconds(hold),
                    name == null ? backend + "-" + workload : name);
            PrintWriter to = spec.commandLine().getOut();
            ran = new Runner(options, program, port, ledger)
                    .run(out, spec.commandLine().getErr(), all -> RunOutput.print(all, form.output(), to));
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), e.getMessage(), e);
        }
        return CheckCommand.code(ran.result().broken(), ran.result().good());
    }

    private @Nullable ProgramOptions program() {
        if (command.isEmpty()) {
            if (check != null || killEvery != null) {
                throw new ParameterException(
                        spec.commandLine(), "--check and --kill-every need a program; add it after --");
            }
            return null;
        }
        List<String> words = spec.commandLine().getParseResult().expandedArgs();
        if (!words.contains("--")
                || !words.subList(words.indexOf("--") + 1, words.size()).equals(command)) {
            throw new ParameterException(
                    spec.commandLine(),
                    "found '" + command.getFirst() + "'; expected an option, or -- before your program");
        }
        if (killEvery != null && killEvery < 1) {
            throw new ParameterException(
                    spec.commandLine(), "--kill-every is " + killEvery + "; expected 1 or more seconds");
        }
        if (ledger != null) {
            throw new ParameterException(
                    spec.commandLine(), "a ledger records only runs without a program; leave out --ledger");
        }
        return new ProgramOptions(command, check, killEvery == null ? null : Duration.ofSeconds(killEvery));
    }
}
