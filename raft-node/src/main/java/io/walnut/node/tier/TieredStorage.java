package io.walnut.node.tier;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.metrics.Metric;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The tiered storage of a node. Each periodic task has its own thread, because the store may block it. The task that raises the
 * alarms never waits for the store, and is the only one that a node without a store needs.
 */
public final class TieredStorage implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TieredStorage.class);

    /** A background request counts as hanging after this many read timeouts, because it may carry a whole pack. */
    private static final int HANG_TIMEOUTS = 3;

    /** A round that finds little to do rests this many times as long as it took, because it may have searched very many logs. */
    private static final int REST = 4;

    private static final int LONGEST_REST_INTERVALS = 30;

    private final Environment environment;
    private final NodeConfig config;

    private final Optional<PackStore> store;
    private final ArchiveReader reader;
    private final TierProblems problems = new TierProblems();
    private final DamagedPacksFile damagedPacks;
    private final ExecutorService threads;

    private volatile Optional<StandbyGate> gate = Optional.empty();
    private volatile Optional<ArchiveAdmin> admin = Optional.empty();

    /** The history id of the oldest inherited pack, or empty. Owned by the task that raises the alarms. */
    private String inherited = "";

    /** Owned by the thread of the leader's work. */
    private Duration pause = Duration.ZERO;

    /** Opens the store, if one is configured, but sends no request. */
    public TieredStorage(NodeConfig config, Optional<ObjectStore> objects, Environment environment) {
        this.environment = environment;
        this.threads = Executors.newThreadPerTaskExecutor(environment.threads("tier-"));
        this.config = config;
        this.damagedPacks = new DamagedPacksFile(config.dataDir(), problems);

        this.store = objects.map(opened -> new PackStore(opened, problems, environment));
        this.reader = objects.map(opened -> new ArchiveReader(
                        opened, config.tier().cacheBytes(), config.tier().readTimeout(), environment))
                .orElse(ArchiveReader.NONE);
    }

    public ArchiveReader reader() {
        return reader;
    }

    /** Empty before {@link #start}, and on a node without a store. */
    public Optional<ArchiveAdmin> admin() {
        return admin;
    }

    /** Starts the threads. Returns what stops them, which must happen before the Raft group is closed. */
    public AutoCloseable start(
            RaftMember raft, RaftLeader leader, TopicTrims trims, NodeMetrics metrics, Path groupDirectory) {
        var member = new RaftTierMember(raft, leader, trims, config);
        Supplier<ArchiveIndex> index = () -> member.state().archive();
        Duration interval = config.tier().interval();
        Optional<TierLeader> work = store.map(packs -> new TierLeader(
                member, packs, reader, problems, config.tier(), config.limits().entryBytes()));
        work.ifPresent(tasks -> new PeriodicTask("archive records", () -> lead(member, tasks))
                .repeat(environment, threads, interval, () -> pause));
        store.ifPresent(packs -> {
            var scrubber = new PackScrubber(
                    member::extents,
                    packs,
                    problems,
                    config.tier(),
                    Optional.of(config.dataDir().resolve("scrubbed-packs")));
            admin = work.map(tasks -> new ArchiveAdmin(member, problems, scrubber, tasks));
            damagedPacks.load();
            if (member.usesDirectory()) {
                new PeriodicTask("announce this member", () -> announce(raft, packs))
                        .repeat(environment, threads, Duration.ZERO, () -> interval);
            }
            long startNanos = environment.nanoTime();
            new PeriodicTask(
                            "scrub the archive",
                            () -> scrub(
                                    scrubber,
                                    TimeUnit.NANOSECONDS.toMillis(environment.nanoTime() - startNanos),
                                    raft.isReadyLeader()))
                    .repeat(environment, threads, interval, () -> interval);
        });
        startGate(member, groupDirectory);
        new PeriodicTask("watch the archive", () -> watch(member))
                .repeat(environment, threads, interval, () -> interval);

        metrics.gauge(Metric.WALNUT_TIER_PACKS, () -> index.get().packCount());
        metrics.gauge(Metric.WALNUT_TIER_SIZE_BYTES, () -> index.get().packBytes());
        metrics.gauge(
                Metric.WALNUT_TIER_INHERITED_PACKS,
                () -> index.get().neededByHistory().entrySet().stream()
                        .filter(folder -> !folder.getKey().equals(raft.historyInLog()))
                        .mapToLong(folder -> folder.getValue().count())
                        .sum());
        metrics.gauge(
                Metric.WALNUT_TIER_BACKLOG_BYTES,
                () -> work.filter(_ -> raft.isReadyLeader())
                        .map(TierLeader::backlogBytes)
                        .orElse(0L));
        metrics.counter(
                Metric.WALNUT_TIER_UPLOADED_BYTES_TOTAL,
                () -> store.map(packs -> packs.uploadedBytes.sum()).orElse(0L));
        metrics.counter(Metric.WALNUT_TIER_FETCHED_BYTES_TOTAL, reader::fetchedBytes);
        return () -> {
            admin.ifPresent(ArchiveAdmin::close);
            threads.shutdownNow();
            boolean _ = environment.await(
                    threads::awaitTermination,
                    TimeUnit.SECONDS.toNanos(1)); // a hanging store must not keep the node from stopping
        };
    }

    private void startGate(RaftTierMember member, Path groupDirectory) {
        // Only release 0.3.0 writes a first pack without a sweep before it, and that pack may be of any age.
        long sweptMs = member.state().archive().barred().equals(PackId.NONE) ? 0 : environment.millis();
        var started = new StandbyGate(groupDirectory, store, config.tier(), member::isStandby, sweptMs);
        gate = Optional.of(started);
        member.raft().logs().applyPacksOnlyIf(started::mayApply);
        new PeriodicTask("confirm packs", () -> {
                    started.pause(environment);
                    attempt(
                            StandbyGate.ACTION,
                            () -> started.step(
                                    environment.millis(),
                                    member.state().archive().barred()));
                })
                .repeat(environment, threads, Duration.ZERO, () -> Duration.ZERO);
    }

    /** Returns whether this is a standby that applies no entries because a pack is still on its way to its store. */
    public boolean awaitsReplication() {
        return gate.filter(StandbyGate::isWaiting).isPresent() && !problems.isUnavailable();
    }

    private void lead(RaftTierMember member, TierLeader work) {
        work.turn.lock();
        try {
            runRound(member, work);
        } finally {
            work.turn.unlock();
        }
    }

    private void runRound(RaftTierMember member, TierLeader work) {
        Duration interval = config.tier().interval();
        pause = interval;
        long startNanos = environment.threadCpuNanos();
        Optional<TierMember.Round> round = member.round();
        if (round.isEmpty()) {
            work.resign();
        } else if (work.run(round.get())) {
            pause = Duration.ZERO;
        } else {
            long workedNanos = environment.threadCpuNanos() - startNanos;
            pause = Duration.ofNanos(
                    Math.clamp(REST * workedNanos, interval.toNanos(), LONGEST_REST_INTERVALS * interval.toNanos()));
        }
    }

    private void announce(RaftMember raft, PackStore packs) {
        String history = raft.history();
        if (!history.isEmpty() && raft.members().size() > 1) {
            attempt("write to the directory", () -> packs.announce(history, config.nodeId()));
        }
    }

    interface StoreWork {
        void run() throws IOException;
    }

    private void scrub(PackScrubber scrubber, long nowMs, boolean leads) {
        reader.failedPacks().stream()
                .filter(pack -> !problems.findings().containsKey(pack))
                .forEach(problems::suspect);
        attempt("check packs", () -> scrubber.step(nowMs, leads));
        attempt("save the list of damaged packs", damagedPacks::saveIfChanged);
    }

    private void attempt(String action, StoreWork work) {
        try {
            work.run();
            problems.ended(action);
        } catch (IOException e) {
            if (!threads.isShutdown()) {
                problems.failed(action, e);
            }
        }
    }

    private void watch(RaftTierMember member) {
        ArchiveIndex index = member.state().archive();
        problems.report(
                "serve a read", reader.recheck(index, config.tier().interval().multipliedBy(5)));
        problems.report(
                "reach the store",
                store.isPresent()
                        ? store.get().hanging(config.tier().readTimeout().multipliedBy(HANG_TIMEOUTS))
                        : missingLocation(member, index));
        logInherited(index, member.raft().history());
        member.raft()
                .reportArchive(
                        problems.isUnavailable(),
                        problems.hasDamage(),
                        problems.sharing().isPresent());
    }

    private void logInherited(ArchiveIndex index, String own) {
        String oldest = own.isEmpty()
                ? inherited
                : PackRewriter.inherited(index, own, PackId.NONE)
                        .findFirst()
                        .map(Pack::history)
                        .orElse("");
        if (!oldest.equals(inherited)) {
            LOG.info(
                    "archive: this cluster owns {}, and {}",
                    Pack.prefix(own),
                    oldest.isEmpty()
                            ? "no longer needs " + Pack.prefix(inherited)
                            : "still needs the inherited " + Pack.prefix(oldest));
            inherited = oldest;
        }
    }

    private static Optional<IOException> missingLocation(RaftTierMember member, ArchiveIndex index) {
        boolean needed = index.packCount() > 0
                || member.round()
                        .filter(round -> !index.backlogs(round.nowMs()).isEmpty())
                        .isPresent();
        return needed
                ? Optional.of(
                        new IOException(
                                "logs use keep-local, but tier.location is not set on this node; give it the same value on every member"))
                : Optional.empty();
    }

    @Override
    public void close() {
        threads.shutdownNow();
        reader.close();
        store.ifPresent(PackStore::close);
    }
}
