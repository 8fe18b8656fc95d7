package io.walnut.wal.lincheck;

import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import java.util.concurrent.atomic.AtomicLong;
import org.jetbrains.kotlinx.lincheck.execution.ExecutionScenario;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The durable LSN advances in the order of the log, although groups reach the disk in any order: each batch fills a group that
 * is written in parallel with the others. A record that was appended or is reported as durable would survive a power cut.
 */
@Tag("lincheck")
class DurableLsnLincheckTest {
    private static final ExecutionScenario[] SCENARIOS = {
        Interleavings.scenario(Watermark.class, "", "append 1", "append 2", "durable, durable"),
        Interleavings.scenario(Watermark.class, "append 1", "append 2, append 3", "append 4, durable")
    };

    /** The log. */
    public static class Watermark {
        private final InMemoryDisk disk = new InMemoryDisk();
        private final Wal wal;
        private final AtomicLong seen = new AtomicLong();

        public Watermark() throws WalException {
            wal = disk.open();
        }

        @Operation
        public long append(@Param(gen = IntGen.class, conf = "0:99") int value) throws WalException {
            long lsn = wal.append(InMemoryDisk.batch(value));
            check(lsn + 1, "acknowledged");
            return lsn;
        }

        @Operation
        public long durable() throws WalException {
            long before = seen.get();
            long durable = wal.durableLsn();
            if (durable < before) {
                throw new AssertionError(durable + " after " + before);
            }
            check(durable, "said to be durable");
            seen.accumulateAndGet(durable, Math::max);
            return durable;
        }

        private void check(long end, String what) throws WalException {
            if (disk.endAfterPowerCut() < end) {
                throw new AssertionError("LSN " + (end - 1) + " is " + what + " and would be lost");
            }
        }
    }

    /** The sequential specification: an append takes effect when it becomes durable. */
    public static class Model {
        private long records;

        public long append(int value) {
            return records++;
        }

        public long durable() {
            return records;
        }
    }

    @Test
    void itAdvancesInOrderWhateverIsWrittenFirst() {
        Interleavings.briefly(SCENARIOS).sequentialSpecification(Model.class).check(Watermark.class);
    }

    @Test
    void soItDoesWhenAllRunAtOnce() {
        Interleavings.atOnce(SCENARIOS).sequentialSpecification(Model.class).check(Watermark.class);
    }

    @Test
    @Tag("slow")
    void theSameHoldsInMoreInterleavings() {
        Interleavings.oneByOne(SCENARIOS).sequentialSpecification(Model.class).check(Watermark.class);
    }
}
