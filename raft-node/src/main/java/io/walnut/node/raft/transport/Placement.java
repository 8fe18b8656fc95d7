package io.walnut.node.raft.transport;

/** Where a member runs. An unknown name is empty. */
public record Placement(String machine, String zone) {
    public static final Placement UNKNOWN = new Placement("", "");
}
