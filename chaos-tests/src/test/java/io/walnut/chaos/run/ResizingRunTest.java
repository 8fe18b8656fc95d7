package io.walnut.chaos.run;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.client.ClusterMembers;
import io.walnut.client.HostPort;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster goes back and forth between five and three members, while the network is partitioned and the checker watches. */
@Tag("slow")
@Timeout(1800)
class ResizingRunTest {
    private static final long SECONDS = Long.getLong("walnut.seconds", 90);
    private static final long SEED = Long.getLong("walnut.seed", 1);
    private static final String BACKEND = System.getProperty("walnut.backend", "in-process");
    private static final Duration LIMIT = Duration.ofMinutes(3);

    @Test
    void nothingIsLostBetweenThreeAndFiveMembers(@TempDir Path directory) throws Exception {
        try (Cluster cluster = ClusterBackends.named(BACKEND).create(directory.resolve("cluster"), 5, SEED)) {
            Resizing resizing = new Resizing(Faults.named(List.of("partition")).stream()
                    .filter(fault -> fault.possible(cluster))
                    .toList());
            CheckedRun.on(cluster, directory, SEED, SECONDS, List.of(resizing), Duration.ofSeconds(1));
            System.out.println(resizing.changes + " changes of the members");
            assertThat(resizing.changes).isGreaterThanOrEqualTo(4);
        }
    }

    /** Removes two members and adds them again. A partition begins with each order. */
    private static final class Resizing extends NamedFault {
        private final List<Fault> partitions;
        private int changes;

        Resizing(List<Fault> partitions) {
            super("members-resize", FaultClass.MEMBERSHIP);
            this.partitions = partitions;
        }

        @Override
        public List<String> begin(Cluster cluster, Random random) throws IOException {
            try (Walnut walnut = Walnut.builder()
                    .endpoints(cluster.endpoints())
                    .deadline(LIMIT)
                    .build()) {
                ClusterMembers members = new ClusterMembers(walnut);
                List<ClusterMembers.Member> all = new ArrayList<>(members.list());
                Collections.shuffle(all, random);
                for (ClusterMembers.Member each : all.subList(0, 2)) {
                    disturb(cluster, random, () -> members.remove(each.id()));
                }
                assertThat(members.list()).hasSize(3);
                for (ClusterMembers.Member each : all.subList(0, 2)) {
                    disturb(
                            cluster,
                            random,
                            () -> members.add(new ClusterMembers.Node(
                                    each.id(),
                                    HostPort.parse(each.peerAddress()),
                                    HostPort.parse(each.clientAddress()))));
                }
                await(
                        "five voters",
                        LIMIT,
                        () -> members.list().stream()
                                        .filter(each -> each.state().equals("voter"))
                                        .count()
                                == 5);
                return List.of(all.get(0).id(), all.get(1).id());
            } catch (Exception e) {
                throw new IOException(e);
            }
        }

        private void disturb(Cluster cluster, Random random, Runnable order) throws Exception {
            FutureTask<?> accepted = new FutureTask<>(() -> {
                await("the order", LIMIT, () -> catchThrowable(order::run) == null);
                return order;
            });
            Fault partition = partitions.get(random.nextInt(partitions.size()));
            CompletableFuture.delayedExecutor(random.nextInt(100), TimeUnit.MILLISECONDS, Thread::startVirtualThread)
                    .execute(accepted);
            partition.begin(cluster, random);
            Thread.sleep(random.nextInt(4_000));
            partition.heal(cluster);
            accepted.get();
            changes++;
        }
    }
}
