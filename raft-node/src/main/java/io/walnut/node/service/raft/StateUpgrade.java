package io.walnut.node.service.raft;

import io.walnut.node.raft.RaftMember;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the replicated state to a newer version, which allows new kinds of commands. That locks out the members that do not support
 * the version, so the leader waits until every member has reported support. Only a new cluster needs no more than a majority. The switch
 * is an entry of the log, so later leaders need not ask again. Thread-safe.
 */
final class StateUpgrade {
    private static final Logger LOG = LoggerFactory.getLogger(StateUpgrade.class);

    /** Long enough for a new leader to hear from all members that are up. */
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    /**
     * The highest version to which a request may trigger the switch, as in release 0.3.0. {@link UpgradeFinalizer} handles later versions.
     */
    private static final int LAST_ON_DEMAND = 3;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(10);
    private static final Duration WARNING_INTERVAL = Duration.ofMinutes(1);

    private final Environment environment;
    private final RaftMember raft;
    private final RaftLeader leader;
    private final String nodeId;

    /**
     * The members that have reported support for {@code StateVersion.SETTINGS}. This is remembered while a member is down: it may be
     * rolling back to an older release, but never to the first one, whose peer protocol differs.
     */
    private final Set<String> supportSettings = new HashSet<>();

    private CompletableFuture<?> upgrade = CompletableFuture.completedFuture(null);
    private long nextWarningNanos;

    StateUpgrade(RaftMember raft, RaftLeader leader, String nodeId) {
        this.environment = raft.environment();
        this.nextWarningNanos = environment.nanoTime();
        this.raft = raft;
        this.leader = leader;
        this.nodeId = nodeId;
    }

    /** See {@link RaftLeader#requireStateVersion}. */
    void require(int version) throws ServiceException {
        if (raft.logs().version() >= version) {
            return;
        }
        String needs = "this request needs version " + version + " of the replicated state, but ";
        if (version > LAST_ON_DEMAND && !isNewCluster()) {
            leader.requireLeader();
            if (raft.logs().version() < version) {
                throw ServiceException.refused(
                        needs
                                + "the cluster has not switched to it yet; upgrade all nodes, and run 'walnut upgrade finalize'");
            }
        }
        switchTo(version, needs);
    }

    /** Waits until a new cluster has chosen its version, which it must do before it gets its first log. */
    void awaitFirstVersion() throws ServiceException {
        if (isNewCluster()) {
            switchTo(StateVersion.SETTINGS, "the new cluster has not chosen the version of its state: ");
        }
    }

    private boolean isNewCluster() {
        return raft.logs().version() == 1 && raft.logs().pages().state().logs().catalogVersion() == 0;
    }

    /** Returns when the state has at least this version. The message of a failure begins with {@code context}. */
    void switchTo(int version, String context) throws ServiceException {
        long deadlineNanos = environment.nanoTime() + TIMEOUT.toNanos();
        while (raft.logs().version() < version) {
            leader.requireLeader();
            Optional<String> refusal = leader.upgradeRefusal();
            if (refusal.isPresent()) {
                throw ServiceException.refused(context + refusal.get());
            }
            SupportedVersions supported = SupportedVersions.of(raft, nodeId);
            String problem = context
                    + supported.obstacle(version).orElse("no majority has confirmed the switch in time; try again");
            if (supported.common() < version) {
                throw ServiceException.refused(problem);
            }
            if (environment.nanoTime() - deadlineNanos > 0) {
                throw ServiceException.unavailable(problem);
            }
            poll(version);
            try {
                environment.sleep(POLL_INTERVAL);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw ServiceException.unavailable("this node is stopping");
            }
        }
    }

    synchronized boolean isSwitching() {
        return !upgrade.isDone();
    }

    /** Proposes this version if all members support it, and the newest possible one in a new cluster. Does not wait for the result. */
    synchronized void poll(int wanted) {
        if (isSwitching()
                || raft.logs().version() >= wanted
                || leader.upgradeRefusal().isPresent()) {
            return;
        }
        SupportedVersions supported = SupportedVersions.of(raft, nodeId);
        supported.byMember().forEach((id, version) -> {
            if (version >= StateVersion.SETTINGS) {
                supportSettings.add(id);
            }
        });
        supportSettings.retainAll(supported.byMember().keySet());
        if (isNewCluster()) {
            if (supported.hasMajority()) {
                LOG.info("node={}: the new cluster starts in version {} of the state", nodeId, supported.common());
                upgrade = leader.submit(new Command.Upgrade(supported.common()));
            }
        } else if (supported.obstacle(wanted).isEmpty()) {
            propose(wanted);
        } else if (!raft.logs().supports(StateVersion.SETTINGS)
                && supportSettings.equals(supported.byMember().keySet())) {
            propose(StateVersion.SETTINGS);
        } else if (environment.nanoTime() - nextWarningNanos >= 0) {
            nextWarningNanos = environment.nanoTime() + WARNING_INTERVAL.toNanos();
            LOG.warn(
                    "node={}: the switch to version {} of the state waits: {}",
                    nodeId,
                    wanted,
                    supported.obstacle(wanted).orElseThrow());
        }
    }

    private void propose(int version) {
        LOG.info("all nodes support version {} of the state; switching to it", version);
        upgrade = leader.submit(new Command.Upgrade(version));
    }
}
