package io.walnut.node.raft.members;

import java.util.Map;

/**
 * What the configuration file says about the members, besides their peer addresses.
 *
 * @param clientAddresses by id
 * @param joins whether this node may only join a Raft group, and must not help to bootstrap one
 * @param override whether the file's addresses take precedence over those that a membership change has set
 */
public record Seeds(Map<String, String> clientAddresses, boolean joins, boolean override) {
    public static final Seeds NONE = new Seeds(Map.of(), false, false);

    public Seeds {
        clientAddresses = Map.copyOf(clientAddresses);
    }
}
