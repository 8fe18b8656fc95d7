package io.walnut.node;

import io.walnut.wal.logs.LogIndex;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Allows new kinds of commands when they are needed and the leader has heard from every other node that it knows them. A node that
 * does not would go on without them, and its logs would differ from then on. The permission is an entry of the log, so later leaders need not ask.
 */
final class StateUpgrade {
    private static final Logger LOG = LoggerFactory.getLogger(StateUpgrade.class);

    private final LogMaintenance logs;

    private final Map<String, Integer> versions = new ConcurrentHashMap<>();
    private CompletableFuture<?> upgrade = CompletableFuture.completedFuture(null); // used by one thread at a time

    StateUpgrade(LogMaintenance logs) {
        this.logs = logs;
    }

    void heard(String node, int version) {
        versions.put(node, version);
    }

    /**
     * Called regularly while this node is the leader.
     *
     * @param others the ids of all other members, including learners
     * @param answering those of them that answer heartbeats
     */
    void decide(List<String> others, Set<String> answering) {
        versions.keySet().retainAll(others);
        int version = logs.neededStateVersion();
        for (String id : others) {
            // A node that is down may be going back to the release before, which supports only the settings.
            int heard = versions.getOrDefault(id, 0);
            version = Math.min(version, answering.contains(id) ? heard : Math.min(heard, LogIndex.SETTINGS_VERSION));
        }
        if (logs.stateVersion() < version && upgrade.isDone()) {
            LOG.info("all nodes support version {} of the state; switching to it", version);
            upgrade = logs.upgrade(version);
        }
    }
}
