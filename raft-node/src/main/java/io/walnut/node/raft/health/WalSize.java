package io.walnut.node.raft.health;

/**
 * The size of a member's segment files.
 *
 * @param unneededBytes the part before the oldest record of any log
 */
public record WalSize(long bytes, long unneededBytes) {}
