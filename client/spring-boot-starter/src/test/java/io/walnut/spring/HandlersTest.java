package io.walnut.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import io.walnut.chaos.sim.SimCluster;
import io.walnut.chaos.sim.WalnutCluster;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.actuate.endpoint.HealthEndpoint;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;

/** Annotated handlers and the template, in applications against a real node. */
@Tag("full")
@WalnutCluster(nodes = 1)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class HandlersTest {
    private static final Duration LIMIT = Duration.ofSeconds(60);

    private final SimCluster cluster;

    record Payment(String orderId, long amountCents) {}

    HandlersTest(SimCluster cluster) {
        this.cluster = cluster;
    }

    @EnableAutoConfiguration
    static class Shop {
        final List<String> seen = new CopyOnWriteArrayList<>();
        static final List<String> TRACES = new CopyOnWriteArrayList<>();
        final CountDownLatch slowHasBegun = new CountDownLatch(1);
        private final WalnutTemplate template;
        volatile boolean broken;

        Shop(WalnutTemplate template) {
            this.template = template;
        }

        @Bean
        static WalnutSetup logs(@Value("${shop}") String shop) {
            return walnut -> {
                walnut.createLogIfAbsent(shop + "-payments");
                walnut.createLogIfAbsent(shop + "-paid", LogSettings.KEEP_ALL.withIndexKeys(true));
                walnut.createLogIfAbsent(shop + "-total", LogSettings.KEEP_ALL.withCompactByKey(true));
            };
        }

        /** Does what a tracer does: writes a new id into each record, and reads it at the handler. */
        @Bean
        static ObservationHandler<Observation.Context> tracer() {
            var ids = new AtomicInteger();
            return new ObservationHandler<>() {
                @Override
                public boolean supportsContext(Observation.Context context) {
                    return true;
                }

                @Override
                public void onStart(Observation.Context context) {
                    if (context instanceof SenderContext<?> sender) {
                        inject(sender, "trace-" + ids.incrementAndGet());
                    } else if (context instanceof ReceiverContext<?> receiver) {
                        TRACES.add(String.valueOf(extract(receiver)));
                    }
                }
            };
        }

        private static <C> void inject(SenderContext<C> context, String id) {
            context.getSetter().set(context.getCarrier(), "traceparent", id);
        }

        private static <C> @Nullable String extract(ReceiverContext<C> context) {
            return context.getGetter().get(requireNonNull(context.getCarrier()), "traceparent");
        }

        @WalnutQueue(log = "${shop}-payments", queue = "charge", concurrency = "${concurrency:4}")
        LogAppend charge(Payment payment, Job job) throws InterruptedException {
            if (payment.orderId().equals("slow")) {
                slowHasBegun.countDown();
                Thread.sleep(1_000);
            }
            return template.to(job.log().replace("payments", "paid"), payment.orderId(), payment);
        }

        @WalnutWorker(log = "${shop}-paid", group = "total", lease = "1 s")
        LogAppend add(Received<Payment> paid) {
            if (broken) {
                throw new IllegalStateException("out of order");
            }
            String total = paid.source().log().replace("paid", "total");
            return template.to(
                    total,
                    "all",
                    template.get(total, "all", Long.class).orElse(0L)
                            + requireNonNull(paid.value()).amountCents());
        }

        @WalnutWorker(log = "${shop}-paid", group = "texts")
        void collect(List<String> texts) {
            seen.addAll(texts);
        }
    }

    private ConfigurableApplicationContext start(String shop, Class<?> source, String... more) {
        return new SpringApplicationBuilder(source)
                .web(WebApplicationType.NONE)
                .properties(more)
                .run(
                        "--walnut.endpoints=" + cluster.endpoints(),
                        "--shop=" + shop,
                        "--spring.main.banner-mode=off",
                        "--spring.jackson.property-naming-strategy=SNAKE_CASE");
    }

    private static Health health(ConfigurableApplicationContext application) {
        return requireNonNull(application
                .getBean("walnutHandlersHealthIndicator", HealthIndicator.class)
                .health());
    }

    @Test
    void handlersStartWithoutTheClusterAndStoreEachResultOnce() {
        cluster.stop("n1");
        try (var application = start("a", Shop.class)) {
            assertThat(health(application).getDetails()).containsKey("setup");
            cluster.start("n1");
            await().atMost(LIMIT)
                    .until(() -> requireNonNull(
                                    application.getBean(HealthEndpoint.class).healthForPath("walnutHandlers"))
                            .getStatus()
                            .equals(Status.UP));
            WalnutTemplate template = application.getBean(WalnutTemplate.class);

            IntStream.rangeClosed(1, 20)
                    .forEach(cents -> template.append("a-payments", null, new Payment("o" + cents % 2, cents)));

            await().atMost(LIMIT)
                    .until(() -> template.get("a-total", "all", Long.class).orElse(0L) == 210);
            await().atMost(LIMIT)
                    .until(() -> application.getBean(Shop.class).seen.size() == 20);
            assertThat(application.getBean(Shop.class).seen).contains("{\"order_id\":\"o1\",\"amount_cents\":7}");
            TypedHistory<Payment> events = template.history("a-paid", "o1", Payment.class);
            assertThat(events.values()).hasSize(10).contains(new Payment("o1", 7));
            template.append("a-paid", "o1", new Payment("o1", 0), events.unchanged());
            assertThatThrownBy(() -> template.append("a-paid", "o1", new Payment("o1", 0), events.unchanged()))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
            assertThat(application
                            .getBean(MeterRegistry.class)
                            .get("walnut.handler")
                            .tag("group", "charge")
                            .timer()
                            .count())
                    .isEqualTo(20);
        }
    }

    @Test
    void theTemplateJoinsTheAppendsToOneLogAndDeletesKeys() {
        try (var application = start("t", Shop.class, "walnut.handlers.enabled=false", "walnut.json.mapper=own")) {
            WalnutTemplate template = application.getBean(WalnutTemplate.class);
            AppendCondition ann =
                    template.history("t-paid", "ann", String.class).unchanged();
            AppendCondition bob =
                    template.history("t-paid", "bob", String.class).unchanged();
            assertThat(template.appendAll(
                            template.to("t-paid", "ann", "placed").onlyIf(ann),
                            template.to("t-paid", "ann", new Payment("o", 1))))
                    .hasSize(2);
            assertThatThrownBy(() -> template.appendAll(
                            template.to("t-paid", "bob", "credited").onlyIf(bob),
                            template.to("t-paid", "ann", "debited").onlyIf(ann)))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
            assertThat(template.history("t-paid", "ann", String.class).values())
                    .containsExactly("placed", "{\"orderId\":\"o\",\"amountCents\":1}");

            cluster.client().partitioned("t-topic").create(2, LogSettings.KEEP_ALL);
            template.append("t-topic", "a", "earlier");
            assertThat(template.appendAll(template.to("t-topic", "a", "x"), template.to("t-topic", "n", "y")))
                    .map(Appended::firstOffset)
                    .containsExactly(1L, 0L);

            cluster.client().partitioned("t-once").create(1, LogSettings.KEEP_ALL);
            LogAppend[] once = Stream.of("a", "b")
                    .map(key -> template.to("t-once", key, "x").onlyIf(AppendCondition.idempotencyKey("id")))
                    .toArray(LogAppend[]::new);
            assertThat(template.appendAll(once)).noneMatch(Appended::duplicate);
            assertThat(template.appendAll(once)).allMatch(Appended::duplicate);
            assertThat(template.appendAll(once[0], template.to("t-once", "b", "x")))
                    .allMatch(Appended::duplicate);

            template.delete("t-paid", "ann");
            assertThat(template.get("t-paid", "ann", String.class)).isEmpty();
            assertThat(cluster.client().cursors("t-paid")).isEmpty();
        }
    }

    @Test
    void aTraceReachesTheHandlerAndDoesNotSpoilARepeat() {
        try (var application = start("b", Shop.class)) {
            WalnutTemplate template = application.getBean(WalnutTemplate.class);
            List<String> traces = Shop.TRACES;
            traces.clear();
            template.append("b-payments", "o", new Payment("o", 1), AppendCondition.idempotencyKey("once"));
            await().atMost(LIMIT).until(() -> traces.contains("trace-1"));

            assertThat(template.append("b-payments", "o", new Payment("o", 1), AppendCondition.idempotencyKey("once"))
                            .duplicate())
                    .isTrue();
            assertThatThrownBy(() -> template.append(
                            "b-payments", "o", new Payment("o", 2), AppendCondition.idempotencyKey("once")))
                    .isInstanceOf(WalnutException.IdempotencyConflict.class);
            cluster.client()
                    .append(
                            "b-payments",
                            Record.of("no JSON".getBytes(UTF_8))
                                    .withHeaders(Header.of("traceparent", "from-kafka".getBytes(UTF_8))));
            await().atMost(LIMIT)
                    .until(() ->
                            cluster.client().describe("b-payments.dead-letters").endOffset() == 1);
            assertThat(traces).containsOnlyOnce("from-kafka");
        }
    }

    @Test
    void theHealthCheckNamesADeletedQueueAndAWorkerThatKeepsFailing() {
        try (var application = start("c", Shop.class)) {
            await().atMost(LIMIT).until(() -> health(application).getStatus().equals(Status.UP));
            application.getBean(Shop.class).broken = true;
            application.getBean(WalnutTemplate.class).append("c-paid", "o", new Payment("o", 1));
            cluster.client().queue("c-payments", "charge").delete();

            await().atMost(LIMIT)
                    .untilAsserted(
                            () -> assertThat(health(application).getDetails().toString())
                                    .contains("Shop.add", "out of order", "Shop.charge", "has no queue"));
            await().atMost(LIMIT)
                    .until(() -> application
                                    .getBean(MeterRegistry.class)
                                    .get("walnut.handlers.down")
                                    .gauge()
                                    .value()
                            == 2);

            application.getBean(Shop.class).broken = false;
            cluster.client().queue("c-payments", "charge").create();
            await().atMost(LIMIT).until(() -> health(application).getStatus().equals(Status.UP));
        }
    }

    @Test
    void aStopLetsTheRunningJobFinishAndHandsOverTheLogs() throws InterruptedException {
        try (var application = start("d", Shop.class)) {
            Shop shop = application.getBean(Shop.class);
            application.getBean(WalnutTemplate.class).append("d-payments", null, new Payment("slow", 1));
            shop.slowHasBegun.await();
        }
        assertThat(cluster.client().describe("d-paid").endOffset()).isOne();
        assertThat(cluster.client().cursors("d-paid")).allMatch(cursor -> cursor.leaseOwner() == null);
    }

    @EnableAutoConfiguration
    static class WrongResult {
        @WalnutWorker(log = "l", group = "g")
        Payment convert(Payment payment) {
            return payment;
        }
    }

    @EnableAutoConfiguration
    static class WrongParameters {
        @WalnutWorker(log = "l", group = "g")
        void convert(String key, Payment payment) {}
    }

    @EnableAutoConfiguration
    static class RawRecords {
        @WalnutWorker(log = "l", group = "g")
        void convert(List<StoredRecord> records) {}
    }

    @EnableAutoConfiguration
    static class ListOfJobs {
        @WalnutQueue(log = "l", queue = "q")
        void charge(List<Payment> payments) {}
    }

    @Test
    void aWrongHandlerStopsTheApplication() {
        assertThatThrownBy(() -> start("e", ListOfJobs.class)).hasStackTraceContaining("one job at a time");
        assertThatThrownBy(() -> start("e", WrongResult.class)).hasStackTraceContaining("WrongResult.convert returns");
        assertThatThrownBy(() -> start("e", WrongParameters.class)).hasStackTraceContaining("takes [String, Payment]");
        assertThatThrownBy(() -> start("e", RawRecords.class))
                .hasStackTraceContaining("expected one value or Received");
        assertThatThrownBy(() -> start("e", Shop.class, "concurrency=many"))
                .hasStackTraceContaining("Shop.charge is wrong: concurrency is 'many'");
    }

    @Test
    void textsNeedNoJsonLibrary() {
        new ApplicationContextRunner()
                .withConfiguration(
                        AutoConfigurations.of(WalnutAutoConfiguration.class, WalnutHandlersAutoConfiguration.class))
                .withClassLoader(new FilteredClassLoader(
                        "tools.jackson", "io.micrometer.core", "org.springframework.boot.health"))
                .withPropertyValues("walnut.endpoints=" + cluster.endpoints())
                .run(context -> {
                    WalnutTemplate template = context.getBean(WalnutTemplate.class);
                    assertThat(template.to("l", null, "text").records().get(0).value())
                            .asString()
                            .isEqualTo("text");
                    assertThatThrownBy(() -> template.to("l", null, new Payment("o", 1)))
                            .hasMessageContaining("add spring-boot-starter-jackson");
                });
    }
}
