package io.walnut.chaos.compare;

/**
 * The work that one process has done in a round.
 *
 * @param systemCalls NaN if {@code perf} cannot count them
 * @param threadSwitches NaN likewise
 * @param seconds processor time, without that of the JIT compilers
 */
record WorkCounts(double allocatedBytes, double systemCalls, double threadSwitches, double seconds) {
    WorkCounts dividedBy(long appends) {
        return new WorkCounts(
                allocatedBytes / appends, systemCalls / appends, threadSwitches / appends, seconds / appends);
    }
}
