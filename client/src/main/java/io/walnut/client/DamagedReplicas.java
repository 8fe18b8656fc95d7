package io.walnut.client;

import io.walnut.protocol.v1.Damage;
import java.util.HashSet;
import java.util.Set;

/** The nodes that have told a reader that the batch it needs next is damaged on their disks. Not thread-safe. */
final class DamagedReplicas {
    private final Set<String> nodes = new HashSet<>();
    private long offset = -1;

    boolean isAt(long next) {
        return offset == next;
    }

    /** Adds a report, and returns whether every member has now made one. Later reports count anew, because a node may be repaired. */
    boolean isLostWith(long next, Damage report) {
        if (offset != next || nodes.size() >= report.getMembers()) {
            offset = next;
            nodes.clear();
        }
        nodes.add(report.getNodeId());
        return nodes.size() >= report.getMembers();
    }
}
