package io.walnut.node.raft.health;

import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.Placement;
import io.walnut.node.security.AccessControl;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The current problems of this member, for status requests, metrics and the reports to the leader. {@link HealthMonitor} keeps them
 * up to date. Thread-safe, and never waits for the disk.
 */
public final class MemberHealth {
    private final Placement placement;
    private final FreeSpaceMonitor freeSpace;
    private final SyncTimes syncs;
    private final StorageMaintenance maintenance;
    private final Supplier<Optional<String>> missingEntries;
    private final AccessControl access;
    private final BooleanSupplier mayBootstrap;
    final InstantSource clock;
    private final SlowDiskDetector disk;
    private final StallDetector stalls;
    private final AlarmBoard alarms;
    private final PauseDetector pauses;

    private volatile long heapLimitBytes; // 0 until it has been reported
    private volatile boolean heapNearlyFull;
    private volatile int archiveAlarms;

    public MemberHealth(
            String nodeId,
            Placement placement,
            Duration electionTimeout,
            FreeSpaceMonitor freeSpace,
            SyncTimes syncs,
            StorageMaintenance maintenance,
            Supplier<Optional<String>> missingEntries,
            AccessControl access,
            BooleanSupplier mayBootstrap,
            InstantSource clock) {
        this.placement = placement;
        this.freeSpace = freeSpace;
        this.syncs = syncs;
        this.maintenance = maintenance;
        this.missingEntries = missingEntries;
        this.access = access;
        this.mayBootstrap = mayBootstrap;
        this.clock = clock;
        this.disk = new SlowDiskDetector(nodeId, System.nanoTime());
        this.stalls = new StallDetector(nodeId, electionTimeout, System.nanoTime());
        this.alarms = new AlarmBoard(nodeId);
        this.pauses = new PauseDetector(nodeId);
    }

    /** If this member's disk has no space for further records, says so and what to do. Otherwise empty. */
    public Optional<String> storageFull() {
        return freeSpace.problem();
    }

    public long freeDiskBytes() {
        return freeSpace.freeBytes();
    }

    /** Describes the problem if this member's disk hangs or is much slower than those of the others. Otherwise empty. */
    public Optional<String> slowDisk() {
        return freeSpace.hanging().or(disk::problem).or(stalls::problem);
    }

    /** If acknowledged entries are missing here or at the leader, says which and what follows from that. Otherwise empty. */
    public Optional<String> missingEntries() {
        return missingEntries.get();
    }

    /** Returns this member's copy of the cluster's alarms. */
    public AlarmBoard alarms() {
        return alarms;
    }

    public PauseDetector pauses() {
        return pauses;
    }

    public SlowDiskDetector disk() {
        return disk;
    }

    public StallDetector stalls() {
        return stalls;
    }

    /** Sets what this member reports about its heap. Reading it from the state here would block while a snapshot is loaded. */
    public void reportHeap(long limitBytes, boolean nearlyFull) {
        heapLimitBytes = limitBytes;
        heapNearlyFull = nearlyFull;
    }

    /** Sets what this member reports about the store of archived records. */
    public void reportArchive(boolean unavailable, boolean damaged, boolean shared) {
        archiveAlarms = (unavailable ? Alarm.Kind.ARCHIVE.bit() : 0)
                | (damaged ? Alarm.Kind.ARCHIVE_DAMAGE.bit() : 0)
                | (shared ? Alarm.Kind.ARCHIVE_SHARED.bit() : 0);
    }

    /** Returns what this member adds to its answers to heartbeats. */
    public FollowerFields followerFields() {
        return new FollowerFields(storageFull().isPresent(), StateVersion.latest(), heapLimitBytes, report());
    }

    HealthReport report() {
        return new HealthReport(troubles(), syncs.micros(), syncs.areSlow(), clock.millis(), alarms.hash(), placement);
    }

    /** Returns the {@linkplain Alarm.Kind#bit bits} of the alarms that this member can detect by itself. */
    int troubles() {
        return (storageFull().isPresent() ? Alarm.Kind.NO_SPACE.bit() : 0)
                | (access.warnings().isEmpty() ? 0 : Alarm.Kind.SECURITY.bit())
                | (mayBootstrap.getAsBoolean() ? Alarm.Kind.MAY_BOOTSTRAP.bit() : 0)
                | archiveAlarms
                | (maintenance.isErasureOverdue() ? Alarm.Kind.ERASURE.bit() : 0)
                | (heapNearlyFull ? Alarm.Kind.HEAP.bit() : 0)
                | (slowDisk().isPresent() ? Alarm.Kind.SLOW_DISK.bit() : 0)
                | (maintenance.lostRanges() > 0 ? Alarm.Kind.LOST_RECORDS.bit() : 0)
                | (maintenance.damagedPlaces() > 0 ? Alarm.Kind.DAMAGE.bit() : 0);
    }

    /** Returns this member as {@link AlarmRules} sees a leader. */
    MemberReading asLeader(String nodeId, long commitIndex) {
        HealthReport own = report();
        return new MemberReading(nodeId, true, true, commitIndex, own.heardBetween(own.clockMs(), own.clockMs()));
    }
}
