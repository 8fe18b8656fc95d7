package io.walnut.node.raft;

import io.walnut.node.raft.clean.SpacePressure;
import io.walnut.node.raft.health.FreeSpaceMonitor;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.snapshot.HeldSnapshots;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.snapshot.SnapshotTimer;
import io.walnut.node.raft.state.WalnutStateMachine;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.WalCorruptException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes snapshots of this member, for {@link SnapshotTimer} and on request. */
public final class RaftSnapshots implements SnapshotTimer.Member {
    private static final Logger LOG = LoggerFactory.getLogger(RaftSnapshots.class);

    private final RaftServer.Division division;
    private final WalnutStateMachine stateMachine;
    private final RaftGroupStorage storage;
    private final FreeSpaceMonitor disk;
    private final SnapshotStore store;

    /** Index up to which {@link #freeSpace} last purged the log, or -1. */
    private volatile long freedUpTo = -1;

    RaftSnapshots(
            RaftServer.Division division,
            WalnutStateMachine stateMachine,
            RaftGroupStorage storage,
            FreeSpaceMonitor disk) {
        this.division = division;
        this.stateMachine = stateMachine;
        this.storage = storage;
        this.disk = disk;
        this.store = storage.snapshots();
    }

    /** {@link RaftGroupNode#takeSnapshot}. */
    long take() throws IOException {
        Applier applier = Objects.requireNonNull(Applier.of(division));
        return IOUtils.getFromFuture(applier.takeSnapshot(), () -> "a snapshot", TimeDuration.ONE_MINUTE);
    }

    /** Takes a snapshot and holds it for a backup. */
    public HeldSnapshots.Held hold(long id) throws IOException, InterruptedException {
        held().release(id);
        requireIndex(); // the check of gaps cannot end without it
        awaitCheckOfGaps();
        awaitPacking();
        long findings = storage.damage().findings();
        requireWhole(findings);
        takeSnapshot();
        try {
            HeldSnapshots.Held held = held().hold(id, store, storage.wal());
            requireWhole(findings);
            return held;
        } catch (WalCorruptException | NoSuchFileException e) {
            held().release(id);
            suspect();
            throw e;
        }
    }

    /**
     * Packs the newest entries, and waits briefly for that. Otherwise a backup would store them twice: now with their padding, and next
     * time without it.
     */
    private void awaitPacking() throws InterruptedException {
        StorageMaintenance maintenance = storage.maintenance();
        if (maintenance.progress().busy()) {
            return; // an operator's scrub may take hours
        }
        maintenance.pack();
        long begin = System.nanoTime();
        while (maintenance.progress().busy() && System.nanoTime() - begin < TimeUnit.SECONDS.toNanos(5)) {
            Thread.sleep(20);
        }
    }

    /** After a start or an installation, the member needs a moment to find out whether it lacks entries. */
    private void awaitCheckOfGaps() throws IOException, InterruptedException {
        long begin = System.nanoTime();
        while (storage.damage().uncheckedLogs() > 0) {
            if (System.nanoTime() - begin > TimeUnit.SECONDS.toNanos(20)) {
                throw new IOException("it is still checking its log; try again later");
            }
            Thread.sleep(50);
        }
    }

    /** Entries that a repair could not get are gaps with good checksums, which a backup would take for cleaned ones. */
    private void requireWhole(long findingsBefore) throws WalCorruptException {
        requireIndex();
        Damage damage = storage.damage();
        if (damage.uncheckedLogs() > 0 || damage.places() > 0 || damage.findings() != findingsBefore) {
            throw new WalCorruptException(
                    "its log lacks entries; ask another node, or wait for the repair. If 'walnut cluster damage'"
                            + " lists them as lost, run 'walnut cluster accept-loss' first");
        }
    }

    private void requireIndex() throws WalCorruptException {
        if (!storage.maintenance().lostIndexFiles().isEmpty()) {
            throw new WalCorruptException("it has lost an index file; ask another node, or wait for the repair");
        }
    }

    public HeldSnapshots held() {
        return store.held();
    }

    /** See {@link SnapshotStore#suspect}. */
    public void suspect() {
        store.suspect();
    }

    void sweep() {
        try {
            store.sweep(division.getInfo().getLastAppliedIndex());
        } catch (IOException | RuntimeException e) {
            LOG.debug("node={} cannot delete files of snapshots; retrying", division.getId(), e);
        }
    }

    @Override
    public boolean hasOutdatedSnapshots() {
        return store.isOutdated();
    }

    @Override
    public void takeSnapshot() throws IOException {
        long _ = take();
    }

    /**
     * Takes a snapshot and frees at once what neither it nor a named log needs, including the previous snapshot and the entries
     * that would spare a member a snapshot after a short absence.
     */
    @Override
    public void freeSpace() throws IOException {
        LOG.info("node={} takes a snapshot to free space", division.getId());
        store.keepLatest();
        // Entries from the first needed one on stay on the disk anyway, and may spare a member a snapshot.
        long index = Math.min(take(), storage.neededLsn());
        store.keepLatest();
        storage.log().purgeAllBefore(index);
        freedUpTo = index;
    }

    @Override
    public void finishFreeingSpace() {
        if (freedUpTo >= 0) {
            storage.log().purgeAllBefore(freedUpTo);
        }
    }

    @Override
    public long bytesSinceSnapshot() {
        return stateMachine.bytesSinceSnapshot();
    }

    @Override
    public long snapshotCostBytes() {
        return store.costBytes();
    }

    @Override
    public long neededLsn() {
        return storage.neededLsn();
    }

    @Override
    public boolean isShortOfSpace() {
        return disk.problem().isPresent();
    }

    @Override
    public Duration freeingInterval(Duration usual) {
        return storage.pressure(disk::freeBytes).isHigh() ? SpacePressure.INTERVAL : usual;
    }

    @Override
    public boolean hasMuchToFree() {
        return storage.hasMuchToFree();
    }
}
