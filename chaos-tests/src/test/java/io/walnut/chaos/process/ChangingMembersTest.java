package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.chaos.Await;
import io.walnut.client.ClusterMembers;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.local.LocalCluster;
import io.walnut.node.local.NodeLayout;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Members join, leave and lose their disks while a client appends. In the end, every member has exactly what was acknowledged. */
@Tag("process")
@Tag("slow")
@Timeout(3600)
@ExtendWith(QuickStart.class)
class ChangingMembersTest {
    private static final int KILLS = Integer.getInteger("walnut.kills", 20);
    private static final long SEED = Long.getLong("walnut.seed", 1);
    private static final Duration LIMIT = Duration.ofMinutes(4);
    private static final String LOG = "log";

    @TempDir
    Path directory;

    private final Random random = new Random(SEED);
    private final AtomicInteger acknowledged = new AtomicInteger();
    private final List<String> voters = new ArrayList<>(List.of("n1", "n2", "n3"));
    private volatile boolean appending = true;
    private LocalCluster cluster;
    private Walnut walnut;
    private ClusterMembers members;
    private CompletableFuture<?> load;

    @BeforeEach
    void startThreeOfFive() throws Exception {
        System.out.println("-Dwalnut.seed=" + SEED);
        cluster = LocalCluster.create(
                directory,
                LocalCluster.Settings.ofNodes(5)
                        .with("cluster.join", "unlisted")
                        .with("wal.segment-size", "16MiB")
                        .with("snapshot.every", "20s"));
        walnut = cluster.client().deadline(LIMIT).build();
        members = new ClusterMembers(walnut);
        for (String id : voters) {
            start(id);
        }
        walnut.createLog(LOG);
        load = CompletableFuture.runAsync(this::append, Thread::startVirtualThread);
        awaitVoters();
    }

    private void append() {
        while (appending) {
            walnut.append(LOG, Record.of(Integer.toString(acknowledged.get()).getBytes(UTF_8)));
            acknowledged.incrementAndGet();
            LockSupport.parkNanos(5_000_000);
        }
    }

    @AfterEach
    void compareAndStop() throws Exception {
        appending = false;
        try (var _ = cluster;
                var _ = walnut) {
            load.get();
            List<String> expected = IntStream.range(0, acknowledged.get())
                    .mapToObj(Integer::toString)
                    .toList();
            assertThat(walnut.describe(LOG).endOffset()).isPositive().isEqualTo(expected.size());
            for (String id : voters) {
                assertThat(LogContent.at(walnut, cluster.node(id), LOG, expected.size()))
                        .as(id)
                        .isEqualTo(expected);
            }
            System.out.println(expected.size() + " records are equal on " + voters);
        }
    }

    @Test
    void threeToFiveToThreeWithAKillDuringEachChange() throws Exception {
        List<String> outside = new ArrayList<>(List.of("n4", "n5"));
        for (int kill = 0; kill < KILLS; kill++) {
            boolean grows = kill % 4 < 2;
            String id = grows ? outside.removeFirst() : voters.get(random.nextInt(voters.size()));
            if (grows) {
                start(id);
                voters.add(id);
                Await.until("its start", LIMIT, () -> status(id).isPresent());
            }
            String victim = random.nextBoolean() ? id : leader();
            FutureTask<?> order = new FutureTask<>(() -> {
                Await.until("the order", LIMIT, () -> accepts(grows, id));
                return id;
            });
            Thread.startVirtualThread(order);
            Thread.sleep(random.nextInt(grows ? 1_500 : 60));
            cluster.kill(victim);
            start(victim);
            order.get();
            if (!grows) {
                voters.remove(id);
                outside.add(id);
            }
            awaitVoters();
            if (!grows && random.nextBoolean()) { // otherwise it keeps running, and returns with its old log
                wipe(id);
            }
        }
    }

    @Test
    void aDiskIsWipedAndAnotherNodeIsKilledRightAfter() throws Exception {
        for (int round = 0; round < 3; round++) {
            String leader = leader();
            List<String> followers =
                    voters.stream().filter(id -> !id.equals(leader)).toList();
            String wiped = round == 0 ? leader : followers.getFirst();
            String killed = round == 1 ? leader : followers.getLast();
            wipe(wiped);
            cluster.kill(killed);
            start(wiped);

            Await.until(
                    "its abstention",
                    LIMIT,
                    () -> status(wiped)
                            .filter(own -> own.notReady().contains("does not vote"))
                            .isPresent());
            try (Walnut hasty = cluster.client().deadline(Duration.ofSeconds(4)).build()) {
                assertThatThrownBy(() -> hasty.createLog("without-a-majority")).isInstanceOf(WalnutException.class);
            }
            assertThat(status(wiped).orElseThrow().leaderId()).isEmpty();
            start(killed);
            awaitVoters();
        }
    }

    private boolean accepts(boolean grows, String id) {
        try {
            var _ = grows ? members.add(ClusterMembers.Node.parse(address(id))) : members.remove(id);
            return true;
        } catch (WalnutException.Refused e) {
            return false;
        }
    }

    private String leader() {
        return members.list().stream()
                .filter(ClusterMembers.Member::leads)
                .findFirst()
                .orElseThrow()
                .id();
    }

    private void awaitVoters() throws Exception {
        int before = acknowledged.get();
        Await.until(
                "the voters " + voters,
                LIMIT,
                () -> members.list().stream().noneMatch(ClusterMembers.Member::isUnderWay)
                        && voters.stream()
                                .allMatch(id -> status(id)
                                        .filter(own -> own.notReady().isEmpty())
                                        .isPresent())
                        && acknowledged.get() > before);
        assertThat(members.list()).extracting(ClusterMembers.Member::id).containsExactlyInAnyOrderElementsOf(voters);
    }

    private Optional<ClusterStatus> status(String id) {
        try {
            return Optional.of(walnut.status(cluster.node(id).endpoint()));
        } catch (WalnutException e) {
            return Optional.empty();
        }
    }

    private void wipe(String id) throws IOException {
        cluster.kill(id);
        MoreFiles.deleteDirectoryContents(cluster.node(id).dataDirectory(), RecursiveDeleteOption.ALLOW_INSECURE);
    }

    /** All nodes have the same list of first members. */
    private void start(String id) throws IOException {
        if (!cluster.running(id)) {
            cluster.start(id, Map.of("WALNUT_PEERS", String.join(",", address("n1"), address("n2"), address("n3"))));
        }
    }

    private String address(String id) {
        NodeLayout node = cluster.node(id);
        return id + "=" + node.host() + ":" + node.peerPort() + ":" + node.clientPort();
    }
}
