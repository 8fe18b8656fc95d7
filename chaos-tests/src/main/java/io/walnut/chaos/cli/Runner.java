package io.walnut.chaos.cli;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ClusterBackend;
import io.walnut.chaos.cluster.ClusterStub;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.program.ProgramOptions;
import io.walnut.chaos.program.ProgramWorkload;
import io.walnut.chaos.report.RunReport;
import io.walnut.chaos.run.ChaosRun;
import io.walnut.chaos.run.ClusterBackends;
import io.walnut.chaos.run.RunDirectory;
import io.walnut.chaos.run.RunOptions;
import io.walnut.chaos.run.TestedBuild;
import io.walnut.chaos.scorecard.RunLine;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workload;
import io.walnut.chaos.workload.Workloads;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Makes a run from its options, and writes all of its files. */
final class Runner {
    private static final int PROCESSES = 8;
    private static final int LOGS = 3;
    private static final Duration PAUSE = Duration.ofMillis(2);
    private static final Duration FAULT_EVERY = Duration.ofSeconds(10);

    /**
     * A finished run.
     *
     * @param options the options, with only the faults that the run could choose from
     * @param impossible names of faults that were not requested and are not possible on this kind of cluster
     */
    record Ran(RunOptions options, ChaosRun.Result result, RunDirectory directory, List<String> impossible) {}

    private final ClusterBackend backend;
    private final Workload workload;
    private final List<Fault> faults;
    private final RunOptions options;
    private final @Nullable ProgramOptions program;
    private final @Nullable Path ledger;

    /**
     * Checks the options without starting anything.
     *
     * @param firstPort the client port of the first node; 0 for free ports
     * @param ledger directory of the ledger to add the run to; null for none
     * @throws IllegalArgumentException if the options name something that does not exist, a backend that cannot run on this
     *     machine, or a fault that it cannot inject
     */
    Runner(RunOptions options, @Nullable ProgramOptions program, int firstPort, @Nullable Path ledger) {
        this.program = program;
        this.options = options;
        this.ledger = ledger;
        ClusterBackend named = ClusterBackends.named(options.backend());
        this.backend = firstPort == 0 ? named : named.withFirstPort(firstPort);
        this.workload = Workloads.named(options.workload());
        this.faults = Faults.named(options.faults());
        backend.missing().ifPresent(what -> {
            throw new IllegalArgumentException("backend '" + backend.name() + "' cannot run here: " + what);
        });
        var planned = new ClusterStub(backend, options.nodes());
        for (String name : options.requested()) {
            if (Faults.named(List.of(name)).stream().noneMatch(fault -> fault.possible(planned))) {
                throw new IllegalArgumentException(
                        "backend '" + backend.name() + "' with " + options.nodes() + " nodes cannot inject the fault '"
                                + name + "' on this machine; 'walnut chaos list' shows where each fault is possible");
            }
        }
        if (program != null) {
            program.requireExecutable();
        }
    }

    /**
     * Makes the run.
     *
     * @param base directory above that of the run's name
     * @param err where the progress is printed
     * @param output receives the finished run, also if it was interrupted
     */
    Ran run(Path base, PrintWriter err, Consumer<Ran> output) throws Exception {
        Instant started = Instant.now();
        RunDirectory directory = RunDirectory.create(base, options.name(), started);
        err.println("seed " + options.seed() + ", " + directory.path());
        err.flush();
        try (Interrupt interrupt = new Interrupt()) {
            Ran ran = recordingFailure(directory, started, () -> run(directory, interrupt, err));
            new RunReport(
                            directory,
                            ran.options,
                            ran.result,
                            ran.impossible,
                            started,
                            CheckCommand.fields(ran.result.verdict()))
                    .write();
            if (ledger != null) {
                RunLine.add(directory.path(), ledger);
            }
            if (ran.result.good()) {
                directory.dropCluster();
            }
            output.accept(ran);
            return ran;
        }
    }

    /** Adds a run that fails to the ledger as well, because a cluster that does not recover must not be forgotten. */
    private Ran recordingFailure(RunDirectory directory, Instant started, Callable<Ran> running) throws Exception {
        try {
            return running.call();
        } catch (Exception e) {
            if (ledger != null) {
                RunLine.addFailed(options.fields(), started, TestedBuild.commit(), e.toString(), ledger);
            }
            throw new IOException(e.getMessage() + "; the files of the run are in " + directory.path(), e);
        }
    }

    private Ran run(RunDirectory directory, Interrupt interrupt, PrintWriter err) throws Exception {
        try (Cluster cluster = backend.create(
                        directory.cluster(), options.nodes(), options.seed(), workload.usesKafka() || program != null);
                ProgramWorkload withProgram = program == null
                        ? null
                        : new ProgramWorkload(workload, program, directory.path(), options.seed())) {
            List<Fault> possible =
                    faults.stream().filter(fault -> fault.possible(cluster)).toList();
            List<Fault> chosen = faults.stream()
                    .filter(fault -> possible.contains(fault) || isMissed(fault, possible))
                    .toList();
            RunOptions of = options.among(names(chosen));
            directory.writeRepro(
                    of,
                    program == null ? List.of() : program.arguments(),
                    program(),
                    TestedBuild.version() + ", commit " + TestedBuild.commit());
            Pace pace = options.rate() == null ? Pace.pausing(PAUSE) : Pace.of(options.rate());
            ChaosRun run = new ChaosRun(
                    cluster,
                    new ChaosRun.Settings(
                            of.seed(),
                            of.time(),
                            withProgram == null ? workload : withProgram,
                            chosen,
                            FAULT_EVERY,
                            PROCESSES,
                            LOGS,
                            pace,
                            of.requested(),
                            of.hold()),
                    directory.path());
            interrupt.ends(run, cluster);
            Duration hold = of.hold();
            Duration expected = hold == null ? of.time() : of.time().plus(hold);
            try (RunProgress _ = new RunProgress(run, expected, err)) {
                ChaosRun.Result result = run.run();
                return new Ran(
                        of,
                        withProgram == null ? result : result.with(withProgram.verdict()),
                        directory,
                        names(faults.stream()
                                .filter(fault -> !chosen.contains(fault))
                                .toList()));
            } finally {
                directory.keepOutputs(cluster);
            }
        }
    }

    /**
     * Returns whether the fault was requested by a name for which there is no possible fault. Such a fault is reported as not
     * run.
     */
    private boolean isMissed(Fault fault, List<Fault> possible) {
        return options.requested().stream()
                .filter(name -> Faults.isNamed(fault.name(), name))
                .anyMatch(name -> possible.stream().noneMatch(other -> Faults.isNamed(other.name(), name)));
    }

    private static List<String> names(List<Fault> faults) {
        return faults.stream().map(Fault::name).toList();
    }

    /** Returns the {@code walnut} program that is running, such that it can be called from any directory. */
    private static String program() {
        String program = System.getProperty("walnut.program", "walnut");
        return program.contains("/")
                ? Path.of(program).toAbsolutePath().normalize().toString()
                : program;
    }
}
