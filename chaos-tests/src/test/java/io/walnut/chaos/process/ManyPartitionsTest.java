package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.local.LocalCluster;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.LeaderNotAvailableException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** 100,000 partitions on three node processes with the default heap. Prints how long each step takes. */
@Tag("slow")
class ManyPartitionsTest {
    private static final int PARTITIONS = 100_000;

    @TempDir
    Path directory;

    @Test
    void partitionsOfManyTopicsSurviveARestart() throws Exception {
        try (LocalCluster cluster = start()) {
            createDescribeAndRestart(cluster, 1_000);
        }
    }

    @Test
    void partitionsOfOneTopicSurviveARestartAndResponsesStayBounded() throws Exception {
        try (LocalCluster cluster = start()) {
            createDescribeAndRestart(cluster, 1);
            try (Admin admin = admin(cluster)) {
                admin.createTopics(List.of(new NewTopic("second", PARTITIONS, (short) 3)))
                        .all()
                        .get();
                admin.createTopics(List.of(new NewTopic("third", 1, (short) 3)))
                        .all()
                        .get();
                Set<String> names = admin.listTopics().names().get();
                assertThat(names).containsExactlyInAnyOrder("topic-0", "second", "third");
                assertThatThrownBy(admin.describeTopics(names).allTopicNames()::get)
                        .hasCauseInstanceOf(PolicyViolationException.class);

                timed("delete 200,001 partitions", admin.deleteTopics(names).all()::get);
                assertThat(admin.listTopics().names().get()).isEmpty();
            }
        }
    }

    private static void createDescribeAndRestart(LocalCluster cluster, int topicCount) throws Exception {
        int each = PARTITIONS / topicCount;
        String lastLog = "topic-0/" + (each - 1);
        List<NewTopic> topics = IntStream.range(0, topicCount)
                .mapToObj(i -> new NewTopic("topic-" + i, each, (short) 3)
                        .configs(Map.of("retention.ms", "86400000", "segment.ms", "1234")))
                .toList();
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        TopicDescription before;
        try (Admin admin = admin(cluster);
                Walnut walnut = LogContent.connect(cluster)) {
            assertThat(admin.listTopics().names().get()).isEmpty();
            timed(
                    "create " + topicCount + " x " + each + " partitions",
                    () -> admin.createTopics(topics).all().get());
            before = timed("describe one topic, first", () -> describe(admin));
            assertThat(timed("describe one topic, again", () -> describe(admin)).partitions())
                    .hasSize(each);
            assertThat(timed("list all topics", () -> admin.listTopics().names().get()))
                    .hasSize(topicCount);
            walnut.append(lastLog, Record.of("last".getBytes(UTF_8)));
        }

        cluster.killAll();
        timed("restart after kill -9", () -> {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            return cluster;
        });

        try (Admin admin = admin(cluster);
                Walnut walnut = LogContent.connect(cluster)) {
            assertThat(admin.listTopics().names().get()).hasSize(topicCount);
            TopicDescription after = describe(admin);
            assertThat(after.topicId()).isEqualTo(before.topicId());
            assertThat(after.partitions()).hasSize(each);
            assertThat(walnut.list("topic-")).hasSize(PARTITIONS);
            assertThat(LogContent.of(walnut, lastLog)).containsExactly("last");
            assertThat(admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, "topic-0")))
                            .all()
                            .get()
                            .values())
                    .extracting(config -> config.get("segment.ms").value())
                    .containsExactly("1234");
        }
    }

    private LocalCluster start() throws IOException {
        LocalCluster cluster = LocalCluster.create(
                directory.resolve("cluster"), LogContent.steadyNodes().kafka());
        cluster.start();
        return cluster;
    }

    private static Admin admin(LocalCluster cluster) throws IOException {
        return Admin.create(Map.of("bootstrap.servers", cluster.kafkaEndpoints(), "request.timeout.ms", 120_000));
    }

    /** A follower that is still applying the creation asks the client to try again, and Kafka's admin client leaves that to its caller. */
    private static TopicDescription describe(Admin admin) throws Exception {
        for (int attempt = 1; ; attempt++) {
            try {
                return admin.describeTopics(List.of("topic-0"))
                        .allTopicNames()
                        .get()
                        .values()
                        .iterator()
                        .next();
            } catch (ExecutionException e) {
                if (attempt == 30 || !(e.getCause() instanceof LeaderNotAvailableException)) {
                    throw e;
                }
                Thread.sleep(100);
            }
        }
    }

    private static <T> T timed(String step, Callable<T> work) throws Exception {
        long beginNanos = System.nanoTime();
        T result = work.call();
        System.out.printf("%-36s %6d ms%n", step, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beginNanos));
        return result;
    }
}
