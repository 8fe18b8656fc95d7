package io.walnut.node.raft.transport;

import org.jspecify.annotations.Nullable;

/**
 * One member as the leader sees it. This may be the leader itself.
 *
 * @param health null if the member does not answer
 */
public record MemberReading(
        String node,
        boolean votes,
        boolean answers,
        long matchIndex,
        @Nullable HealthReport health) {}
