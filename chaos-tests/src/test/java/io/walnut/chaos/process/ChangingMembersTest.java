package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.ClusterMembers;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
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

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private final Random random = new Random(SEED);
    private final List<String> voters = new ArrayList<>(List.of("n1", "n2", "n3"));
    private LocalCluster cluster;
    private Walnut walnut;
    private ClusterMembers members;
    private NumberedLoad load;

    @BeforeEach
    void startThreeOfFive() throws Exception {
        System.out.println("-Dwalnut.seed=" + SEED + " in " + directory);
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
        load = new NumberedLoad(walnut, Duration.ofMillis(20));
        awaitVoters();
    }

    @AfterEach
    void compareAndStop() throws Exception {
        try (var _ = cluster;
                var _ = walnut) {
            load.verifyAt(voters.stream().map(cluster::node).toList());
        }
    }

    /** A kill counts only if the change was not complete yet. */
    @Test
    void threeToFiveToThreeWithAKillDuringEachChange() throws Exception {
        List<String> outside = new ArrayList<>(List.of("n4", "n5"));
        int kills = 0;
        for (int change = 0; kills < KILLS || change % 4 != 0; change++) {
            assertThat(change).as("changes for %d kills", kills).isLessThan(3 * KILLS + 4);
            boolean grows = change % 4 < 2;
            String id = grows ? outside.removeFirst() : voters.get(random.nextInt(voters.size()));
            if (grows) {
                start(id);
                voters.add(id);
                await("its start", LIMIT, () -> status(id).isPresent());
            }
            String victim = random.nextBoolean() ? id : leader();
            FutureTask<?> complete = new FutureTask<>(() -> {
                await("the order", LIMIT, () -> accepts(grows, id));
                await("the change", LIMIT, () -> !grows || noneIsUnderWay());
                return id;
            });
            Thread.startVirtualThread(complete);
            Thread.sleep(random.nextInt(grows ? 1_000 : 40));
            kills += complete.isDone() ? 0 : 1;
            cluster.kill(victim);
            start(victim);
            complete.get();
            if (!grows) {
                voters.remove(id);
                outside.add(id);
            }
            awaitVoters();
            System.out.println(kills + " kills; " + id + (grows ? " joined, " : " left, ") + victim + " was killed");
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

            await(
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

    private boolean noneIsUnderWay() {
        return members.list().stream().noneMatch(ClusterMembers.Member::isUnderWay);
    }

    private void awaitVoters() throws Exception {
        await(
                "the voters " + voters,
                LIMIT,
                () -> noneIsUnderWay()
                        && voters.stream()
                                .allMatch(id -> status(id)
                                        .filter(own -> own.notReady().isEmpty())
                                        .isPresent()));
        assertThat(members.list()).extracting(ClusterMembers.Member::id).containsExactlyInAnyOrderElementsOf(voters);
        load.awaitMore(5);
        LogContent.commonHash(walnut);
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
