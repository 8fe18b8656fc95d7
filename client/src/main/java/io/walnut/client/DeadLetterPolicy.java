package io.walnut.client;

import java.time.Duration;
import java.util.Objects;
import java.util.stream.Stream;

/** Says when a {@link Worker} gives up a record, and where it puts it. */
record DeadLetterPolicy(PartitionedLog log, int attempts, Duration pause) {
    /** A chain of causes can be a cycle. */
    private static final int MAX_CAUSES = 16;

    /** Returns whether a record may be the reason for a failure of the handler. An interrupt or an outage of the cluster is not. */
    static boolean countsAsAttempt(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .limit(MAX_CAUSES)
                .noneMatch(cause -> cause instanceof InterruptedException
                        || cause instanceof WalnutException.Interrupted
                        || (cause instanceof WalnutException e && e.retryable()));
    }
}
