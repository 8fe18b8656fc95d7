package io.walnut.node.service.call;

/**
 * How current this node must be. A field that is 0 demands nothing.
 *
 * @param token from the {@code AppendReceipt} of an append that the read must see
 */
public record MinFreshness(long token, long maxStalenessMs) {}
