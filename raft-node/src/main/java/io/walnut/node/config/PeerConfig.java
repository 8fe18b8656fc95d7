package io.walnut.node.config;

import io.walnut.client.HostPort;

/**
 * A member of the cluster.
 *
 * @param id id of the node
 * @param peer address for the other nodes
 * @param client address for clients
 */
public record PeerConfig(String id, HostPort peer, HostPort client) {
    /** Returns the text, or throws {@link IllegalArgumentException} if it cannot be the id of a node. */
    public static String checkId(String text) {
        return Settings.id(text);
    }
}
