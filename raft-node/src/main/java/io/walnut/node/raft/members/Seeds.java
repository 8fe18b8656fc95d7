package io.walnut.node.raft.members;

import java.util.Map;

/**
 * What the configuration file says about the members, besides their peer addresses.
 *
 * @param clientAddresses by id
 * @param joins whether this node must not help to found a group
 * @param override whether the file's addresses count even where an operator has ordered others
 */
public record Seeds(Map<String, String> clientAddresses, boolean joins, boolean override) {
    public static final Seeds NONE = new Seeds(Map.of(), false, false);

    public Seeds {
        clientAddresses = Map.copyOf(clientAddresses);
    }
}
