package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.KEEP_DELETES_MS;
import static io.walnut.chaos.history.Fact.MAX_AGE_MS;
import static io.walnut.chaos.history.Fact.MAX_BYTES;
import static io.walnut.chaos.history.Fact.MAX_RECORDS;
import static io.walnut.chaos.history.Fact.SETTLED;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.client.LogDetails;
import io.walnut.client.LogSettings;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BiConsumer;

/**
 * Uses what a service needs beyond appends and reads. Each feature has logs of its own.
 *
 * @param pause of each client after a step, in addition to the pace of the run
 */
record ServiceWorkload(String name, String text, List<Feature> features, Duration pause) implements Workload {
    private static final long KEPT_RECORDS = 20;
    private static final long KEPT_BYTES = 5_000;
    private static final Duration KEPT_TIME = Duration.ofSeconds(3);
    private static final Duration LONGER_THAN_A_RUN = Duration.ofDays(20);
    private static final Duration MODEST = Duration.ofMillis(250);
    /** Several rounds of the leader's retention. */
    private static final int SETTLE_SECONDS = 30;

    /** A step of a client, and the logs that it gets. */
    record Feature(BiConsumer<ServiceClient, List<ServiceLog>> step, List<String> logs) {}

    static List<ServiceWorkload> all() {
        List<ServiceWorkload> all = new ArrayList<>(List.of(
                of(
                        "conditions",
                        "appends that compete for an expected offset",
                        ServiceClient::conditions,
                        "conditions"),
                of(
                        "fencing",
                        "writers that take a log from each other, by fences and by appends",
                        ServiceClient::fencing,
                        "fencing"),
                of(
                        "atomic",
                        "appends to three logs at once, some with a condition",
                        ServiceClient::atomic,
                        "atomic-a",
                        "atomic-b",
                        "atomic-c"),
                of(
                        "cursors",
                        "workers that lease a cursor and move it, also after they have lost the lease",
                        ServiceClient::cursors,
                        "cursors"),
                of(
                        "retention",
                        "logs that keep records by count, size and age",
                        ServiceClient::retention,
                        "by-count",
                        "by-size",
                        "by-age"),
                of(
                        "compaction",
                        "records and deletes with keys, compactions, and reads of the whole log",
                        ServiceClient::compaction,
                        "by-key"),
                of(
                        "take-process-append",
                        "workers that read a log, and move its cursor together with appends to two others",
                        ServiceClient::takeProcessAppend,
                        "output-a",
                        "output-b",
                        "input"),
                of(
                        "ids",
                        "appends that compete for idempotency keys, and repeats by other clients",
                        ServiceClient::ids,
                        "by-id"),
                of(
                        "gets",
                        "gets by key at all nodes, and appends on condition that the key is unchanged",
                        ServiceClient::gets,
                        "values",
                        "values-and-deletes"),
                of(
                        "dead-letters",
                        "workers that move the records that keep failing to a dead-letter log",
                        ServiceClient::deadLetters,
                        DeadLetterClient.INPUT)));
        all.add(new ServiceWorkload(
                "service",
                "all from conditions to dead-letters at once, at a modest rate",
                all.stream().flatMap(each -> each.features.stream()).toList(),
                MODEST));
        all.add(of(
                "queues",
                "consumers of a queue that are slow, fail and die, and store a result with each acknowledgement",
                ServiceClient::queues,
                QueueClient.INPUT));
        return all;
    }

    private static ServiceWorkload of(
            String name, String text, BiConsumer<ServiceClient, List<ServiceLog>> step, String... logs) {
        return new ServiceWorkload(name, text, List.of(new Feature(step, List.of(logs))), Duration.ZERO);
    }

    private List<String> logs() {
        return features.stream().flatMap(feature -> feature.logs.stream()).toList();
    }

    @Override
    public List<String> createLogs(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder, List<String> suggested) {
        for (String log : logs()) {
            RecordedProcess caller = RecordedProcess.of(recorder, log);
            long invoked = caller.now();
            Settings settings = settings(log);
            walnut.createLogIfAbsent(log, settings.sent);
            caller.add(Operation.command(caller.ok(invoked).with(settings.recorded), Action.CREATE));
        }
        if (logs().contains(DeadLetterClient.INPUT)) {
            DeadLetterClient.createOutputs(walnut);
        }
        if (logs().contains(QueueClient.INPUT)) {
            QueueClient.create(walnut);
        }
        return logs();
    }

    private record Settings(LogSettings sent, Map<Fact, Long> recorded) {}

    private static Settings settings(String log) {
        LogSettings none = LogSettings.KEEP_ALL;
        return switch (log) {
            case "by-count" -> new Settings(none.withMaxRecords(KEPT_RECORDS), Map.of(MAX_RECORDS, KEPT_RECORDS));
            case "by-size" -> new Settings(none.withMaxBytes(KEPT_BYTES), Map.of(MAX_BYTES, KEPT_BYTES));
            case "by-age" -> new Settings(none.withMaxAge(KEPT_TIME), Map.of(MAX_AGE_MS, KEPT_TIME.toMillis()));
            case "by-id" -> new Settings(none.withIdempotencyWindow(LONGER_THAN_A_RUN), Map.of());
            case "values-and-deletes" ->
                new Settings(
                        none.withCompactByKey(true).withMinCompactionLag(LONGER_THAN_A_RUN),
                        Map.of(KEEP_DELETES_MS, LONGER_THAN_A_RUN.toMillis()));
            case "by-key", "values" ->
                new Settings(
                        none.withCompactByKey(true).withKeepDeletes(KEPT_TIME),
                        Map.of(KEEP_DELETES_MS, KEPT_TIME.toMillis()));
            default -> new Settings(none, Map.of());
        };
    }

    @Override
    public Workload.Client client(Context context) {
        ServiceClient client = new ServiceClient(context);
        return new Workload.Client() {
            @Override
            public void step() throws InterruptedException {
                Feature feature = features.get(context.random().nextInt(features.size()));
                feature.step.accept(
                        client, feature.logs.stream().map(client::log).toList());
                Thread.sleep(pause);
            }

            @Override
            public void close() {
                client.close();
            }
        };
    }

    @Override
    public void finish(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder)
            throws IOException, InterruptedException {
        for (String each : logs()) {
            ServiceLog log = new ServiceLog(walnut, recorder, each, new Random(0));
            for (int second = 0; second < SETTLE_SECONDS && isDue(walnut.details(each)); second++) {
                Thread.sleep(Duration.ofSeconds(1));
            }
            if (each.equals(DeadLetterClient.INPUT)) {
                DeadLetterClient.finish(walnut, log);
            } else if (each.equals(QueueClient.INPUT)) {
                new QueueClient(walnut, log).finish(walnut);
            }
            LogSettings sent = settings(each).sent;
            if (sent.compactByKey() && sent.minCompactionLagMs() == 0) {
                log.compact();
            }
            walnut.alter(each, LogSettings.KEEP_ALL);
            log.details(ServiceLog.with(SETTLED, 1));
        }
    }

    private static boolean isDue(LogDetails details) {
        LogSettings limits = details.settings();
        long records = details.log().endOffset() - details.log().startOffset();
        return (limits.maxAgeMs() > 0 && records > 0)
                || (limits.maxRecords() > 0 && records > limits.maxRecords())
                || (limits.maxBytes() > 0 && details.bytes() > limits.maxBytes());
    }
}
