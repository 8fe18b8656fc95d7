package io.walnut.node.raft.repair;

import com.google.common.io.Closer;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.clean.Consensus;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpacePressure;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.LeaderRequest;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.LeaderLoss;
import io.walnut.node.raft.vote.Eligibility;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.raft.vote.VotingRule.MembershipFacts;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.node.simulation.SimulatedEnvironment;
import io.walnut.node.task.Environment;
import io.walnut.wal.BackgroundWork;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FaultyStorage;
import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.StorageImplUtils;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.SizeInBytes;
import org.jspecify.annotations.NullUnmarked;

/**
 * A member with the real log, snapshots, state, maintenance and watermark. It also does the part of Ratis's work that involves only one
 * member.
 */
@NullUnmarked
final class SimulatedMember implements Consensus {
    static final List<String> IDS = List.of("n1", "n2", "n3");
    static final List<RaftPeer> PEERS =
            IDS.stream().map(id -> RaftPeer.newBuilder().setId(id).build()).toList();

    private static final int SEGMENT_BYTES = 64 << 10;
    private static final RaftGroupId GROUP = RaftGroupId.valueOf(new UUID(7, 8));
    private static final MembershipFacts VOTER = new MembershipFacts(true, false, false, false, true, false);

    final Path directory;
    private final String id;
    private final ScriptedRaft raft;
    private final Scheduler scheduler;
    private final Environment environment;
    private final long heapBatches;

    boolean cutOff;

    /** Whether the entries that it proposes stay unsynced until something else needs a sync. */
    boolean stalled;

    long freeBytes = Long.MAX_VALUE;
    Duration eraseWithin = Duration.ZERO;
    /** If positive, the power fails at this change of the WAL's files, counted from now. */
    int changesUntilPowerCut;
    /** Whether its files may include a rewritten segment that is not in the manifest, and that its next start deletes. */
    boolean hasUnfinishedFiles;

    /** The first entry of the last write that was completed. */
    long lastWriteFrom;

    // Each start replaces these.
    MemberStore store;
    WalRaftLog log;
    SnapshotStore snapshots;
    LogsState state;
    StorageMaintenance maintenance;
    LostEntryDetector detector;
    Eligibility eligibility;
    String leader = "";
    private MaintenanceLoop jobs;
    private LeaderLoss leaderLoss;
    private MirroredStorage disk;
    private Closer opened;
    private TermIndex applied;
    private ByteBuffer configuration;

    interface Work {
        void run() throws IOException;
    }

    SimulatedMember(String id, Path directory, ScriptedRaft raft, Scheduler scheduler, long heapBatches) {
        this.id = id;
        this.directory = directory;
        this.raft = raft;
        this.scheduler = scheduler;
        this.environment = new SimulatedEnvironment(scheduler, id);
        this.heapBatches = heapBatches;
    }

    // ---- starting and stopping

    boolean isUp() {
        return opened != null;
    }

    void start() throws IOException {
        opened = Closer.create();
        hasUnfinishedFiles = false;
        leaderLoss = new LeaderLoss(new ScriptedFollower(this, raft));
        detector = new LostEntryDetector(directory, environment);
        run(this::open);
    }

    /** Follows {@code RaftGroupStorage.open}. */
    private void open() throws IOException {
        RaftStorage storage = opened.register(StorageImplUtils.newRaftStorage(
                directory.toFile(), SizeInBytes.ZERO, RaftStorage.StartupOption.RECOVER, null));
        storage.initialize();
        Damage damage = new Damage(id);
        snapshots = new SnapshotStore(directory);
        snapshots.onSuspect(damage::suspect);
        snapshots.open();
        WalOptions options = WalOptions.defaults()
                .withSizes(SEGMENT_BYTES, 8 << 10, 64 << 10)
                .withSpareSegments(0)
                .withBackgroundWork(BackgroundWork.INLINE)
                .withSalts(scheduler.random()::nextInt)
                .withNanoClock(scheduler::nanoTime);
        Wal wal = new DamagedStart(directory, options, snapshots, this::openWal)
                .open(damage, RaftPeerId.valueOf(id), PEERS);
        TermHistory terms = new TermHistory(directory);
        terms.open(wal.endLsn());
        state = new LogsState(directory, heapBatches);
        Closeable _ = opened.register(state::close);
        loadSnapshot();
        log = opened.register(
                WalRaftLog.create(division(), storage, new RaftProperties(), wal, snapshots, damage, environment));
        log.open(applied(), _ -> {});
        maintenance = new StorageMaintenance(damage);
        eligibility = new Eligibility(detector, () -> VOTER, maintenance::damageFacts, _ -> {});
        detector.open(log.acknowledgedEntries(), false, eligibility);
        log.acknowledgedEntries().setDetector(detector);
        store = new MemberStore(
                this,
                log,
                state,
                snapshots,
                terms,
                directory,
                SEGMENT_BYTES,
                () -> "",
                new SpacePressure(state, () -> freeBytes, SEGMENT_BYTES),
                eraseWithin);
        jobs = maintenance.attach(store, environment);
    }

    private Wal openWal(Path path, WalOptions options) throws IOException {
        disk = new MirroredStorage(path, () -> scheduler.isDriver() && --changesUntilPowerCut == 0);
        Wal wal = Wal.open(disk, options);
        Closeable _ = opened.register(wal::close);
        return wal;
    }

    private RaftLogSeam.Division division() {
        var stateMachine = new BaseStateMachine() {
            private final MirroredStorage own = disk;

            @Override
            public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
                if (!own.hasCrashed()) {
                    scheduler.fail(cause);
                }
            }
        };
        return new RaftLogSeam.Division(
                RaftGroupMemberId.valueOf(RaftPeerId.valueOf(id), GROUP),
                stateMachine,
                () -> {},
                _ -> {},
                () -> snapshot().getIndex(),
                Supplier::get,
                this::term);
    }

    /** Does some work if the member is up. The power may fail in the middle of it. */
    void run(Work work) throws IOException {
        if (!isUp()) {
            return;
        }
        try {
            work.run();
        } catch (IOException | RuntimeException | FaultyStorage.Crash e) {
            if (disk == null || !disk.hasCrashed()) {
                throw e;
            }
        }
        if (isUp() && disk.hasCrashed()) {
            scheduler.say(id + " loses power while it writes.");
            hasUnfinishedFiles = true;
            crash();
        }
    }

    void crash() throws IOException {
        detector.close(false);
        disk.cutPower(this::release, new Random(scheduler.random().nextLong()));
        disk = null;
        opened = null;
        leader = "";
        stalled = false;
        changesUntilPowerCut = 0;
        breakConnections();
    }

    void breakConnections() {
        others().stream()
                .map(raft::member)
                .filter(SimulatedMember::isUp)
                .forEach(other -> other.leaderLoss.disconnected(id));
    }

    private void release() {
        try {
            opened.close();
        } catch (IOException | FaultyStorage.Crash e) {
            // The WAL tries to write as it closes.
        }
    }

    // ---- background work

    /** Steps one job, and returns whether more is to do at once. */
    boolean stepJob() throws IOException {
        var more = new AtomicBoolean();
        run(() -> {
            StorageMaintenance.Progress before = maintenance.progress();
            long end = log.wal().endLsn();
            long findings = log.damage().findings();
            more.set(jobs.step(jobs.clock.now()));
            StorageMaintenance.Progress after = maintenance.progress();
            sayIf(log.damage().findings() > findings, " finds damage in its log.");
            sayIf(after.repairedEntries() > before.repairedEntries(), " repairs entries.");
            sayIf(after.freedBytes() > before.freedBytes(), " cleans segments.");
            sayIf(
                    log.wal().endLsn() < end,
                    " drops its log from entry " + log.wal().endLsn() + " on.");
        });
        if (isUp()) {
            var _ = leaderLoss.step(scheduler.nanoTime());
        }
        return isUp() && more.get();
    }

    private void sayIf(boolean happened, String what) {
        if (happened) {
            scheduler.say(id + what);
        }
    }

    /** Applies the committed entries. Like a node, the member exits if it cannot read one. */
    void apply() throws IOException {
        while (applied() < log.getLastCommittedIndex()) {
            LogEntryProto entry;
            try {
                entry = log.get(applied() + 1);
            } catch (RaftLogIOException e) {
                scheduler.say(id + " cannot apply entry " + (applied() + 1) + ", and exits.");
                crash();
                return;
            }
            TermIndex next = TermIndex.valueOf(entry);
            BrokenRule.check(
                    raft.history.isCommitted(next),
                    "one history",
                    () -> id + " applies " + next + ", which is not committed");
            if (entry.hasStateMachineLogEntry()) {
                var _ = state.apply(
                        next.getIndex(),
                        entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
            } else if (entry.hasConfigurationEntry()) {
                configuration = entry.toByteString().asReadOnlyByteBuffer();
            }
            store.terms().applied(applied, next);
            applied = next;
            log.applied(next.getIndex());
        }
        var _ = state.maintain(Long.MAX_VALUE);
    }

    // ---- log, vote and snapshots

    long term() {
        return log.loadMetadata().getTerm();
    }

    void enterTerm(long term, String votedFor) throws IOException {
        if (term > term()) {
            leader = "";
            log.persistMetadata(RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(votedFor)));
        }
    }

    boolean leads() {
        return leader.equals(id);
    }

    VotingRule votingRule() {
        return VotingRule.eligibility(eligibility.facts());
    }

    TermIndex snapshot() {
        return snapshots.latest().orElse(TermIndex.INITIAL_VALUE);
    }

    TermIndex lastEntry() {
        return Objects.requireNonNullElse(log.getLastEntryTermIndex(), snapshot());
    }

    /** Returns null if the term of the entry is unknown. */
    TermIndex entry(long index) {
        return index < 0
                ? TermIndex.INITIAL_VALUE
                : index == snapshot().getIndex() ? snapshot() : log.getTermIndex(index);
    }

    List<CompletableFuture<Long>> stage(List<LogEntryProto> entries) {
        var request = LeaderRequest.of(
                AppendEntriesRequestProto.newBuilder().setLeaderTerm(term()).build());
        return request.run(() -> log.append(entries));
    }

    /** Whether the entry is on the disk, whatever the member reports. */
    boolean hasSynced(long index) {
        return index < log.wal().durableLsn();
    }

    void write(List<LogEntryProto> entries) {
        TermIndex before = lastEntry();
        long firstUnsynced = log.wal().durableLsn();
        List<CompletableFuture<Long>> written = stage(entries);
        log.sync();
        if (!disk.hasCrashed()) {
            written.forEach(CompletableFuture::join);
        }
        if (!lastEntry().equals(before)) {
            lastWriteFrom = Math.min(firstUnsynced, entries.getFirst().getIndex());
        }
    }

    /** Copies and verifies the latest snapshot of a leader. Returns false if it is damaged. */
    boolean receiveSnapshot(SnapshotStore from) throws IOException {
        SnapshotInfo snapshot = from.getLatestSnapshot();
        DurableFiles.deleteTree(received());
        Path target = Files.createDirectories(received().resolve(snapshot.getTerm() + "-" + snapshot.getIndex()));
        Path source = null;
        try {
            for (FileInfo file : snapshot.getFiles().reversed()) { // the image comes last
                source = file.getPath();
                var _ = SnapshotFile.of(source).verify(Files.copy(source, target.resolve(source.getFileName())));
            }
            SnapshotImage.readHeader(source).requireCoveredIn(target);
            return true;
        } catch (WalCorruptException e) {
            from.suspectFile(source);
            DurableFiles.deleteTree(received());
            return false;
        }
    }

    void installReceived(long index) throws IOException {
        snapshots.beforeInstall();
        Files.move(received(), snapshots.getSnapshotDir().toPath());
        log.onSnapshotInstalled(index).join();
        loadSnapshot();
        snapshots.sweep(index);
    }

    private Path received() {
        return snapshots.getTmpDir().toPath().resolve("snapshot");
    }

    private void loadSnapshot() throws IOException {
        configuration =
                snapshots.loadLatest(state).map(SnapshotImage::configuration).orElse(ByteBuffer.allocate(0));
        applied = snapshot();
    }

    boolean reaches(SimulatedMember other) {
        return isUp() && other.isUp() && (id.equals(other.id) || !(cutOff || other.cutOff));
    }

    // ---- for the jobs

    @Override
    public String id() {
        return id;
    }

    @Override
    public String leader() {
        return leader;
    }

    @Override
    public List<String> others() {
        return IDS.stream().filter(other -> !other.equals(id)).toList();
    }

    @Override
    public Optional<List<String>> appliedVoters() {
        return Optional.of(IDS);
    }

    @Override
    public long applied() {
        return applied.getIndex();
    }

    /** Absent members do not count, as if they were thousands of entries behind. */
    @Override
    public void stepDown() {
        if (leads()) {
            scheduler.say(this + " steps down.");
            leader = "";
        }
    }

    @Override
    public long committedEverywhere() {
        return raft.members.stream()
                .filter(this::reaches)
                .mapToLong(member -> member.log.getLastCommittedIndex())
                .min()
                .orElseThrow();
    }

    @Override
    public long takeSnapshot() throws IOException {
        if (applied() >= 0) {
            store.terms().store();
            snapshots.take(applied, configuration, state, log.wal());
            snapshots.cleanupOldSnapshots(new SnapshotRetentionPolicy() {
                @Override
                public int getNumSnapshotsRetained() {
                    return 2;
                }
            });
        }
        return applied();
    }

    @Override
    public CompletableFuture<ByteString> call(String member, String name, ByteString request) {
        SimulatedMember other = raft.member(member);
        try {
            raft.endStall(other);
            if (!reaches(other)) {
                return CompletableFuture.failedFuture(new ConnectException());
            }
            return CompletableFuture.completedFuture(
                    name.equals(IndexRepair.NAME)
                            ? IndexRepair.answer(other.store, request)
                            : RepairResponse.of(other.store, request).encode());
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public String toString() {
        return id;
    }
}
