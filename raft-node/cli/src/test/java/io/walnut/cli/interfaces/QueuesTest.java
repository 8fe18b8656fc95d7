package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.base.Preconditions;
import com.google.common.collect.ImmutableList;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testing.Await;
import io.walnut.testing.Prerequisites;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Queues through each interface, against three nodes in this process. */
@Tag("full")
class QueuesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static AllPorts ports;
    private static Walnut walnut;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 3);
        walnut = ports.java;
    }

    @AfterAll
    static void stop() {
        ports.close();
    }

    private static JobQueue queueOf(String log, QueueSettings settings, String... values) {
        walnut.createLog(log);
        Stream.of(values).forEach(value -> walnut.append(log, Record.of(value.getBytes(UTF_8))));
        JobQueue queue = walnut.queue(log, log);
        queue.create(settings);
        return queue;
    }

    private static List<StoredRecord> records(String log) {
        try (LogReader reader = walnut.read(log, 0)) {
            return ImmutableList.copyOf(reader);
        }
    }

    private static List<String> values(String log) {
        return records(log).stream()
                .map(record -> new String(record.value(), UTF_8))
                .toList();
    }

    private static List<String> receipts(List<Job> jobs) {
        return jobs.stream().map(Job::receipt).toList();
    }

    private static int follower() {
        return ports.members.leader() % 3 + 1;
    }

    @ParameterizedTest
    @ValueSource(strings = {"created", "undeleted", "joined"})
    void aQueueOfOnePartitionRefusesTheCursorOfItsTopicAndNamesTheRemedy(String way) {
        String name = "clash-" + way;
        String last = name + "/2";
        PartitionedLog topic = walnut.partitioned(name);
        walnut.createLog(name + "/0");
        walnut.createLog(last);
        walnut.append(name + "/0", Record.of(new byte[1]));
        walnut.append(last, Record.of(new byte[1]), Record.of(new byte[1]));
        walnut.commitCursor(last, "billing", 1);
        if (!way.equals("created")) {
            walnut.queue(last, "billing").create(QueueSettings.DEFAULTS);
        }
        if (way.equals("undeleted")) {
            walnut.delete(last);
        }
        topic.commitCursor("billing", Map.of(name + "/0", 0L));
        walnut.createLog(name + "/1");
        if (way.equals("created")) {
            walnut.queue(last, "billing").create(QueueSettings.DEFAULTS);
        } else if (way.equals("undeleted")) {
            ports.cli("", "log undelete " + last);
        }
        Map<String, Long> before = Map.of(name + "/0", 0L, name + "/1", 0L, last, 1L);
        Map<String, Long> ends = Map.of(name + "/0", 1L, name + "/1", 0L, last, 2L);

        assertThatThrownBy(() -> topic.commitCursor("billing", ends))
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContainingAll(
                        "log '" + last + "': cursor 'billing' is a queue",
                        "'walnut queue rm'",
                        "to 1 in this log with 'walnut group seek --create --log'");
        assertThat(topic.cursor("billing")).isEqualTo(before);

        ports.cli("", "queue rm " + last + " billing");
        ports.cli("", "group seek billing 1 --create --log " + last);
        assertThat(topic.cursor("billing")).isEqualTo(before);
        topic.commitCursor("billing", ends);
        assertThat(topic.cursor("billing")).isEqualTo(ends);
    }

    @Test
    void theCommandsAndTheConsumerOfTheGuideWork(@TempDir Path directory) throws Exception {
        List<String> blocks = Pattern.compile("(?s)```sh\n(.*?)```")
                .matcher(Files.readString(Path.of("../../docs/develop/queues.md")))
                .results()
                .map(block -> block.group(1))
                .toList();
        List<String> printed = blocks.getFirst()
                .lines()
                .map(line -> ports.cli(
                        line.startsWith("echo hello | ") ? "hello\n" : "", line.substring(line.indexOf("walnut ") + 7)))
                .toList();
        assertThat(printed.getLast()).isEqualTo("HELLO\n");

        if (Stream.of("curl", "jq").anyMatch(tool -> !Files.isExecutable(Path.of("/usr/bin", tool)))) {
            Prerequisites.missing("curl or jq is not installed");
        }
        assertThat(blocks.getLast().lines()).hasSize(10);
        Process consumer = new ProcessBuilder(
                        "sh",
                        "-c",
                        blocks.getLast()
                                .replace("localhost:7425", "127.0.0.1:" + ports.members.port(follower(), "rest")))
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile())
                .start();
        try {
            for (String word : List.of("a 'b' \"c\" $(d) \\n", "@second\n", "")) {
                walnut.append("words", Record.of(word.getBytes(UTF_8)));
                await(() -> values("shouts").contains(word.toUpperCase(Locale.ROOT)));
            }
            assertThat(walnut.queue("words", "shout").describe().depth()).isZero();
            walnut.append("words", Record.of(new byte[] {(byte) 0xff}));
            await(() -> walnut.queue("words", "shout").describe().retrying() == 1);
            assertThat(values("shouts")).hasSize(4);
        } finally {
            List<ProcessHandle> children = consumer.descendants().toList();
            consumer.destroyForcibly();
            children.forEach(ProcessHandle::destroyForcibly);
        }
    }

    @Test
    void aJobThatKeepsFailingBecomesADeadLetterAndCanBeReplayed() throws Exception {
        JobQueue queue =
                queueOf("failing", QueueSettings.DEFAULTS.withMaxAttempts(2).withBackoff(Duration.ZERO));
        walnut.append(
                "failing",
                Record.of("k".getBytes(UTF_8), "v".getBytes(UTF_8)).withHeaders(Header.of("h", new byte[] {1})));
        queue.release(receipts(queue.take(1, PATIENCE)), "first");
        Job last = queue.take(1, PATIENCE, Duration.ofMillis(1)).getFirst();
        assertThat(List.of(last.attempt(), last.lastError(), last.suspect())).containsExactly(2, "first", false);
        await(() -> queue.describe().depth() == 0);

        StoredRecord letter = records("failing.dead-letters").getFirst();
        assertThat(DeadLetter.of(letter))
                .isEqualTo(new DeadLetter("failing", 0, "failing", 2, "the lock has expired", true));
        assertThatThrownBy(() -> queue.ack(last)).isInstanceOf(WalnutException.LockLost.class);
        assertThat(ports.cli("group describe failing").toString())
                .contains("\"kind\":\"queue\"", "\"redeliveries\":1", "\"dead_letters\":1");
        await(() -> ports.console("groups?contains=failing")
                        .at("/groups/0/queue/dead_letters")
                        .asInt()
                == 1);
        assertThat(ports.members.metric(
                        ports.members.leader(), "walnut_queue_dead_letters_total{cursor=\"failing\",log=\"failing\"}"))
                .hasValue(1);

        ports.cli("group replay failing failing.dead-letters");
        Record again = queue.take(1, PATIENCE).getFirst().record().record();
        assertThat(again.key().orElseThrow()).asString().isEqualTo("k");
        assertThat(again.headers()).extracting(Header::name).containsExactly("h");
    }

    @Test
    void jobsStayWhileTheirDeadLettersHaveNoPlace() throws Exception {
        JobQueue queue = queueOf("homeless", QueueSettings.DEFAULTS, "x".repeat(5000));
        walnut.delete("homeless.dead-letters");
        queue.reject(receipts(queue.take(1, PATIENCE)), "bad");
        Thread.sleep(1500);
        assertThat(queue.describe().deadPending()).isOne();

        walnut.createLog("small", LogSettings.KEEP_ALL.withMaxRecordBytes(1000));
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("small"));
        await(() -> queue.describe().depth() == 0);
        assertThat(DeadLetter.of(records("small").getFirst()))
                .isEqualTo(new DeadLetter("homeless", 0, "homeless", 1, "bad", false));
    }

    @Test
    void aConsumerExtendsItsLocksAndStoresEachResultOnceThroughAChangeOfLeader() throws Exception {
        JobQueue queue = queueOf(
                "slow",
                QueueSettings.DEFAULTS.withLock(Duration.ofSeconds(3)).withBackoff(Duration.ZERO),
                "slow",
                "flaky",
                "bad");
        walnut.createLog("slow-results");
        var finish = new CountDownLatch(1);
        QueueConsumer.Handler handler = job -> {
            switch (new String(job.value(), UTF_8)) {
                case "slow" -> finish.await();
                case "bad" -> throw new QueueConsumer.RejectedJobException("never");
                default -> Preconditions.checkState(job.attempt() > 1);
            }
            return List.of(LogAppend.to("slow-results", Record.of(job.value())));
        };
        try (var _ = queue.consumer(handler).concurrency(3).start()) {
            await(() -> queue.describe().depth() == 1);
            ports.cli("", "cluster transfer-leader n" + follower());
            assertThat(queue.take(1, Duration.ofSeconds(4))).isEmpty();
            finish.countDown();
        }
        assertThat(values("slow-results")).containsExactly("flaky", "slow");
        assertThat(values("slow.dead-letters")).containsExactly("bad");
        assertThat(queue.describe().redeliveries()).isOne();
    }

    @Test
    void aMissingLogForTheResultsCostsNoAttemptButAnErrorOfTheHandlerDoes() throws Exception {
        JobQueue queue = queueOf("early", QueueSettings.DEFAULTS.withMaxAttempts(1), "good", "bad");
        QueueConsumer consumer = queue.consumer(job -> {
                    assertThat(job.record().offset()).isZero();
                    return List.of(LogAppend.to("late", Record.of(job.value())));
                })
                .start();
        try (consumer) {
            Thread.sleep(1500);
            assertThat(queue.describe().depth()).isEqualTo(2);
            walnut.createLog("late");
            await(() -> queue.describe().depth() == 0);
        }
        assertThat(values("late")).containsExactly("good");
        assertThat(records("early.dead-letters"))
                .singleElement()
                .matches(letter -> DeadLetter.of(letter).error().contains("Assertion"));
    }

    @Test
    void aSuspectJobRunsAlone() throws Exception {
        JobQueue queue = queueOf("suspect", QueueSettings.DEFAULTS.withMaxAttempts(2), "a", "b", "c");
        assertThat(queue.take(3, PATIENCE, Duration.ofMillis(1))).hasSize(3);
        var running = new AtomicInteger();
        var most = new AtomicInteger();
        QueueConsumer.Handler handler = _ -> {
            most.accumulateAndGet(running.incrementAndGet(), Math::max);
            Thread.sleep(200);
            running.decrementAndGet();
            return List.of();
        };
        try (var _ = queue.consumer(handler).concurrency(3).start()) {
            await(() -> queue.describe().depth() == 0);
        }
        assertThat(most).hasValue(1);
    }

    @Test
    void waitingConsumersWriteNothingAndOneOfThemGetsTheNextJob() throws Exception {
        JobQueue queue = queueOf("idle", QueueSettings.DEFAULTS);
        int port = ports.members.port(follower(), "rest");
        var poll = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + port + "/v1/jobs/idle?queue=idle&wait_ms=4000"))
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            // More than a follower may pass on to the leader at once.
            var answers = Stream.generate(() -> http.sendAsync(poll, HttpResponse.BodyHandlers.ofString()))
                    .limit(40)
                    .toList();
            long before = walnut.status().commitIndex();
            assertThat(queue.take(1, Duration.ofSeconds(1))).isEmpty();
            assertThat(walnut.status().commitIndex() - before)
                    .as("entries, some of which other tests have caused")
                    .isLessThan(5);
            ports.rest("POST", "records/idle", "job");
            assertThat(answers.stream().map(answer -> answer.join().body()))
                    .filteredOn(body -> !body.equals("{\"jobs\":[]}\n"))
                    .singleElement()
                    .asString()
                    .contains("\"value\":\"job\"");
        }
    }

    @Test
    void jobsThatDoNotFitKeepTheirAttempt() {
        String large = "x".repeat(700_000);
        JobQueue queue = queueOf("large", QueueSettings.DEFAULTS.withMaxAttempts(1), large, large, large);
        for (int i = 0; i < 3; i++) {
            assertThat(queue.take(10, PATIENCE)).extracting(Job::attempt).containsExactly(1);
        }
    }

    @Test
    void aFullTakeIsSettledInOneRequestThroughEachInterface() throws Exception {
        JobQueue queue = queueOf("full", QueueSettings.DEFAULTS.withBackoff(Duration.ZERO));
        walnut.createLog("full-results");
        Record[] records = Collections.nCopies(1000, Record.of(new byte[1])).toArray(Record[]::new);
        String error = "€".repeat(256);
        String result = "line\n\n" + "x".repeat(1_000_000);
        String target = "settlements/full?queue=full";

        walnut.append("full", records);
        ports.rest("POST", target + "&outcome=return&delay_ms=0", String.join("\n", takeAll(queue, 1)) + "\n");
        ports.cli("", "queue return full full " + String.join(" ", takeAll(queue, 1)));
        queue.returnJobs(takeAll(queue, 1), Duration.ZERO);
        ports.rest(
                "POST",
                target + "&outcome=release&error=" + URLEncoder.encode(error, UTF_8),
                String.join(",", takeAll(queue, 1)));
        ports.cli("", "queue release full full --error " + error + " " + String.join(" ", takeAll(queue, 2)));
        queue.release(takeAll(queue, 3), error);
        ports.rest(
                "POST",
                target + "&result_log=full-results",
                String.join("\r\n", takeAll(queue, 4)) + "\r\n\r\n" + result);

        walnut.append("full", records);
        ports.cli(result, "queue ack full full --result-log full-results " + String.join(" ", takeAll(queue, 1)));
        assertThat(values("full-results")).containsExactly(result, result);
        assertThat(queue.describe().depth()).isZero();

        walnut.append("full", records);
        String withoutEmptyLine = String.join("\n", takeAll(queue, 1)) + "\nresult";
        assertThatThrownBy(() -> ports.rest("POST", target + "&result_log=full-results", withoutEmptyLine))
                .hasMessageContaining("receipts and an empty line");
    }

    private static List<String> takeAll(JobQueue queue, int attempt) {
        List<Job> jobs = queue.take(1000, PATIENCE);
        assertThat(jobs).hasSize(1000).allMatch(job -> job.attempt() == attempt);
        return receipts(jobs);
    }

    @Test
    void aDelayHoldsRecordsBack() {
        JobQueue queue = queueOf("later", QueueSettings.DEFAULTS.withDelay(Duration.ofSeconds(2)), "x");
        StoredRecord record = queue.take(1, PATIENCE).getFirst().record();
        assertThat(Instant.now()).isAfterOrEqualTo(record.timestamp().plusMillis(1990));
    }

    @Test
    void aQueueOfATopicCoversNewPartitionsAndIsMovedOnlyWhileNothingIsLocked() throws Exception {
        ports.cli("log create topic --partitions 2");
        JobQueue queue = walnut.queue("topic", "of-topic");
        assertThatThrownBy(() -> queue.take(1, Duration.ZERO))
                .isInstanceOf(WalnutException.QueueNotFound.class)
                .hasMessageContaining("walnut queue create");
        ports.rest("PUT", "queues/topic?queue=of-topic&max_attempts=9", "");
        ports.kafka
                .createPartitions(Map.of("topic", NewPartitions.increaseTo(3)))
                .all()
                .get();
        walnut.append("topic/2", Record.of(new byte[1]));
        assertThat(queue.describe().depth()).isOne();
        assertThat(ports.run("", "queue rm topic/1 of-topic").err()).contains("covers all partitions");
        assertThat(ports.run("", "cursor rm topic/1 of-topic").err()).contains("covers all partitions");

        JsonNode job = AllPorts.JSON.readTree(ports.cli("", "queue take topic of-topic"));
        assertThat(job.get("log").asText()).isEqualTo("topic/2");
        assertThat(ports.run("", "group seek of-topic end").err()).contains("locked jobs");
        assertThat(ports.run("", "queue rm topic of-topic").err()).contains("locked jobs");
        assertThat(ports.run("", "cursor set topic/2 of-topic 1").err()).contains("is a queue");
        ports.cli("", "queue ack topic of-topic " + job.get("receipt").asText());
        assertThat(ports.run(
                                "",
                                "queue ack topic of-topic " + job.get("receipt").asText())
                        .code())
                .isEqualTo(ExitCode.CONFLICT);

        ports.cli("group seek of-topic start");
        assertThat(ports.rest("queues/topic?queue=of-topic").toString()).contains("\"depth\":1", "\"max_attempts\":9");
        ports.rest("DELETE", "queues/topic?queue=of-topic", "");
        assertThat(ports.rest("queues/topic?queue=of-topic").get("code").asText())
                .isEqualTo("queue_not_found");
    }

    @Test
    void workJudgesByTheExitCodeAndKeepsTheRecordOutOfTheCommandLine(@TempDir Path directory) throws Exception {
        queueOf("work", QueueSettings.DEFAULTS.withMaxAttempts(2).withBackoff(Duration.ZERO), "0", "65", "1", "sleep");
        walnut.createLog("work-results");
        Path script = Files.writeString(
                directory.resolve("script"),
                "code=$(cat); [ $code = sleep ] && sleep 60; echo $WALNUT_JOB_OFFSET $WALNUT_JOB_ATTEMPT $*; exit $code");
        assertThat(ports.run("", "queue work work work -- no-such-program").err())
                .contains("not an executable file");
        assertThat(ports.run("", "queue work work work --result-log missing -- cat")
                        .code())
                .isEqualTo(ExitCode.LOG_NOT_FOUND);
        ports.cli(
                "",
                "queue work work work --until-empty --time-limit 2s --concurrency 4 --result-log work-results -- sh "
                        + script + " @" + script);
        assertThat(values("work-results")).containsExactly("0 1 @" + script + "\n");
        assertThat(records("work.dead-letters").stream().map(DeadLetter::of))
                .extracting(DeadLetter::attempts, DeadLetter::error)
                .containsExactlyInAnyOrder(
                        tuple(1, "the command has exited with 65"),
                        tuple(2, "java.io.IOException: the command has exited with 1"),
                        tuple(2, "the job has exceeded its time limit of 2000 ms"));
    }

    @Test
    void aShareGroupIsAQueue() throws Exception {
        walnut.createLog("shared");
        walnut.queue("shared", "share/group").create();
        ports.rest("POST", "records/shared", "job");
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                ports.members.addresses("kafka"),
                "group.id",
                "group",
                "share.acknowledgement.mode",
                "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("shared"));
            consumer.acknowledge(
                    consumer.poll(PATIENCE.multipliedBy(2)).iterator().next(), AcknowledgeType.REJECT);
            assertThat(consumer.commitSync().values()).containsExactly(Optional.empty());
            await(() -> values("shared.dead-letters").equals(List.of("job")));

            ports.cli("", "cluster transfer-leader n" + follower());
            ports.rest("POST", "records/shared", "at the next leader");
            assertThat(consumer.poll(PATIENCE.multipliedBy(2)))
                    .extracting(ConsumerRecord::value)
                    .containsExactly("at the next leader");
        }
        await(() -> walnut.queue("shared", "share/group").describe().retrying() == 1);
    }

    @Test
    void aDueTimeHasAnyFormOfATimeAndItsHeaderAnyCase() {
        JobQueue queue = queueOf("forms", QueueSettings.DEFAULTS);
        List<String> forms =
                List.of("-01-31T09:30+01:00", "-01-31 09:30:00+00:00", "-01-31T09:30:00+0100", "-01-31t09:30:00.5z ");
        for (String name : List.of("walnut-due", "Walnut-Due", " walnut-due\u00a0")) {
            for (String form : forms) {
                for (String year : List.of("2099", "2020")) {
                    walnut.append(
                            "forms",
                            Record.of(year.getBytes(UTF_8))
                                    .withHeaders(Header.of(name, (year + form).getBytes(UTF_8))));
                }
            }
        }
        assertThat(queue.take(100, Duration.ZERO))
                .hasSize(12)
                .allSatisfy(job -> assertThat(job.value()).asString().isEqualTo("2020"));
        assertThat(queue.describe().scheduled()).isEqualTo(12);
    }

    @Test
    void aQueueWhoseJobsAreNotDueIsUpToDate() throws Exception {
        JobQueue queue = queueOf("undue", QueueSettings.DEFAULTS);
        walnut.append("undue", Record.of(new byte[1]).withDueTime(Instant.now().plus(Duration.ofDays(1))));
        assertThat(queue.take(1, Duration.ZERO)).isEmpty();
        assertThat(ports.cli("group describe undue").get("state").asText()).isEqualTo("up-to-date");
        assertThat(ports.console("group?name=undue").get("state").asText()).isEqualTo("up-to-date");
    }

    @Test
    void aRepeatWithTheSameDelayIsARepeat() {
        walnut.createLog("delayed");
        ports.cli("job", "append delayed --due 2h --idempotency-key once");
        ports.cli("job", "append delayed --due 120m --idempotency-key once");
        assertThat(ports.run("job", "append delayed --due 3h --idempotency-key once")
                        .err())
                .contains("other records");
        assertThat(walnut.describe("delayed").endOffset()).isOne();
    }

    /** Stores a job whose due time an ordinary producer cannot store. */
    private static void mirrorMalformedJob(String log) throws Exception {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                ports.members.addresses("kafka"),
                "client.id",
                "connector-producer-MirrorSourceConnector-0");
        try (var mirror = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            var wrong = new ProducerRecord<String, String>(log, "wrong");
            wrong.headers().add("walnut-due", "tomorrow".getBytes(UTF_8));
            mirror.send(wrong).get();
        }
    }

    @Test
    void aJobWithAMalformedDueTimeWaitsIfItCannotBecomeADeadLetter() throws Exception {
        JobQueue queue = queueOf("unclear", QueueSettings.DEFAULTS.withoutDeadLetters());
        mirrorMalformedJob("unclear");
        ports.cli("now", "append unclear");

        assertThat(queue.take(5, Duration.ZERO))
                .singleElement()
                .satisfies(job -> assertThat(job.value()).asString().isEqualTo("now"));
        assertThat(queue.describe().retrying()).isOne();
    }

    @Test
    void aJobWaitsForItsDueTimeAndHoldsUpNoOther() throws Exception {
        JobQueue queue = queueOf("reminders", QueueSettings.DEFAULTS.withMaxAttempts(2));
        Record later = Record.of(new byte[1]).withDueTime(Instant.now().plus(Duration.ofDays(400)));
        walnut.append("reminders", Collections.nCopies(3_000, later).toArray(Record[]::new));
        assertThat(ports.run("wrong", "append reminders --header walnut-due=tomorrow")
                        .err())
                .contains("tomorrow", "2026-01-31T09:30:00Z");
        mirrorMalformedJob("reminders");
        ports.cli("now\nnext", "append reminders");

        assertThat(queue.take(1, Duration.ZERO))
                .singleElement()
                .satisfies(job -> assertThat(job.value()).asString().isEqualTo("now"));
        assertThat(queue.take(5, Duration.ZERO))
                .singleElement()
                .extracting(Job::attempt)
                .isEqualTo(1);
        assertThat(ports.rest("queues/reminders?queue=reminders")
                        .get("scheduled")
                        .asLong())
                .isEqualTo(3_000);
        Await.await("the malformed job is a dead letter", () -> queue.describe().deadLetters() == 1);
        assertThat(DeadLetter.of(records("reminders.dead-letters").getFirst()).error())
                .contains("tomorrow", "2026-01-31T09:30:00Z");

        Instant earliest = Instant.now().plusSeconds(1);
        ports.cli("soon", "append reminders --due 1s");
        assertThat(queue.take(5, PATIENCE))
                .singleElement()
                .extracting(Job::attempt)
                .isEqualTo(1);
        assertThat(Instant.now()).isAfter(earliest);
    }

    @Test
    void aPausedQueueDeliversNothingAlsoInNewPartitions() throws Exception {
        walnut.partitioned("halted").create(1, LogSettings.KEEP_ALL);
        assertThat(ports.run("", "queue pause halted q").code()).isEqualTo(3);
        JobQueue queue = walnut.queue("halted", "q");
        queue.create();
        walnut.append("halted", Record.of(new byte[1]), Record.of(new byte[2]));
        Job held = queue.take(1, PATIENCE).getFirst();

        assertThat(ports.cli("queue pause halted q").get("paused").asBoolean()).isTrue();
        walnut.partitioned("halted").grow(2);
        walnut.append("halted/1", Record.of(new byte[3]));
        assertThat(queue.create(QueueSettings.DEFAULTS.withMaxAttempts(9)).paused())
                .isTrue();
        queue.ack(held);
        assertThat(queue.take(5, Duration.ofMillis(200))).isEmpty();

        var waiting = CompletableFuture.supplyAsync(() -> queue.take(1, PATIENCE), Thread.ofVirtual()::start);
        assertThat(ports.rest("PUT", "queues/halted?queue=q&paused=false", "")
                        .get("max_attempts")
                        .asInt())
                .isEqualTo(9);
        assertThat(waiting.join()).hasSize(1);
        assertThat(queue.take(1, PATIENCE)).hasSize(1);
    }

    @Test
    void retentionStopsAtTheFirstUnfinishedJob() {
        JobQueue queue = queueOf("kept", QueueSettings.DEFAULTS.withKeepUnfinished(true), "a", "b", "c", "d");
        List<Job> jobs = queue.take(3, PATIENCE);
        queue.ack(jobs.get(0));
        queue.ack(jobs.get(2));

        walnut.alter("kept", LogSettings.UNCHANGED.withMaxRecords(1));

        Await.await("retention has run", () -> walnut.describe("kept").startOffset() > 0);
        assertThat(walnut.describe("kept").startOffset()).isOne();
        queue.ack(jobs.get(1));
        Await.await("retention goes on", () -> walnut.describe("kept").startOffset() == 3);
        assertThat(queue.describe().trimmed()).isZero();
    }

    @Test
    void concurrentChangesOfSettingsKeepEachOther() {
        walnut.createLog("contended");
        JobQueue queue = walnut.queue("contended", "q");
        queue.create();
        for (int round = 1; round <= 20; round++) {
            queue.resume();
            var paused = CompletableFuture.runAsync(queue::pause);
            queue.create(QueueSettings.DEFAULTS.withMaxAttempts(round));
            paused.join();
            assertThat(queue.describe().paused()).isTrue();
            assertThat(queue.describe().maxAttempts()).isEqualTo(round);
        }
    }
}
