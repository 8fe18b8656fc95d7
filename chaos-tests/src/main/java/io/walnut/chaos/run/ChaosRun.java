package io.walnut.chaos.run;

import io.walnut.chaos.check.HistoryJudge;
import io.walnut.chaos.check.HistoryVerdict;
import io.walnut.chaos.cluster.ArchiveStore;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ThreadDumps;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Events;
import io.walnut.chaos.history.HistoryWriter;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.program.ProgramVerdict;
import io.walnut.chaos.workload.Clients;
import io.walnut.chaos.workload.FinalReader;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Recorder;
import io.walnut.chaos.workload.StatusMonitor;
import io.walnut.chaos.workload.Workload;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Starts a cluster, runs clients and injects faults for a while, heals the cluster, reads every log from every node, and judges
 * the recorded history. Writes {@code history.jsonl} and {@code faults.jsonl} during the run.
 */
public final class ChaosRun {
    private static final Duration START = Duration.ofMinutes(3);
    private static final Duration RECOVERY = Duration.ofSeconds(15);
    private static final Duration QUIET = Duration.ofSeconds(2);
    private static final Duration DEADLINE = Duration.ofSeconds(5);
    private static final Duration LAST_DEADLINE = Duration.ofSeconds(60);
    private static final Duration PROGRESS_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration PROGRESS_POLL = Duration.ofMillis(100);

    /**
     * Options of a run.
     *
     * @param seed of the workload and the faults
     * @param time how long faults are injected; a fault that has begun is not cut short
     * @param faultEvery length of a period of {@link Nemesis}
     * @param processes number of concurrent clients
     * @param pace of all clients together
     * @param requested names as in {@link Faults#named}; at least one fault of each must be injected
     * @param hold how long each fault lasts, which then comes alone and is judged by its promise; null for a mix of short faults
     */
    public record Settings(
            long seed,
            Duration time,
            Workload workload,
            List<Fault> faults,
            Duration faultEvery,
            int processes,
            int logs,
            Pace pace,
            List<String> requested,
            @Nullable Duration hold) {
        /** Options of a run with a mix of short faults. */
        public Settings(
                long seed,
                Duration time,
                Workload workload,
                List<Fault> faults,
                Duration faultEvery,
                int processes,
                int logs,
                Pace pace,
                List<String> requested) {
            this(seed, time, workload, faults, faultEvery, processes, logs, pace, requested, null);
        }

        public Settings {
            faults = List.copyOf(faults);
            requested = List.copyOf(requested);
        }
    }

    /**
     * The result of a run.
     *
     * @param skipped names of the faults that are not possible on this kind of cluster
     * @param absent those of the requested names of which no fault was injected
     * @param damages damage to files that nodes have reported and no fault explains
     * @param exceededBounds promises about a fault or about the object store that were not kept, a sentence each
     * @param outages how long each fault kept clients from appending
     * @param brokenOff why the run ended early; empty if it did not
     * @param program null if the run had no program of the user
     */
    public record Result(
            HistoryVerdict verdict,
            long operations,
            long acknowledged,
            List<Nemesis.Injected> injected,
            List<String> skipped,
            List<String> absent,
            List<String> damages,
            List<String> exceededBounds,
            List<Outage> outages,
            String brokenOff,
            Path history,
            @Nullable ProgramVerdict program) {
        /** Creates the result of a run without a program of the user. */
        public Result(
                HistoryVerdict verdict,
                long operations,
                long acknowledged,
                List<Nemesis.Injected> injected,
                List<String> skipped,
                List<String> absent,
                List<String> damages,
                List<String> exceededBounds,
                List<Outage> outages,
                String brokenOff,
                Path history) {
            this(
                    verdict,
                    operations,
                    acknowledged,
                    injected,
                    skipped,
                    absent,
                    damages,
                    exceededBounds,
                    outages,
                    brokenOff,
                    history,
                    null);
        }

        public Result {
            injected = List.copyOf(injected);
            skipped = List.copyOf(skipped);
            absent = List.copyOf(absent);
            damages = List.copyOf(damages);
            exceededBounds = List.copyOf(exceededBounds);
            outages = List.copyOf(outages);
        }

        public Result with(ProgramVerdict ofProgram) {
            return new Result(
                    verdict,
                    operations,
                    acknowledged,
                    injected,
                    skipped,
                    absent,
                    damages,
                    exceededBounds,
                    outages,
                    brokenOff,
                    history,
                    ofProgram);
        }

        /** Returns whether something was violated: by an answer to a client, by a recovery time, or by the user's program. */
        public boolean broken() {
            return verdict.broken()
                    || !exceededBounds.isEmpty()
                    || (program != null && program.outcome() == ProgramVerdict.Outcome.FAILED);
        }

        /**
         * Returns whether nothing was violated and that proves something: records were acknowledged, all requested faults were
         * injected, and all logs were read to their end.
         */
        public boolean good() {
            return !broken()
                    && verdict.conclusive()
                    && acknowledged > 0
                    && skipped.isEmpty()
                    && absent.isEmpty()
                    && damages.isEmpty()
                    && brokenOff.isEmpty()
                    && (program == null || program.outcome() == ProgramVerdict.Outcome.PASSED);
        }
    }

    /** The phases of a run, in their order. */
    public enum Phase {
        STARTING,
        RUNNING,
        HEALING,
        READING,
        JUDGING;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * The progress of a run.
     *
     * @param nanos time since the clients were started
     * @param acknowledged number of acknowledged records
     * @param faults number of faults that were injected and healed
     */
    public record Progress(Phase phase, long nanos, long operations, long acknowledged, int faults) {}

    private final Cluster cluster;
    private final Settings settings;
    private final Path directory;
    private final Duration progressTimeout;
    private final @Nullable ArchiveCheck archive;
    private List<String> logs;
    private volatile Phase phase = Phase.STARTING;
    private volatile boolean stopped;
    private volatile @Nullable Recorder recorder;
    private volatile @Nullable Nemesis nemesis;

    /**
     * Creates a run without starting anything.
     *
     * @param directory where the history and the faults are written
     */
    public ChaosRun(Cluster cluster, Settings settings, Path directory) {
        this(cluster, settings, directory, PROGRESS_TIMEOUT);
    }

    ChaosRun(Cluster cluster, Settings settings, Path directory, Duration progressTimeout) {
        this.progressTimeout = progressTimeout;
        this.cluster = cluster;
        this.settings = settings;
        this.archive = cluster.ability(ArchiveStore.class)
                .map(store -> new ArchiveCheck(cluster, store))
                .orElse(null);
        this.directory = directory;
        this.logs =
                IntStream.range(0, settings.logs).mapToObj("log-%d"::formatted).toList();
    }

    /**
     * Runs everything and returns the result. Problems of the cluster and its clients end the run early and are part of the
     * result. The cluster is left running, and healed if that was possible.
     */
    public Result run() throws Exception {
        List<String> skipped = settings.faults.stream()
                .filter(fault -> !fault.possible(cluster))
                .map(Fault::name)
                .toList();
        List<Fault> faults = settings.faults.stream()
                .filter(fault -> !skipped.contains(fault.name()))
                .toList();
        start();
        Path file = directory.resolve("history.jsonl");
        FaultFile faultFile = new FaultFile(directory.resolve("faults.jsonl"));
        String brokenOff = "";
        Recorder records;
        Nemesis injector;
        try (HistoryWriter history = new HistoryWriter(file);
                KafkaClientLog _ = settings.workload.usesKafka() ? new KafkaClientLog(directory) : null) {
            records = new Recorder(history);
            injector = new Nemesis(cluster, faults, settings.seed, settings.faultEvery, records::now);
            recorder = records;
            nemesis = injector;
            try {
                try (StatusMonitor _ = new StatusMonitor(cluster, records)) {
                    brokenOff = underFaults(records, injector, faultFile);
                    start();
                }
                readAll(records);
            } catch (IOException | RuntimeException e) {
                // A cluster that does not recover is what these runs look for, so its history is judged all the same.
                boolean expected = e instanceof IOException || e instanceof WalnutException;
                brokenOff = "the run failed: " + (expected ? e.getMessage() : e.toString());
                ThreadDumps.ask(cluster);
            } catch (ExecutionException e) {
                brokenOff = "the run failed because a client failed: " + e.getCause();
            } catch (InterruptedException e) {
                if (!stopped) {
                    throw e;
                }
                brokenOff = "healing took too long and was abandoned";
            }
            for (Nemesis.Injected fault :
                    injector.wrongClocks()) { // a request may carry the wrong time until its deadline
                records.add(Operation.command(
                        Call.ok(0, "", fault.begun(), fault.healed() + DEADLINE.toNanos()), Action.WRONG_CLOCK));
            }
            faultFile.write(injector.injected());
        }
        if (stopped) {
            brokenOff = "interrupted after " + records.now() / 1_000_000_000 + " s; the logs were not read at the end; "
                    + (brokenOff.isEmpty() ? "all faults were healed" : brokenOff);
        }
        phase = Phase.JUDGING;
        Liveness liveness = new Liveness(injector.injected());
        Events.play(file, liveness);
        List<String> exceededBounds = new ArrayList<>(injector.ended());
        if (settings.hold != null) {
            exceededBounds.addAll(RecoveryBoundCheck.broken(faults, liveness.outages()));
        }
        HistoryVerdict verdict = HistoryJudge.judge(file);
        if (archive != null) {
            // After any other failure, the data is kept for inspection.
            if (brokenOff.isEmpty() && !verdict.broken() && archive.findings().isEmpty()) {
                try (Walnut walnut = client(LAST_DEADLINE)) {
                    archive.deleteAll(walnut, logs);
                }
            }
            exceededBounds.addAll(archive.findings());
        }
        return new Result(
                verdict,
                records.operations(),
                records.acknowledged(),
                injector.injected(),
                skipped,
                absent(injector.injected()),
                DamageReports.unexplained(cluster, injector.injected(), file),
                exceededBounds,
                liveness.outages(),
                brokenOff,
                file);
    }

    private List<String> absent(List<Nemesis.Injected> injected) {
        return settings.requested.stream()
                .filter(name -> injected.stream().noneMatch(each -> Faults.isNamed(each.fault(), name)))
                .toList();
    }

    /**
     * Makes the run end soon, in order: faults are healed, but the logs are not read at the end. Returns at once. May be called
     * from any thread.
     */
    public void stop() {
        stopped = true;
        Nemesis injector = nemesis;
        if (injector != null) {
            injector.stop();
        }
    }

    public Progress progress() {
        Recorder records = recorder;
        Nemesis injector = nemesis;
        return records == null || injector == null
                ? new Progress(phase, 0, 0, 0, 0)
                : new Progress(
                        phase,
                        records.now(),
                        records.operations(),
                        records.acknowledged(),
                        injector.injected().size());
    }

    /** Returns a message if some clients have stalled, and otherwise an empty string. */
    private String underFaults(Recorder records, Nemesis injector, FaultFile faultFile) throws Exception {
        try (Walnut walnut = client(LAST_DEADLINE)) {
            logs = settings.workload.createLogs(walnut, cluster.nodes(), records, logs);
            if (archive != null) {
                archive.archive(walnut, logs);
            }
        }
        phase = Phase.RUNNING;
        Clients.Settings workload = new Clients.Settings(
                settings.workload,
                settings.workload.clients(settings.processes),
                logs,
                cluster.nodes(),
                settings.pace,
                settings.seed);
        try (Clients clients = new Clients(workload, () -> client(DEADLINE), records)) {
            String stall = awaitProgress(records, clients, "before the first fault");
            long end = records.now() + settings.time.toNanos();
            while (records.now() < end && !stopped && stall.isEmpty() && !settings.workload.hasGivenUp()) {
                if (settings.hold == null) {
                    injector.period();
                    if (settings.workload.needsRecovery()) {
                        injector.letServe();
                    }
                } else {
                    injector.alone(settings.hold, RECOVERY);
                }
                faultFile.write(injector.injected());
            }
            phase = Phase.HEALING;
            if (stall.isEmpty()) {
                stall = awaitProgress(records, clients, "after all faults were healed");
            }
            clients.stop();
            return stall;
        }
    }

    /** Waits until each activity of the workload has succeeded once more. Returns a message if one has not, or else an empty string. */
    private String awaitProgress(Recorder records, Clients clients, String when)
            throws IOException, InterruptedException {
        List<String> stalled =
                new ArrayList<>(settings.workload.activities(cluster.nodes().size()));
        if (stalled.isEmpty() || stopped) {
            return "";
        }
        start();
        long since = records.now();
        while (!stalled.isEmpty() && !stopped && !clients.failed()) {
            if (records.now() - since > progressTimeout.toNanos()) {
                ThreadDumps.ask(cluster);
                return "no progress for " + progressTimeout.toSeconds() + " s " + when + ": "
                        + String.join(", ", stalled);
            }
            Thread.sleep(PROGRESS_POLL);
            stalled.removeIf(activity -> records.progressedSince(activity, since));
        }
        return "";
    }

    private void readAll(Recorder records) throws IOException, InterruptedException {
        if (stopped) {
            return;
        }
        phase = Phase.READING;
        try (Walnut walnut = client(LAST_DEADLINE)) {
            awaitQuiet(walnut);
            settings.workload.finish(walnut, cluster.nodes(), records);
            if (archive != null) {
                archive.compare();
            }
            FinalReader reads = new FinalReader(walnut, records, LAST_DEADLINE);
            for (String log : logs) {
                for (Cluster.Node node : cluster.nodes()) {
                    if (stopped) {
                        return;
                    }
                    reads.read(log, node);
                }
            }
        }
    }

    /** Waits until the logs no longer change, because appends and trims whose clients have given up may still be under way. */
    private void awaitQuiet(Walnut walnut) throws InterruptedException {
        List<List<Long>> before = List.of();
        List<List<Long>> bounds = bounds(walnut);
        while (!bounds.equals(before)) {
            Thread.sleep(QUIET);
            before = bounds;
            bounds = bounds(walnut);
        }
    }

    private List<List<Long>> bounds(Walnut walnut) {
        return logs.stream()
                .map(walnut::describe)
                .map(log -> List.of(log.startOffset(), log.endOffset()))
                .toList();
    }

    private void start() throws IOException, InterruptedException {
        cluster.startAll();
        cluster.awaitReady(START);
    }

    private Walnut client(Duration deadline) {
        return Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(deadline)
                .build();
    }
}
