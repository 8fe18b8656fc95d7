package io.walnut.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.FakeCluster.Fault;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** An append of unknown outcome is settled by the next acknowledged one: what comes later than that is refused. */
class UnknownOutcomeTest {
    private final FakeCluster cluster = new FakeCluster(1);
    private final Walnut client =
            cluster.simulatedClient().deadline(Duration.ofMillis(400)).build();

    @BeforeEach
    void create() {
        client.createLog("log");
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    private static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    @Test
    void aLateAppendIsRefusedOnceTheNextOneIsAcknowledged() {
        cluster.fault(request -> Fault.LATE);
        assertThatThrownBy(() -> client.append("log", record("late")))
                .isInstanceOf(WalnutException.OutcomeUnknown.class);
        cluster.fault(request -> Fault.NONE);
        client.append("log", record("next"));

        assertThat(cluster.deliverLate()).isZero();
        assertThat(cluster.values("log")).containsExactly("next");
    }

    /** Which is why a look at the end of the log settles nothing. */
    @Test
    void beforeThatALateAppendIsTaken() {
        cluster.fault(request -> Fault.LATE);
        assertThatThrownBy(() -> client.append("log", record("late")))
                .isInstanceOf(WalnutException.OutcomeUnknown.class);
        assertThat(client.describe("log").endOffset()).isZero();

        assertThat(cluster.deliverLate()).isEqualTo(1);
        cluster.fault(request -> Fault.NONE);
        assertThat(client.append("log", record("next")).firstOffset()).isEqualTo(1);
    }

    @Test
    void whatAFailedAppenderLeftUnderWayIsRefusedOnceTheNextAppenderIsAcknowledged() {
        cluster.fault(request -> Fault.LATE);
        for (int failures = 0; failures < 2; failures++) {
            Appender failing = client.appender("log");
            failing.add("late".getBytes(UTF_8));
            assertThatThrownBy(failing::flush).isInstanceOf(WalnutException.OutcomeUnknown.class);
            failing.close();
        }
        cluster.fault(request -> Fault.NONE);
        try (Appender next = client.appender("log")) {
            next.add("next".getBytes(UTF_8));
        }

        assertThat(cluster.deliverLate()).isZero();
        assertThat(cluster.values("log")).containsExactly("next");
    }

    /** The refusal is of the second attempt; the first one is still under way. */
    @Test
    void anAttemptThatWasRefusedLaterIsSettledLikeAnyOther() throws Exception {
        AtomicInteger attempts = new AtomicInteger();
        cluster.refuseWith(ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_RECORD_TOO_LARGE)
                .build());
        cluster.fault(request -> attempts.incrementAndGet() == 1 ? Fault.LATE : Fault.REFUSE);
        try (Walnut patient = cluster.simulatedClient().build()) {
            Appender failing = patient.appender("log");
            failing.add("late".getBytes(UTF_8));
            await(() -> attempts.get() == 1);
            cluster.kill("n1:7420");
            cluster.restart("n1:7420");
            assertThatThrownBy(failing::flush)
                    .isInstanceOfSatisfying(
                            WalnutException.RecordTooLarge.class,
                            failure -> assertThat(failure.mayHaveBeenApplied()).isTrue());
            failing.close();
            cluster.fault(request -> Fault.NONE);
            try (Appender next = patient.appender("log")) {
                next.add("next".getBytes(UTF_8));
            }
        }
        assertThat(cluster.deliverLate()).isZero();
        assertThat(cluster.values("log")).containsExactly("next");
    }
}
