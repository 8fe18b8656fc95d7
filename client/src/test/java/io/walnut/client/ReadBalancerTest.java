package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.walnut.protocol.v1.StatusResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ReadBalancerTest {
    private static final String N1 = "n1:7420";
    private static final String N2 = "n2:7420";
    private static final String N3 = "n3:7420";

    private final FakeCluster cluster = new FakeCluster(3);
    private final SimulatedClock clock = cluster.clock;
    private final Walnut client = cluster.simulatedClient().build();

    @BeforeEach
    void create() throws InterruptedException {
        client.createLog("log");
        client.append("log", Record.of(new byte[1]));
        pass(Duration.ofMillis(1));
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    private void pass(Duration time) throws InterruptedException {
        clock.sleep(time.toNanos());
    }

    /** Returns how many calls each node got. */
    private Map<String, Long> read(Walnut from, int times) {
        cluster.reads.clear();
        for (int i = 0; i < times; i++) {
            try (LogReader reader = from.read("log", 0)) {
                assertThat(reader).hasSize(1);
            }
        }
        return counts(cluster.reads.stream());
    }

    private static Map<String, Long> counts(Stream<String> endpoints) {
        return endpoints.collect(Collectors.groupingBy(Function.identity(), Collectors.counting()));
    }

    /** Reads until the client has had time for two polls. */
    private void warmUp(Walnut from) throws InterruptedException {
        for (int i = 0; i < 3; i++) {
            read(from, 1);
            pass(Duration.ofMillis(1_100));
        }
    }

    @Test
    void readsGoToEachMemberInTurnForOnePollASecond() throws InterruptedException {
        warmUp(client);
        cluster.statusCalls.clear();
        assertThat(read(client, 30)).containsOnly(entry(N1, 10L), entry(N2, 10L), entry(N3, 10L));
        pass(Duration.ofMinutes(1));
        assertThat(cluster.statusCalls).containsExactlyInAnyOrder(N1, N2, N3);
    }

    @Test
    void anOccasionalReadConnectsToNoOtherMember() throws InterruptedException {
        cluster.statusCalls.clear();
        for (int i = 0; i < 3; i++) {
            assertThat(read(client, 1)).containsOnlyKeys(N1);
            pass(Duration.ofSeconds(11));
        }
        assertThat(cluster.statusCalls).isEmpty();
    }

    @Test
    void aStandbyIsNeverContacted() throws InterruptedException {
        cluster.statusChanges.put(
                N1,
                status -> status.getMembersBuilderList().stream()
                        .filter(member -> member.getId().equals(N3))
                        .forEach(member -> member.setRole("standby")));
        cluster.statusCalls.clear();
        try (Walnut near = cluster.simulatedClient().endpoints(N1).build()) {
            warmUp(near);
            assertThat(read(near, 6)).containsOnlyKeys(N1, N2);
            assertThat(cluster.statusCalls).doesNotContain(N3);
        }
    }

    @Test
    void spreadingCanBeTurnedOff() throws InterruptedException {
        try (Walnut plain = cluster.simulatedClient().spreadReads(false).build()) {
            warmUp(plain);
            assertThat(read(plain, 6)).containsOnlyKeys(N1);
        }
    }

    @Test
    void readsThatAcceptOlderDataStayAtOneNode() throws InterruptedException {
        warmUp(client);
        cluster.reads.clear();
        for (int i = 0; i < 3; i++) {
            for (ReadOptions options :
                    List.of(ReadOptions.from(0).after(1), ReadOptions.from(0).notOlderThan(Duration.ofSeconds(1)))) {
                try (LogReader reader = client.read("log", options)) {
                    assertThat(reader).hasSize(1);
                }
            }
        }
        assertThat(cluster.reads).containsOnly(N1);
    }

    static Stream<Named<Consumer<StatusResponse.Builder>>> unfitMembers() {
        return Stream.of(
                Named.of("a learner", status -> status.setRole("learner")),
                Named.of("not ready", status -> status.setNotReady("it has no leader")),
                Named.of("lagging", status -> status.setCommitIndex(5).setAppliedIndex(5)),
                Named.of("with a slow disk", status -> status.setStorageSlow(true)),
                Named.of("with damage", status -> status.setDamagedPlaces(1)),
                Named.of("of another cluster", status -> status.setClusterId("other")),
                Named.of("of another version", status -> status.setVersion("0.0.1")),
                Named.of("the same node as another endpoint", status -> status.setNodeId(N2)));
    }

    @ParameterizedTest
    @MethodSource("unfitMembers")
    void anUnfitMemberGetsNoReadsUntilItHasRecovered(Consumer<StatusResponse.Builder> flaw)
            throws InterruptedException {
        Consumer<StatusResponse.Builder> current =
                status -> status.setCommitIndex(9).setAppliedIndex(9);
        cluster.statusChanges.putAll(Map.of(N1, current, N2, current, N3, current.andThen(flaw)));
        warmUp(client);
        assertThat(read(client, 10)).containsOnly(entry(N1, 5L), entry(N2, 5L));

        cluster.statusChanges.put(N3, current);
        warmUp(client);
        assertThat(read(client, 9)).containsEntry(N3, 3L);
    }

    @Test
    void aMemberThatIsKilledDelaysNoReadAndIsUsedAgainAfterItsRestart() throws InterruptedException {
        warmUp(client);
        cluster.kill(N3);
        Duration before = clock.elapsed();
        assertThat(read(client, 12)).containsOnlyKeys(N1, N2);
        assertThat(clock.elapsed()).isEqualTo(before);

        cluster.restart(N3);
        pass(Duration.ofSeconds(30));
        warmUp(client);
        assertThat(read(client, 9)).containsEntry(N3, 3L);
    }

    @Test
    void aMemberThatHangsDelaysOneReadBriefly() throws InterruptedException {
        warmUp(client);
        cluster.silence(N3);
        Duration before = clock.elapsed();
        assertThat(read(client, 30)).containsEntry(N3, 1L);
        assertThat(clock.elapsed().minus(before)).isEqualTo(Duration.ofMillis(200));
    }

    @Test
    void aMemberThatIsCutOffDelaysNoRead() throws InterruptedException {
        warmUp(client);
        cluster.cutOff(N2);
        Duration before = clock.elapsed();
        assertThat(read(client, 30)).containsEntry(N2, 1L);
        assertThat(clock.elapsed()).isEqualTo(before);
    }

    @Test
    void aTailThatWasOpenedBeforeTheFirstPollMovesOnceAndMissesNothing() throws InterruptedException {
        cluster.silence(N3); // keeps the poll from ending while the tails are opened
        List<LogReader> tails = openTails(4);
        assertThat(tailCalls()).containsOnly(entry(N1, 4L));
        pass(Duration.ofSeconds(6));

        cluster.tails.clear();
        for (long offset = 1; offset < 4; offset++) {
            appendAndExpect(tails, offset);
        }
        assertThat(tailCalls()).containsOnly(entry(N2, 2L));
    }

    @Test
    void theTailsOfAFailedMemberAreSpreadOverTheOthers() throws InterruptedException {
        warmUp(client);
        List<LogReader> tails = openTails(12);
        assertThat(tailCalls()).containsOnly(entry(N1, 4L), entry(N2, 4L), entry(N3, 4L));

        cluster.tails.clear();
        cluster.kill(N3);
        appendAndExpect(tails, 1);
        assertThat(tailCalls()).containsOnly(entry(N1, 2L), entry(N2, 2L));
    }

    private List<LogReader> openTails(int count) {
        List<LogReader> tails = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            tails.add(client.tail("log", 0));
            assertThat(tails.get(i).next()).isNotNull();
        }
        return tails;
    }

    private void appendAndExpect(List<LogReader> tails, long offset) {
        client.append("log", Record.of(new byte[1]));
        for (LogReader tail : tails) {
            assertThat(tail.next()).extracting(StoredRecord::offset).isEqualTo(offset);
        }
    }

    private Map<String, Long> tailCalls() {
        return counts(cluster.tails.stream().map(FakeCluster.TailCall::endpoint));
    }
}
