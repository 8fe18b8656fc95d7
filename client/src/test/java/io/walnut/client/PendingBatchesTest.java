package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.protocol.v1.ProducerStamp;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** The epochs that let a log tell the first batch after a pause from a retry of a producer that it has forgotten. */
class PendingBatchesTest {
    private final long earliestEpoch = Duration.between(Instant.parse("2025-01-01T00:00:00Z"), Instant.now())
            .toSeconds();

    private long nowNanos;

    private final ClientClock clock = new ClientClock() {
        @Override
        long nanoTime() {
            return nowNanos;
        }
    };

    @Test
    void theFirstBatchHasTheEpochOfTheCurrentTime() {
        assertThat((long) append(new PendingBatches(ClientClock.SYSTEM)).getEpoch())
                .isGreaterThanOrEqualTo(earliestEpoch);
        assertThat((long) append(new PendingBatches(new Producer(7, 1), ClientClock.SYSTEM))
                        .getEpoch())
                .isGreaterThanOrEqualTo(earliestEpoch);
    }

    @Test
    void aProducerBeginsANewEpochOnlyAfterAPause() {
        PendingBatches pending = new PendingBatches(ClientClock.SYSTEM);
        ProducerStamp first = append(pending);
        nowNanos += Duration.ofSeconds(59).toNanos();
        assertThat(append(pending)).isEqualTo(first.toBuilder().setSequence(1).build());
        nowNanos += Duration.ofSeconds(60).toNanos();
        ProducerStamp later = append(pending);
        assertThat(later.getProducerId()).isEqualTo(first.getProducerId());
        assertThat(later.getEpoch()).isGreaterThan(first.getEpoch());
        assertThat(later.getSequence()).isZero();
    }

    @Test
    void aNamedProducerKeepsItsEpoch() {
        PendingBatches pending =
                PendingBatches.resume(new AdminCalls.OpenedProducer(new Producer(7, 1), 3, 0), ClientClock.SYSTEM);
        ProducerStamp first = append(pending);
        nowNanos += Duration.ofDays(2).toNanos();
        assertThat(first.getEpoch()).isOne();
        assertThat(append(pending)).isEqualTo(first.toBuilder().setSequence(1).build());
    }

    @Test
    void aBatchInFlightKeepsItsStampHoweverLongItWaits() {
        PendingBatches pending = new PendingBatches(ClientClock.SYSTEM);
        PendingBatch waiting = send(pending);
        ProducerStamp stamp = pending.stamp(waiting);
        nowNanos += Duration.ofDays(2).toNanos();
        assertThat(pending.stamp(send(pending)))
                .isEqualTo(stamp.toBuilder().setSequence(1).build());
        assertThat(pending.stamp(waiting)).isEqualTo(stamp);
    }

    private PendingBatch send(PendingBatches pending) {
        pending.add(new PendingBatch(
                BatchEncoder.encode(new Record[] {Record.of(new byte[1])}),
                AppendCondition.NONE,
                Deadline.in(Duration.ofDays(9), clock)));
        return Objects.requireNonNull(pending.nextToSend());
    }

    private ProducerStamp append(PendingBatches pending) {
        ProducerStamp stamp = pending.stamp(send(pending));
        pending.acknowledgeHead();
        return stamp;
    }
}
