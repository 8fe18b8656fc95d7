package io.walnut.chaos.fault;

import java.time.Duration;

/**
 * How soon appends must be acknowledged again after a single fault in a cluster whose nodes were all ready. During a fault that has
 * such a bound, no node may exit by itself.
 *
 * @param within longest time without an acknowledged append: at any time if {@code throughout}, else after the end of the fault
 * @param throughout whether the bound also holds while the fault lasts
 */
public record RecoveryBound(Duration within, boolean throughout) {
    private static final Duration BOUND = Duration.ofSeconds(5);

    /** For faults that leave a majority of the nodes healthy: clients never wait longer than the bound. */
    public static final RecoveryBound THROUGHOUT = new RecoveryBound(BOUND, true);

    /** For faults that may leave no majority: nothing can be acknowledged before the fault ends. */
    static final RecoveryBound AFTERWARDS = new RecoveryBound(BOUND, false);
}
