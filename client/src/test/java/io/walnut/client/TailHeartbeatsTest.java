package io.walnut.client;

import static io.walnut.client.TailHeartbeats.FREQUENT_PER_NODE;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class TailHeartbeatsTest {
    private final FakeCluster cluster = new FakeCluster(3);
    private final Walnut client = cluster.simulatedClient().spreadReads(false).build();
    private final List<LogReader> tails = new ArrayList<>();

    @BeforeEach
    void openMoreTailsThanGetFrequentHeartbeats() {
        cluster.promiseHeartbeats();
        client.createLog("log");
        client.append("log", Record.of(new byte[1]));
        for (int i = 0; i < FREQUENT_PER_NODE + 10; i++) {
            open();
        }
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    private void open() {
        LogReader tail = client.tail("log", 0);
        assertThat(tail.next()).isNotNull();
        tails.add(tail);
    }

    private LogReader last() {
        return tails.get(tails.size() - 1);
    }

    @Test
    void onlyTheFirstTailsAtANodeAskForAHeartbeatEverySecond() {
        assertThat(cluster.tails.subList(0, FREQUENT_PER_NODE)).allMatch(call -> call.heartbeatMs() == 1_000);
        assertThat(cluster.tails.subList(FREQUENT_PER_NODE, tails.size()))
                .hasSize(10)
                .allMatch(call -> call.heartbeatMs() == 30_000);

        tails.get(0).close();
        open();
        assertThat(cluster.tails.get(tails.size() - 1).heartbeatMs()).isEqualTo(1_000);
    }

    @Test
    void aTailWithRareHeartbeatsStaysAtANodeThatAnswers() {
        cluster.tails.clear();
        cluster.statusCalls.clear();
        assertThat(last().poll(Duration.ofSeconds(60))).isNull();
        assertThat(cluster.tails).isEmpty();
        assertThat(cluster.statusCalls).hasSizeBetween(20, 60);
    }

    @Test
    void aTailWithRareHeartbeatsLeavesASilentNodeWithinSeconds() {
        tails.subList(0, FREQUENT_PER_NODE).forEach(LogReader::close);
        cluster.silence("n1:7420");
        client.append("log", Record.of(new byte[1]));
        Duration before = cluster.clock.elapsed();

        assertThat(last().next()).extracting(StoredRecord::offset).isEqualTo(1L);
        assertThat(cluster.clock.elapsed().minus(before)).isBetween(Duration.ofSeconds(3), Duration.ofMillis(4_500));
    }

    @Test
    void aTailWhoseOwnHeartbeatsDoNotComeIsOpenedAgain() {
        cluster.tails.clear();
        assertThat(last().poll(Duration.ofSeconds(89))).isNull();
        assertThat(cluster.tails).isEmpty();
        assertThat(last().poll(Duration.ofSeconds(2))).isNull();
        assertThat(cluster.tails).hasSize(1);
    }

    @Test
    void theNodeIsNoLongerAskedOnceTheTailsAreClosed() throws InterruptedException {
        tails.forEach(LogReader::close);
        cluster.clock.sleep(1);
        cluster.statusCalls.clear();
        cluster.clock.sleep(Duration.ofSeconds(10).toNanos());
        assertThat(cluster.statusCalls).isEmpty();
    }
}
