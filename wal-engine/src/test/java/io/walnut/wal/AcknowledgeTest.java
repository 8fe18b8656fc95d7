package io.walnut.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.FaultyStorage.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** How far an append has progressed when it is acknowledged, regardless of the durability policy. */
@Timeout(30)
class AcknowledgeTest {
    private final FaultyStorage storage = new FaultyStorage();

    static List<Durability> policies() {
        return List.of(Durability.sync(), Durability.os(), Durability.interval(Duration.ofHours(1), 1L << 40));
    }

    @ParameterizedTest
    @MethodSource("policies")
    void anAppendReachesTheRequestedStage(Durability policy) throws Exception {
        try (Wal wal = Wal.open(storage, Logs.threads().withDurability(policy))) {
            assertThat(wal.append(Logs.batch("a"), Acknowledge.ENQUEUED)).isZero();
            assertThat(wal.append(Logs.batch("b"), Acknowledge.WRITTEN)).isEqualTo(1);
            assertThat(wal.append(Logs.batch("c"), Acknowledge.DURABLE)).isEqualTo(2);
            assertThat(wal.durableLsn()).isEqualTo(3);
            assertThat(wal.appendAsync(Logs.batch("d"), Acknowledge.ENQUEUED)).isCompletedWithValue(3L);
            assertThat(wal.appendAsync(Logs.batch("e"), Acknowledge.WRITTEN).get(10, TimeUnit.SECONDS))
                    .isEqualTo(4);
            assertThat(wal.appendAsync(Logs.batch("f", "g"), Acknowledge.DURABLE)
                            .get(10, TimeUnit.SECONDS))
                    .isEqualTo(5);
            assertThat(wal.durableLsn()).isEqualTo(7);
        }
    }

    @Test
    void futuresCompleteInOrder() throws Exception {
        List<Long> reported = Collections.synchronizedList(new ArrayList<>());
        var all = new ArrayList<CompletableFuture<?>>();
        try (Wal wal = Wal.open(storage, Logs.threads())) {
            for (int i = 0; i < 200; i++) {
                all.add(wal.appendAsync(Logs.batch("x"), Acknowledge.DURABLE).thenAccept(reported::add));
            }
            CompletableFuture.allOf(all.toArray(CompletableFuture[]::new)).get(10, TimeUnit.SECONDS);
        }
        assertThat(reported).hasSize(200).isSorted();
    }

    @Test
    void aFutureCallbackMayAppend() throws Exception {
        try (Wal wal = Wal.open(storage, Logs.threads())) {
            CompletableFuture<Long> second = wal.appendAsync(Logs.batch("x"), Acknowledge.DURABLE)
                    .thenApply(lsn -> {
                        try {
                            return wal.append(Logs.batch("y"));
                        } catch (WalException e) {
                            throw new AssertionError(e);
                        }
                    });
            assertThat(second.get(10, TimeUnit.SECONDS)).isEqualTo(1);
        }
    }

    @Test
    void aPoisonedLogFailsPendingFutures() throws Exception {
        Wal wal = Wal.open(storage, Logs.threads());
        wal.append(Logs.batch("good"));
        storage.refuse((_, kind, _) -> {
            if (kind == Kind.WRITE) {
                throw new IOException("planted");
            }
        });
        CompletableFuture<Long> future = wal.appendAsync(Logs.batch("x"), Acknowledge.DURABLE);
        assertThatThrownBy(() -> future.get(10, TimeUnit.SECONDS)).hasRootCauseMessage("planted");
        assertThatThrownBy(wal::close).isInstanceOf(WalPoisonedException.class);
    }

    @Test
    void aTruncationFirstCompletesPendingFutures() throws Exception {
        try (Wal wal = Wal.open(storage, Logs.threads().withDurability(Durability.os()))) {
            CompletableFuture<Long> future = wal.appendAsync(Logs.batch("a", "b", "c"), Acknowledge.DURABLE);
            wal.truncateAfter(0);
            assertThat(future.get(10, TimeUnit.SECONDS)).isZero();
            assertThat(wal.endLsn()).isEqualTo(1);
        }
    }

    @Test
    void closingSyncsAndCompletesPendingFutures() throws Exception {
        Wal wal = Wal.open(storage, Logs.inline().withDurability(Durability.os()));
        CompletableFuture<Long> future = wal.appendAsync(Logs.batch("a"), Acknowledge.DURABLE);
        assertThat(future).isNotDone();
        wal.close();
        assertThat(future).isCompletedWithValue(0L);
    }
}
