package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.Nemesis;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class RecoveryBoundCheckTest {
    private static final long SECOND = 1_000_000_000;

    @Test
    void withAMajorityThatIsWellNobodyWaitsLongWhileTheFaultLasts() {
        assertThat(broken("frozen-disk-leader", 4 * SECOND, OptionalLong.of(1))).isEmpty();
        assertThat(broken("frozen-disk-leader", 61 * SECOND, OptionalLong.of(1)))
                .containsExactly("frozen-disk-leader: no append was acknowledged for 61.0 s (promised: at most 5 s)");
    }

    @Test
    void withoutAMajorityAppendsWorkSoonAfterTheFault() {
        assertThat(broken("partition-all", 243 * SECOND, OptionalLong.of(3 * SECOND)))
                .isEmpty();
        assertThat(broken("partition-all", 336 * SECOND, OptionalLong.of(96 * SECOND)))
                .containsExactly(
                        "partition-all: appends were acknowledged 96.0 s after its end (promised: at most 5 s)");
        assertThat(broken("pause-all", 90 * SECOND, OptionalLong.empty()))
                .containsExactly("pause-all: no append was acknowledged after its end (promised: at most 5 s)");
    }

    @Test
    void aFaultWithoutABoundAlwaysPasses() {
        assertThat(broken("kill-all", 90 * SECOND, OptionalLong.of(60 * SECOND)))
                .isEmpty();
    }

    private static List<String> broken(String name, long silence, OptionalLong recovery) {
        Fault fault = Faults.named(List.of(name)).getFirst();
        Nemesis.Injected injected = new Nemesis.Injected(name, fault.faultClass(), List.of("n1"), 0, 240 * SECOND);
        return RecoveryBoundCheck.broken(List.of(fault), List.of(new Outage(injected, silence, recovery)));
    }
}
