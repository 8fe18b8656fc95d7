package io.walnut.wal.internal.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.LsnRange;
import org.junit.jupiter.api.Test;

class QuarantinedSegmentTest {
    /** LSNs 60 to 100 were truncated and given again. The rest was copied, and the copy was damaged as well. */
    @Test
    void aQuarantinedCopyEndsWhereItsOriginalDid() {
        QuarantinedSegment copy = new QuarantinedSegment(7, 500, new LsnRange(0, 60));
        QuarantinedSegment original = new QuarantinedSegment(7, 60, new LsnRange(0, 100));
        assertThat(copy.with(original)).isEqualTo(new QuarantinedSegment(7, 60, new LsnRange(0, 60)));
    }
}
