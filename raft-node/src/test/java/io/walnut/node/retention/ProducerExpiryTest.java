package io.walnut.node.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ProducerExpiryTest {
    private static final long DAY = 86_400_000;

    private final LogStateMachine state = new LogStateMachine();
    private final ProducerExpiry expiry = new ProducerExpiry(Duration.ofDays(1), () -> 1 << 20);
    private long lsn;

    @BeforeEach
    void createLog() {
        apply(new Command.Upgrade(StateVersion.SETTINGS));
        apply(new Command.Create(0, "a"));
    }

    @Test
    void onlyManyIdleProducersNeedTheUpgradeAndAreForgottenRightAfterIt() {
        addProducers(1, 100, 0);
        addProducers(101, 1_000, 2 * DAY);
        expiry.round(state, () -> 2 * DAY, this::apply);
        assertThat(expiry.needsUpgrade()).isFalse();
        expiry.round(state, () -> 4 * DAY, this::apply);
        assertThat(expiry.needsUpgrade()).isTrue();
        assertThat(state.heapUsage().producers().count()).isEqualTo(1_000);

        apply(new Command.Upgrade(StateVersion.latest()));
        expiry.round(state, () -> 4 * DAY, this::apply);
        assertThat(state.heapUsage().producers().count()).isZero();
    }

    @Test
    void aFailedCommandIsRepeatedInTheNextRound() {
        apply(new Command.Upgrade(StateVersion.latest()));
        addProducers(1, 1, 0);
        assertThatThrownBy(() -> expiry.round(state, () -> 2 * DAY, _ -> {
                    throw new IllegalStateException("no majority");
                }))
                .hasMessage("no majority");
        expiry.round(state, () -> 2 * DAY, this::apply);
        assertThat(state.heapUsage().producers().count()).isZero();
    }

    private void addProducers(int first, int last, long timeMs) {
        for (int id = first; id <= last; id++) {
            apply(new Command.Append(timeMs, List.of(new AppendItem(1, id, 1, 0, 1, 0, ByteBuffer.allocate(1)))));
        }
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn++, command.encode())).isNotInstanceOf(Result.Rejected.class);
    }
}
