package io.walnut.node.service.call;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.task.Environment;
import org.junit.jupiter.api.Test;

/** Running calls may take 1 MiB, and waiting ones 2 MiB. */
class RequestMemoryTest {
    private static final int MIB = 1 << 20;

    private final RequestMemory memory = new RequestMemory(16 * MIB, Environment.system());

    @Test
    void aCallHoldsTheMostThatItHasNeededUntilItEnds() throws ServiceException {
        RequestMemory.Share first = memory.newShare();
        first.reserve(MIB / 2, 0);
        first.reserve(MIB / 2, 0);
        first.reserve(10 * MIB, 0);
        memory.newShare().reserve(1000, 0);
        assertThatThrownBy(() -> memory.newShare().reserve(10_000, 1)).isInstanceOf(ServiceException.Overloaded.class);
        first.close();
        first.close();
        assertThatThrownBy(() -> first.reserve(10_000, 0)).hasMessageContaining("has ended");
        memory.newShare().reserve(MIB, 0);
        assertThatThrownBy(() -> memory.newShare().reserve(10_000, 0)).isInstanceOf(ServiceException.Overloaded.class);
    }

    @Test
    void callsThatWaitForRecordsLeaveTheMemoryOfRunningOnesFree() throws ServiceException {
        for (int i = 0; i < 2; i++) {
            RequestMemory.Share tail = memory.newShare();
            tail.reserve(MIB, 0);
            tail.reserveForWaiting(MIB);
            tail.reserve(MIB, 0);
        }
        RequestMemory.Share third = memory.newShare();
        third.reserve(MIB, 0);
        assertThatThrownBy(() -> third.reserveForWaiting(MIB)).hasMessageContaining("wait for large topics");
    }
}
