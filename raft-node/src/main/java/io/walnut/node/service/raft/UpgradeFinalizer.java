package io.walnut.node.service.raft;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.service.call.ServiceException;
import io.walnut.units.TimeSpan;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finalizes an upgrade at the leader: switches the state to the newest version when all members have supported it for
 * {@code upgrade.finalize-after}, or when an operator says so. Until then, the upgrade can be rolled back. The methods block for at most
 * a few seconds. Thread-safe.
 */
public final class UpgradeFinalizer {
    private static final Logger LOG = LoggerFactory.getLogger(UpgradeFinalizer.class);
    private static final Duration LONGEST_POSTPONEMENT = Duration.ofDays(365);

    private final RaftMember raft;
    private final RaftLeader leader;
    private final StateUpgrade upgrade;
    private final String nodeId;
    private final Duration delay;

    /**
     * Where an upgrade stands.
     *
     * @param dueMs when the state will switch; empty if no switch is scheduled
     * @param notBeforeMs the end of a postponement, or 0
     * @param obstacle what prevents the switch to the latest version
     */
    public record Progress(int inUse, int latest, OptionalLong dueMs, long notBeforeMs, Optional<String> obstacle) {}

    UpgradeFinalizer(RaftMember raft, RaftLeader leader, StateUpgrade upgrade, NodeConfig config) {
        this.raft = raft;
        this.leader = leader;
        this.upgrade = upgrade;
        this.nodeId = config.nodeId();
        this.delay = config.finalizeAfter();
    }

    /** Updates the schedule, and begins the switch if it is due. To be called regularly while this member leads. */
    public synchronized void step(long nowMs) throws SubmitException, InterruptedException {
        int inUse = raft.logs().version();
        UpgradeSchedule stored = raft.upgradeSchedule();
        if (inUse < StateVersion.SETTINGS || (inUse == StateVersion.latest() && stored.equals(UpgradeSchedule.NONE))) {
            return; // StateUpgrade leaves version 1 as soon as it can
        }
        SupportedVersions versions = SupportedVersions.of(raft, nodeId);
        UpgradeSchedule next = stored.next(new UpgradeSchedule.Facts(
                inUse, versions.common(), versions.allAnswer(), raft.term(), raft.previousTerm(), nowMs));
        if (!next.equals(stored)) {
            store(stored, next);
        }
        if (nowMs >= next.dueMs(delay).orElse(Long.MAX_VALUE)) {
            upgrade.poll(next.version());
        }
    }

    public synchronized Progress progress() throws ServiceException, SubmitException, InterruptedException {
        leader.requireLeader();
        step(leader.time().earliestMs());
        int inUse = raft.logs().version();
        int latest = StateVersion.latest();
        UpgradeSchedule schedule = raft.upgradeSchedule();
        return inUse == latest
                ? new Progress(inUse, latest, OptionalLong.empty(), 0, Optional.empty())
                : new Progress(
                        inUse,
                        latest,
                        schedule.dueMs(delay),
                        schedule.notBeforeMs(),
                        SupportedVersions.of(raft, nodeId).obstacle(latest).or(leader::upgradeRefusal));
    }

    /** Returns the version that a release must support to run as a member. */
    public int neededVersion() {
        return Math.max(raft.logs().version(), raft.hasSkippedEntries() ? StateVersion.SKIPPED_ENTRIES : 0);
    }

    /** Switches to the latest version, even if the switch was postponed. */
    public Progress finalizeNow() throws ServiceException, SubmitException, InterruptedException {
        String context = "cannot switch to version " + StateVersion.latest() + " of the state: ";
        leader.requireLeader();
        Optional<String> obstacle = SupportedVersions.of(raft, nodeId).obstacle(StateVersion.latest());
        if (obstacle.isPresent() && raft.logs().version() < StateVersion.latest() && !upgrade.isSwitching()) {
            throw ServiceException.refused(context + obstacle.get());
        }
        upgrade.switchTo(StateVersion.latest(), context);
        return progress();
    }

    /** Prevents an automatic switch for this long from now. Replaces an earlier postponement. */
    public synchronized Progress postpone(Duration time)
            throws ServiceException, SubmitException, InterruptedException {
        if (!time.isPositive() || time.compareTo(LONGEST_POSTPONEMENT) > 0) {
            throw ServiceException.invalid("cannot postpone the switch for " + time.toDays()
                    + " days; expected a time from 1ms to " + TimeSpan.print(LONGEST_POSTPONEMENT));
        }
        leader.requireLeader();
        UpgradeSchedule stored = raft.upgradeSchedule();
        if (raft.logs().version() < StateVersion.latest()) {
            store(stored, stored.postponedUntil(leader.nowMs() + time.toMillis()));
        }
        if (upgrade.isSwitching() || raft.logs().version() == StateVersion.latest()) {
            throw ServiceException.refused(
                    "the cluster has already switched to the latest version of the state, so there is nothing to postpone");
        }
        return progress();
    }

    private void store(UpgradeSchedule stored, UpgradeSchedule next) throws SubmitException, InterruptedException {
        raft.replaceUpgradeSchedule(stored, next);
        next.dueMs(delay)
                .ifPresent(dueMs -> LOG.info(
                        "node={}: the state will switch to version {} at {}, which ends the time for a rollback; see 'walnut upgrade status'",
                        nodeId,
                        next.version(),
                        Instant.ofEpochMilli(dueMs)));
    }
}
