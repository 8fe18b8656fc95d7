package io.walnut.node;

import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.service.group.GroupLeader;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogIndex;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the replicated state to a newer version, which allows new kinds of commands. The leader does so when that version is needed
 * and every other member has reported that it supports it. A member that did not would skip the new commands, and its logs would
 * differ from then on. The switch is an entry of the log, so later leaders need not ask again. One thread calls {@link #poll}.
 */
final class StateUpgrade {
    private static final Logger LOG = LoggerFactory.getLogger(StateUpgrade.class);

    private final RaftGroupNode group;
    private final GroupLeader leader;
    private final String nodeId;
    private final IntSupplier neededVersion;

    /** The newest version that each other member supports, as it last reported. */
    private final Map<String, Integer> versions = new HashMap<>();

    private CompletableFuture<?> upgrade = CompletableFuture.completedFuture(null);

    StateUpgrade(RaftGroupNode group, GroupLeader leader, String nodeId, IntSupplier neededVersion) {
        this.group = group;
        this.leader = leader;
        this.nodeId = nodeId;
        this.neededVersion = neededVersion;
    }

    /** Call this regularly while this node is the leader. */
    void poll() {
        Map<String, FollowerFields> answering = group.followers();
        answering.forEach((id, fields) -> versions.put(id, fields.stateVersion()));
        List<String> others = group.members().stream()
                .map(Member::id)
                .filter(id -> !id.equals(nodeId))
                .toList();
        versions.keySet().retainAll(others);
        int version = neededVersion.getAsInt();
        for (String id : others) {
            // A node that is down may be going back to the previous release, which supports only the settings.
            int reported = versions.getOrDefault(id, 0);
            version = Math.min(
                    version, answering.containsKey(id) ? reported : Math.min(reported, LogIndex.SETTINGS_VERSION));
        }
        if (group.logs().version() < version && upgrade.isDone()) {
            LOG.info("all nodes support version {} of the state; switching to it", version);
            upgrade = leader.submit(new Command.Upgrade(version));
        }
    }
}
