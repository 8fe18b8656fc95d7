package io.walnut.node.raft.transport;

import java.util.Objects;

/**
 * A member of the Raft group and the address at which the other members reach it.
 *
 * @param id unique in the group, and never reused for a member with another disk
 * @param host the host name or IP address; a name is resolved again for each connection
 * @param port the peer port, 1..65535
 */
public record Peer(String id, String host, int port) {
    public Peer {
        if (id.isBlank()) {
            throw new IllegalArgumentException("peer id is blank");
        }
        Objects.requireNonNull(host, "host");
        if (port < 1 || port > 65_535) {
            throw new IllegalArgumentException("peer " + id + ": port " + port + " is not in 1..65535");
        }
    }
}
