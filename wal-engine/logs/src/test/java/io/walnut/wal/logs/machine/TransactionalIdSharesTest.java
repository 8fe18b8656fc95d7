package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** In each test, the 50 oldest ids belong to an application "billing" on the machine "a". */
class TransactionalIdSharesTest {
    private static final int CAPACITY = 1000;

    private final Random random = new Random(1);
    private final IndexWithFiles logs;
    private long nowMs;

    TransactionalIdSharesTest() throws IOException {
        logs = new IndexWithFiles(1000);
        for (int i = 0; i < 50; i++) {
            logs.apply(init("a", "billing-" + i));
        }
    }

    private Command.InitTransactions init(String client, String id) {
        return new Command.InitTransactions(
                ++nowMs, id, 900_000, TransactionalIdShares.producerId(client, random.nextLong()), null);
    }

    private TransactionalIdShares shares() {
        return new TransactionalIdShares(logs.state.transactions().all());
    }

    @ParameterizedTest
    @ValueSource(strings = {"numbers", "uuids", "many machines", "no pattern"})
    void aFloodLosesItsOwnOldestIds(String kind) {
        for (int i = 0; i < 3 * CAPACITY; i++) {
            Command.InitTransactions next = switch (kind) {
                case "numbers" -> init("a", "job-" + i % 30 + "-" + i / 30);
                case "uuids" -> init("a", new UUID(random.nextLong(), random.nextLong()).toString());
                case "many machines" -> init("host-" + i, "job-" + i);
                default ->
                    init(
                            "b",
                            random.ints(12, 'g', 'z')
                                    .mapToObj(Character::toString)
                                    .collect(Collectors.joining()));
            };
            logs.apply(next);
            if (logs.state.heapUsage().transactions().count() > CAPACITY) {
                shares().eviction(CAPACITY, ++nowMs, 20).forEach(logs::apply);
                assertThat(logs.state.transactions().all()).hasSize(950);
                assertThat(logs.state.transactions().find(next.id())).isPresent();
            }
        }
        assertThat(logs.state.transactions().all())
                .filteredOn(known -> known.id().startsWith("billing"))
                .hasSize(50);
    }

    @Test
    void aFloodOfOpenTransactionsLeavesPlacesForOthers() {
        logs.apply(new Command.Create(0, "log"));
        for (int i = 0; i < CAPACITY; i++) {
            var started = (Result.Initialized) logs.apply(init("a", "job-" + i));
            logs.apply(new Command.JoinTransaction(nowMs, "job-" + i, started.producer(), List.of(1L)));
        }
        assertThat(shares().eviction(CAPACITY, nowMs, 20)).isEmpty();
        assertThat(shares().mustWait(init("b", "job-5000"), 1050, CAPACITY)).isTrue();
        assertThat(shares().mustWait(init("a", "other"), 1050, CAPACITY)).isFalse();
        assertThat(shares().mustWait(init("a", "other"), 1080, CAPACITY)).isTrue();
        assertThat(shares().mustWait(init("b", "other"), 1080, CAPACITY)).isFalse();
    }
}
