package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicReader;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.node.Members;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.protocol.v1.FindBoundariesRequest;
import io.walnut.protocol.v1.TopicServiceGrpc;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers get the records of a key in order although its topic changes size. Each value is the number of the round that wrote it. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class GrowthOrderTest {
    private static final int KEYS = 24;
    private static final Duration LONG = Duration.ofSeconds(60);
    private static final byte[] MOVED = "k0".getBytes(UTF_8);
    private static final LogSettings LAGGING =
            LogSettings.KEEP_ALL.withCompactByKey(true).withMinCompactionLag(Duration.ofDays(1));
    private static final Duration LEASE = Duration.ofSeconds(1);

    private AllPorts ports;
    private Walnut walnut;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    private PartitionedLog create(String name, int partitions) {
        PartitionedLog topic = walnut.partitioned(name);
        topic.create(partitions, LogSettings.KEEP_ALL);
        return topic;
    }

    private static void write(PartitionedLog topic, int round) {
        topic.appendAll(
                new AppendCondition(-1, 0),
                IntStream.range(0, KEYS)
                        .mapToObj(key -> record("k" + key, round))
                        .toList());
    }

    /** Writes the rounds 0 to 2, with 3, 4 and 7 partitions. Each round has a new producer, so only the growth can order them. */
    private PartitionedLog grownTwice(String name) {
        PartitionedLog topic = create(name, 3);
        write(walnut.partitioned(name), 0);
        topic.grow(4);
        write(walnut.partitioned(name), 1);
        topic.grow(7);
        write(walnut.partitioned(name), 2);
        return topic;
    }

    private static int round(StoredRecord record) {
        return Integer.parseInt(new String(record.value(), UTF_8));
    }

    private static List<Integer> take(TopicReader reader, int count) {
        return IntStream.range(0, count)
                .mapToObj(_ -> round(Objects.requireNonNull(reader.poll(LONG)).record()))
                .toList();
    }

    private static List<Integer> readAll(TopicReader reader) {
        try (reader) {
            List<Integer> rounds = new ArrayList<>();
            for (TopicRecord next; (next = reader.next()) != null; ) {
                rounds.add(round(next.record()));
            }
            return rounds;
        }
    }

    private static List<Integer> readAll(PartitionedLog topic) {
        return readAll(topic.read(topic.offsets(OffsetSelector.START)));
    }

    private static void assertRounds(List<Integer> rounds, int count) {
        assertThat(rounds).hasSize(count * KEYS).isSorted();
    }

    @Test
    void javaReadsAndTailsInOrder() {
        PartitionedLog topic = grownTwice("java");
        Map<String, Long> start = topic.offsets(OffsetSelector.START);
        assertRounds(readAll(topic), 3);
        assertThat(readAll(topic.read(start, each -> each.max(10))))
                .hasSize(topic.offsets(OffsetSelector.END).values().stream()
                        .mapToInt(end -> (int) Math.min(10, end))
                        .sum())
                .isSorted();

        try (TopicReader tail = topic.tail(start)) {
            assertRounds(take(tail, 3 * KEYS), 3);
            for (int round = 3; round < 6; round++) {
                topic.grow(round + 5);
                write(topic, round);
            }
            assertRounds(take(tail, 3 * KEYS), 3);
        }
    }

    @Test
    void aFilteredReadGoesOnIfItsLastMatchBeforeAGrowthFillsABatch() {
        PartitionedLog topic = create("filtered", 2);
        byte[] key = "x".getBytes(UTF_8);
        List<Record> before = new ArrayList<>(Collections.nCopies(256, Record.of(key, "0".getBytes(UTF_8))));
        walnut.append("filtered/0", before.getFirst());
        before.add(Record.of("other".getBytes(UTF_8), new byte[0]));
        walnut.append("filtered/1", before.toArray(Record[]::new));
        topic.grow(3);
        walnut.append("filtered/2", Record.of(key, "1".getBytes(UTF_8)));
        walnut.append("filtered/0", Record.of(key, "1".getBytes(UTF_8)));

        assertThat(readAll(topic.read(topic.offsets(OffsetSelector.START), each -> each.keyPrefix(key))))
                .hasSize(259)
                .isSorted();
    }

    @Test
    void aReadThatAGrowthOvertakesReturnsToThePartitionsThatItHasRead() {
        PartitionedLog topic = create("overtaken", 3);
        write(topic, 0);
        List<Integer> rounds = readAll(topic.readEach(topic.logs(), log -> {
            if (log.equals("overtaken/1")) {
                write(topic, 0);
                topic.grow(4);
                write(topic, 1);
            }
            return ReadOptions.from(0);
        }));
        assertThat(rounds)
                .isSorted()
                .contains(1)
                .filteredOn(round -> round == 0)
                .hasSize(2 * KEYS);
    }

    @Test
    void recordsThatAReaderSkipsHoldNothingBack() {
        PartitionedLog topic = grownTwice("skipped");
        Map<String, Long> start = topic.offsets(OffsetSelector.START);
        try (TopicReader tail = topic.tail(start, each -> each.key("k1".getBytes(UTF_8)))) {
            assertThat(take(tail, 3)).containsExactly(0, 1, 2);
        }
        assertThat(readAll(topic.read(Map.of("skipped/5", 0L)))).containsOnly(2);

        topic.trim(OffsetSelector.time(Instant.now().plusSeconds(3600)));
        write(topic, 3);
        try (TopicReader tail = topic.tail(start, ReadOptions::skipTrimmed)) {
            assertThat(take(tail, KEYS)).containsOnly(3);
        }
    }

    @Test
    void commandsPrintInOrder() {
        grownTwice("cli");
        for (String command : List.of("read cli", "tail -n 100 cli")) {
            assertRounds(ports.cli("", command).lines().map(Integer::valueOf).toList(), 3);
        }
        assertThat(ports.cli("", "read cli --max " + KEYS).lines())
                .hasSize(KEYS)
                .containsOnly("0");
    }

    @Test
    void pagesOverHttpAndInTheConsoleAreInOrder() throws Exception {
        grownTwice("http");
        List<Integer> rounds = new ArrayList<>();
        JsonNode page = ports.rest("records/http?limit=5");
        while (!page.get("records").isEmpty()) {
            page.get("records").forEach(record -> rounds.add(record.get("value").asInt()));
            page = ports.rest(
                    "records/http?limit=5&position=" + page.get("position").asText());
        }
        assertRounds(rounds, 3);
        assertThat(ports.console("search?log=http&text=k&limit=100").findValuesAsText("value"))
                .hasSize(3 * KEYS)
                .isSorted();
    }

    @Test
    void theOrderSurvivesDeletionsAndUndeletes() {
        PartitionedLog topic = create("back", 4);
        write(topic, 0);
        ports.cli("", "log rm back/3 --force");
        write(walnut.partitioned("back"), 1);
        ports.cli("", "log undelete back/3");
        write(walnut.partitioned("back"), 2);
        ports.cli("", "log rm back");
        ports.cli("", "log undelete back --as renamed");
        assertRounds(readAll(walnut.partitioned("renamed")), 3);
    }

    @Test
    void aProducerThatNoticesAGrowthLateKeepsItsOwnOrder() {
        PartitionedLog producer = create("late", 3);
        write(producer, 0);
        walnut.partitioned("late").grow(4);
        write(producer, 1);
        producer.cursor("any"); // makes it ask for the partitions, as it would after 30 s
        write(producer, 2);
        assertRounds(readAll(producer), 3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"append", "appendAll", "appendAsync", "split", "handler"})
    void aProducerThatHasNotNoticedAGrowthKeepsItsPlaceAmongOthers(String call) {
        PartitionedLog topic = create(call, 3);
        List<Walnut> clients = new ArrayList<>();
        try {
            // Each has the old number of partitions, and writes one key once.
            List<PartitionedLog> outdated = new ArrayList<>();
            for (int key = 0; key < KEYS; key++) {
                clients.add(Walnut.connect(ports.members.endpoints()));
                outdated.add(clients.getLast().partitioned(call));
                assertThat(outdated.getLast().logs()).hasSize(3);
            }
            topic.grow(4);
            write(topic, 0);
            for (int key = 0; key < KEYS; key++) {
                PartitionedLog producer = outdated.get(key);
                Record record = Record.of(("k" + key).getBytes(UTF_8), "1".getBytes(UTF_8));
                var _ = switch (call) {
                    case "append" -> producer.append(record);
                    case "appendAll" -> producer.appendAll(new AppendCondition(-1, 0), List.of(record));
                    case "split" -> clients.get(key).appendAll(producer.split(List.of(record)));
                    case "handler" -> appendInHandler(clients.get(key), producer.split(List.of(record)));
                    default -> producer.appendAsync(record).join();
                };
                assertThat(producer.logs()).hasSize(4);
            }
            write(topic, 2);
        } finally {
            clients.forEach(Walnut::close);
        }
        assertRounds(readAll(topic), 3);
    }

    private static Object appendInHandler(Walnut client, List<LogAppend> results) {
        String input = "input-" + UUID.randomUUID();
        client.createLog(input);
        var _ = client.append(input, record("any", 0));
        try (Worker worker = client.worker("copy", input).start((_, _) -> results)) {
            await("the results", () -> client.cursors(input).stream().anyMatch(cursor -> cursor.offset() == 1));
            return worker;
        }
    }

    @Test
    void aLateSplitOfRecordsWithoutKeysAddsNoBoundary() {
        PartitionedLog topic = create("unordered", 2);
        List<LogAppend> kept = topic.split(List.of(Record.of(new byte[1])));
        topic.grow(3);
        var _ = walnut.appendAll(kept);
        var request = FindBoundariesRequest.newBuilder().setLog("unordered/0").build();
        assertThat(walnut.admin()
                        .call(TopicServiceGrpc.getFindBoundariesMethod(), request)
                        .getPartitionsList())
                .allMatch(partition -> partition.getNumbersCount() == 0);
    }

    @Test
    void aCallbackThatFindsAGrowthDoesNotWaitForItsOwnThread() throws Exception {
        PartitionedLog producer = create("keyless", 2);
        var found = new CompletableFuture<Void>();
        assertThat(producer.logs()).hasSize(2);
        walnut.partitioned("keyless").grow(3);
        var _ = producer.appendAsync(Record.of(new byte[1])).thenRun(() -> {
            List<CompletableFuture<Appended>> sent = new ArrayList<>();
            sent.add(producer.appendAsync(Record.of(new byte[1])));
            producer.cursor("any"); // makes it ask for the partitions, as it would after 30 s
            sent.add(producer.appendAsync(record("k", 0)));
            var _ = CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new))
                    .thenAccept(found::complete);
        });
        found.get(20, TimeUnit.SECONDS);
        assertThat(producer.logs()).hasSize(3);
    }

    @Test
    void aClientKeepsItsOrderHoweverItNamesTheTopic() {
        List<PartitionedLog> ways = List.of(create("ways", 2), walnut.partitioned("ways"));
        List<CompletableFuture<Appended>> sent = new ArrayList<>();
        for (int value = 0; value < 1200; value++) {
            if (value % 200 == 100) {
                walnut.partitioned("ways").grow(3 + value / 200);
            }
            if (value % 97 == 0) {
                var _ = walnut.append("ways", record("k0", value));
            } else {
                sent.add(ways.get(value % 7 == 0 ? 1 : 0).appendAsync(record("k0", value)));
            }
        }
        sent.forEach(CompletableFuture::join);
        assertThat(readAll(walnut.partitioned("ways"))).hasSize(1200).isSorted();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aHandlerThatSplitsOnBothSidesOfAGrowthIsCalledAgainWithoutAFailure(boolean asJob) throws Exception {
        String name = "twice-" + asJob;
        PartitionedLog topic = create(name, 2);
        walnut.createLog(name + "-in");
        var _ = walnut.append(name + "-in", record("any", 0));
        Supplier<List<LogAppend>> handler = () -> {
            List<LogAppend> results = new ArrayList<>(topic.split(List.of(record("k0", 1))));
            topic.grow(3);
            results.addAll(topic.split(List.of(record("k0", 2))));
            return results;
        };
        JobQueue queue = walnut.queue(name + "-in", "jobs");
        var _ = queue.create(QueueSettings.DEFAULTS.withMaxAttempts(1), OffsetSelector.START);

        try (AutoCloseable _ = asJob
                ? queue.consumer(_ -> handler.get()).start()
                : walnut.worker("copy", name + "-in").start((_, _) -> handler.get())) {
            await("the results", () -> readAll(topic).size() == 2);
        }
        assertThat(readAll(
                        topic.read(Map.of(topic.partition("k0".getBytes(UTF_8)).name(), 0L))))
                .containsExactly(1, 2);
    }

    @Test
    void allUsersOfATopicFollowAGrowthThatTheirClientHasSeen() {
        PartitionedLog outdated = create("shared", 2);
        assertThat(outdated.partition(MOVED).name()).isNotEqualTo("shared/2");
        PartitionedLog current = walnut.partitioned("shared");
        current.grow(3);
        var _ = current.append(record("k0", 0));

        assertThat(outdated.split(List.of(record("k0", 1)))).map(LogAppend::log).containsExactly("shared/2");
        assertThat(outdated.partition(MOVED).name()).isEqualTo("shared/2");
    }

    @Test
    void aStreamOfAppendsNoticesAGrowthAtOnce() {
        PartitionedLog producer = create("stream", 1);
        List<CompletableFuture<?>> sent = new ArrayList<>();
        for (int value = 0; value < 2000; value++) {
            if (value % 500 == 499) {
                walnut.partitioned("stream").grow(2 + value / 500);
            }
            sent.add(producer.appendAsync(Record.of("k".getBytes(UTF_8), ("" + value).getBytes(UTF_8))));
        }
        sent.forEach(CompletableFuture::join);
        assertThat(producer.logs()).hasSize(5);
        assertThat(readAll(producer)).hasSize(2000).isSorted();
    }

    @Test
    void callbacksThatAppendTheNextRecordGoOnThroughAGrowth() throws Exception {
        PartitionedLog producer = create("chains", 2);
        List<CompletableFuture<?>> chains = new ArrayList<>();
        var grown = new CompletableFuture<Void>();
        for (int key = 0; key < 8; key++) {
            byte[] bytes = {(byte) key};
            chains.add(chain(producer, bytes, 0, grown));
        }
        walnut.partitioned("chains").grow(5);
        grown.complete(null);
        CompletableFuture.allOf(chains.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);

        assertThat(records(producer.read(producer.offsets(OffsetSelector.START)), Integer.MAX_VALUE).stream()
                        .collect(Collectors.groupingBy(record -> record.key().orElseThrow()[0]))
                        .values())
                .hasSize(8)
                .allSatisfy(records ->
                        assertThat(records.stream().map(GrowthOrderTest::round)).isSorted());
    }

    /** Appends until the topic has grown, and then up to the next hundred. */
    private static CompletableFuture<Void> chain(
            PartitionedLog producer, byte[] key, int value, CompletableFuture<Void> grown) {
        return grown.isDone() && value % 100 == 99
                ? grown
                : producer.appendAsync(Record.of(key, ("" + value).getBytes(UTF_8)))
                        .thenCompose(_ -> chain(producer, key, value + 1, grown));
    }

    @Test
    void aProducerKeepsItsPlaceInANewTopicOfTheSameNameAndAnotherSize() {
        try (Walnut other = Walnut.connect(ports.members.endpoints())) {
            var _ = create("again", 2);
            PartitionedLog outdated = other.partitioned("again");
            write(outdated, 0);
            walnut.partitioned("again").delete();
            PartitionedLog topic = create("again", 3);
            write(topic, 0);
            write(outdated, 1);
            write(topic, 2);
            assertRounds(readAll(topic), 3);
        }
    }

    @Test
    void anExpiredValueDoesNotWaitForTheCopyOfALaterDelete() {
        PartitionedLog topic = walnut.partitioned("expired");
        topic.create(
                1,
                LogSettings.KEEP_ALL
                        .withCompactByKey(true)
                        .withKeepDeletes(Duration.ofMillis(1))
                        .withMinCompactionLag(Duration.ofDays(1)));
        byte[] key = IntStream.range(0, 100)
                .mapToObj(number -> new byte[] {(byte) number})
                .filter(each -> PartitionedLog.partitionOf(each, 2) == 1 && PartitionedLog.partitionOf(each, 3) == 2)
                .findFirst()
                .orElseThrow();
        var _ = topic.append(Record.of(key, key).withTimeToLive(Duration.ofMillis(1)));
        topic.grow(2);
        var _ = topic.append(Record.of(key, key));
        topic.grow(3);
        var _ = topic.append(Record.delete(key));
        var _ = walnut.alter(
                "expired", LogSettings.KEEP_ALL.withCompactByKey(true).withKeepDeletes(Duration.ofMillis(1)));

        await("all records are gone", () -> {
            topic.logs().forEach(walnut::compact);
            return records(topic.read(topic.offsets(OffsetSelector.START)), 1).isEmpty();
        });
    }

    @Test
    void anAppendOverHttpThatAGrowthOvertakesStaysAheadOfTheNextOne() throws Exception {
        PartitionedLog topic = create("busy", 1);
        var growing = CompletableFuture.runAsync(() -> IntStream.range(2, 40).forEach(topic::grow));
        int count = 0;
        do {
            ports.rest("POST", "records/busy?key=k", "" + count++);
        } while (!growing.isDone());
        growing.get();
        assertThat(readAll(topic)).hasSize(count).isSorted();
    }

    @Test
    void anOpenTransactionHoldsBackWhatFollowsTheGrowth() throws Exception {
        PartitionedLog topic = create("open", 2);
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", "open");
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            kafka.initTransactions();
            kafka.beginTransaction();
            kafka.send(new ProducerRecord<>("open", 0, "k", "0")).get();
            topic.grow(3);
            walnut.append("open/2", Record.of("k".getBytes(UTF_8), "1".getBytes(UTF_8)));
            assertThat(readAll(topic)).isEmpty();
            JsonNode page = ports.rest("records/open");
            assertThat(page.get("records")).isEmpty();
            assertThat(page.get("at_end").asBoolean()).isTrue();

            List<Integer> rounds = new CopyOnWriteArrayList<>();
            try (Worker _ = walnut.worker("after-abort", "open").start(addTo(rounds))) {
                kafka.abortTransaction();
                await("the record after the growth", () -> rounds.equals(List.of(1)));
            }
            assertThat(readAll(topic)).containsExactly(1);
        }
    }

    private static Worker.Handler addTo(List<Integer> rounds) {
        return (_, records) -> {
            records.forEach(record -> rounds.add(round(record)));
            return List.of();
        };
    }

    @Test
    void workersWaitForEachOtherAndSayWhichPartitionHoldsThemUp() throws Exception {
        PartitionedLog topic = create("work", 3);
        // A record is handled again if a lease expires, so only the first time counts.
        Set<String> seen = new HashSet<>();
        List<Integer> rounds = new CopyOnWriteArrayList<>();
        var released = new CountDownLatch(1);
        var report = new CompletableFuture<Exception>();
        Worker.Builder builder = walnut.worker("slow", "work").lease(LEASE).onFailure((_, failure) -> {
            if (String.valueOf(failure.getMessage()).contains("in 'work/0', but stays at 0")) {
                report.complete(failure);
            }
        });
        Worker.Handler handler = (log, records) -> {
            if (log.equals("work/0")) {
                released.await();
            }
            synchronized (seen) {
                records.stream()
                        .filter(record -> seen.add(log + "@" + record.offset()))
                        .forEach(record -> rounds.add(round(record)));
            }
            return List.of();
        };
        try (Worker first = builder.start(handler);
                Worker second = builder.start(handler)) {
            await(
                    "both have partitions",
                    () -> !first.logs().isEmpty() && !second.logs().isEmpty());
            write(topic, 0);
            topic.grow(4);
            write(topic, 1);
            topic.grow(7);
            write(topic, 2);
            assertThat(report.get(60, TimeUnit.SECONDS)).isInstanceOf(WalnutException.Unavailable.class);
            assertThat(rounds).containsOnly(0);

            released.countDown();
            await("all records", () -> rounds.size() == 3 * KEYS);
            assertRounds(rounds, 3);
        } finally {
            released.countDown();
        }
    }

    @Test
    void aWorkerDoesNotWaitForPartitionsThatItsGroupDoesNotRead() throws Exception {
        grownTwice("some");
        List<String> logs = List.of("some/1", "some/5");
        long count =
                logs.stream().mapToLong(log -> walnut.describe(log).endOffset()).sum();
        List<Integer> rounds = new CopyOnWriteArrayList<>();
        try (Worker _ = walnut.worker("picky", logs).start(addTo(rounds))) {
            await("the records of both", () -> rounds.size() == count);
        }
        assertThat(rounds).isSorted();
    }

    @Test
    void theCopyOfADeleteDoesNotFollowANewerValue() throws Exception {
        PartitionedLog topic = walnut.partitioned("deleted");
        topic.create(3, LogSettings.KEEP_ALL.withCompactByKey(true));
        write(topic, 0);
        topic.grow(4);
        for (int key = 0; key < KEYS; key++) { // the client copies some deletes, and the leader the others
            if (key % 3 == 1) {
                var _ = walnut.appendAll(topic.split(List.of(Record.delete(("k" + key).getBytes(UTF_8)))));
            } else if (key % 3 == 0) {
                var _ = topic.append(Record.delete(("k" + key).getBytes(UTF_8)));
            } else {
                String line = "{\"key\":\"k" + key + "\",\"delete\":true}";
                var _ = ports.rest("POST", "records/deleted?format=records", line);
            }
        }
        write(topic, 1);
        Map<String, Long> start = topic.offsets(OffsetSelector.START);
        Map<String, Long> end = topic.offsets(OffsetSelector.END);
        long stored = end.values().stream().mapToLong(Long::longValue).sum();
        assertThat(stored).isGreaterThan(3 * KEYS);

        assertEachKeyWasDeletedOnce(records(topic.read(start), Integer.MAX_VALUE));
        assertEachKeyWasDeletedOnce(records(topic.tail(start, options -> options), 3 * KEYS));
        assertThat(ports.rest("records/deleted?limit=1000").get("records")).hasSize(3 * KEYS);
        List<StoredRecord> handled = new CopyOnWriteArrayList<>();
        try (Worker _ = walnut.worker("cache", "deleted").start((_, records) -> {
            handled.addAll(records);
            return List.of();
        })) {
            await(
                    "the cursors at the end",
                    () -> end.keySet().stream()
                            .allMatch(log -> walnut.cursors(log).stream().anyMatch(at -> at.offset() == end.get(log))));
        }
        assertEachKeyWasDeletedOnce(handled);
        assertThat(records(topic.read(Map.of("deleted/0", 0L)), Integer.MAX_VALUE))
                .hasSize(end.get("deleted/0").intValue());
        PartitionedLog one = walnut.partitioned("deleted/1");
        int count = end.get("deleted/1").intValue();
        assertThat(records(one.read(one.offsets(OffsetSelector.START)), Integer.MAX_VALUE))
                .hasSize(count);
        assertThat(records(one.tail(Map.of(), options -> options), count)).hasSize(count);
    }

    @Test
    void aReadThatAcceptsStaleRecordsNeedsNoLeader(@TempDir Path directory) throws Exception {
        try (Members members = new Members(2)) {
            for (int n = 1; n <= 2; n++) {
                members.start(n, members.config(n, directory.resolve("n" + n), Map.of()));
            }
            members.awaitReady();
            byte[] key = "k0".getBytes(UTF_8);
            Map<String, Long> start = Map.of("t/0", 0L, "t/1", 0L, "t/2", 0L);
            try (Walnut client = Walnut.connect(members.endpoint(1))) {
                PartitionedLog topic = client.partitioned("t");
                topic.create(2, LogSettings.KEEP_ALL.withCompactByKey(true).withMinCompactionLag(Duration.ofDays(1)));
                var _ = topic.append(Record.of(key, key));
                topic.grow(3);
                long token = topic.append(Record.delete(key)).token();
                ReadOptions applied =
                        ReadOptions.from(0).at(members.endpoint(1)).after(token);
                assertThat(topic.get(key, applied)).isEmpty();
                assertThat(topic.get(key, applied.notOlderThan(Duration.ofHours(1))))
                        .isEmpty(); // notes when the node was current
            }
            members.stop(2);

            try (Walnut client = Walnut.connect(members.endpoint(1))) {
                List<UnaryOperator<ReadOptions>> kinds = List.of(
                        options -> options.at(members.endpoint(1)),
                        options -> options.notOlderThan(Duration.ofHours(1)));
                for (UnaryOperator<ReadOptions> kind : kinds) {
                    assertThat(records(client.partitioned("t").read(start, kind), 3))
                            .map(StoredRecord::isDelete)
                            .containsExactly(false, true);
                }
            }
        }
    }

    @Test
    void aDeleteOutlastsItsCopy() {
        PartitionedLog topic = walnut.partitioned("outlast");
        var settings = LogSettings.KEEP_ALL.withCompactByKey(true).withKeepDeletes(Duration.ofMillis(1));
        topic.create(2, settings);
        byte[] key = "k0".getBytes(UTF_8);
        String former = topic.partition(key).name();
        var _ = topic.append(Record.of(key, key));
        var _ = walnut.alter(former, settings.withMinCompactionLag(Duration.ofDays(1)));
        topic.grow(3);
        String home = topic.partition(key).name();
        var _ = topic.append(Record.delete(key));
        var _ = walnut.append(home, Record.delete(new byte[1]));

        await("a later delete is gone", () -> {
            walnut.compact(home);
            return records(topic.read(Map.of(home, 1L)), 1).isEmpty();
        });

        assertThat(records(topic.read(topic.offsets(OffsetSelector.START)), 3))
                .map(StoredRecord::isDelete)
                .containsExactly(false, true);
    }

    /** Writes the rounds 0 and 2 of the key k0 and the rounds 1 and 3 of another, and then moves k0 to the new partition 2. */
    private PartitionedLog withMovedKey(String name) {
        PartitionedLog topic = walnut.partitioned(name);
        topic.create(2, LAGGING);
        var _ = walnut.append(
                topic.partition(MOVED).name(),
                record("k0", 0),
                record("other", 1),
                record("k0", 2),
                record("other", 3));
        topic.grow(3);
        assertThat(topic.partition(MOVED).name()).isEqualTo(name + "/2");
        return topic;
    }

    @ParameterizedTest
    @CsvSource({
        "trim, true",
        "limit, true",
        "deletion, true",
        "unindexed, true",
        "indexed, true",
        "trim, false",
        "limit, false",
        "deletion, false",
        "indexed, false"
    })
    void consumersSkipTheValuesOfAKeyWhoseNewestRecordIsRemoved(String removal, boolean deletes) throws Exception {
        String name = removal + "-" + deletes;
        PartitionedLog topic = withMovedKey(name);
        String home = name + "/2";
        var _ = topic.append(deletes ? Record.delete(MOVED) : record("k0", 9));
        var _ = walnut.append(home, record("last", 4));

        switch (removal) {
            case "trim" -> walnut.trim(home, 1);
            case "limit" -> {
                var _ = walnut.alter(home, LAGGING.withMaxRecords(1));
                await("the record is gone", () -> walnut.describe(home).startOffset() == 1);
            }
            case "deletion" -> ports.cli("", "log rm " + home + " --force");
            default -> {
                var _ = walnut.alter(name, LogSettings.KEEP_ALL.withIndexKeys(removal.equals("indexed")));
                var _ = walnut.trim(home, 1);
                var _ = walnut.alter(name, LAGGING);
            }
        }

        List<Integer> expected = removal.equals("deletion") ? List.of(1, 3) : List.of(1, 3, 4);
        assertThat(walnut.get(name, MOVED)).isEmpty();
        assertThat(readAll(walnut.partitioned(name))).isEqualTo(expected);
        assertThat(ports.rest("records/" + name).get("records"))
                .map(record -> record.get("value").asInt())
                .isEqualTo(expected);
        List<Integer> handled = new CopyOnWriteArrayList<>();
        try (Worker _ = walnut.worker("table", name).start(addTo(handled))) {
            await("the worker has caught up", () -> handled.containsAll(expected));
        }
        assertThat(handled).isEqualTo(expected);
        String former = name + "/" + KeyPartitions.home(ByteBuffer.wrap(MOVED), 2);
        assertThat(records(topic.read(Map.of(former, 0L)), Integer.MAX_VALUE))
                .as("a reader of the partition gets all its records")
                .hasSize(deletes ? 5 : 4);
    }

    @Test
    void theLastRecordsOfATopicWithAnEmptyPartitionLackTheSupersededValues() {
        var _ = withMovedKey("emptied").append(record("k0", 9));
        var _ = walnut.trim("emptied/2", 1);

        assertThat(ports.cli("", "tail -n 100 emptied").lines()).containsExactly("1", "3");
    }

    @Test
    void aPartitionStaysWhileAnOpenTransactionHidesItsNewestRecords() throws Exception {
        PartitionedLog topic = withMovedKey("undecided");
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", "undecided");
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                Walnut impatient = Walnut.builder()
                        .endpoints(ports.members.endpoints())
                        .deadline(Duration.ofSeconds(3))
                        .build()) {
            kafka.initTransactions();
            kafka.beginTransaction();
            kafka.send(new ProducerRecord<>("undecided", 2, "last", "4")).get();
            var _ = topic.append(record("k0", 9));

            assertThatThrownBy(() -> impatient.forceDelete("undecided/2")).isInstanceOf(WalnutException.class);
            assertThat(walnut.partitioned("undecided").logs()).hasSize(3);
            kafka.abortTransaction();
        }
        walnut.forceDelete("undecided/2");
        assertThat(walnut.get("undecided", MOVED)).isEmpty();
        assertThat(readAll(walnut.partitioned("undecided"))).containsExactly(1, 3);
    }

    /** The sizes are those of the topic before and after the transaction's write. The delete is 0. */
    @ParameterizedTest
    @CsvSource({
        "2, 2, true, 1 0", "2, 2, false, 0",
        "2, 3, true, 0 1 0", "2, 3, false, 0",
        "3, 3, true, 0 1 0", "3, 3, false, 0"
    })
    void aDeleteIsRepeatedOnlyForALateValueThatIsCommitted(int created, int written, boolean commits, String unordered)
            throws Exception {
        String name = "unstable-" + created + written + commits;
        PartitionedLog topic = walnut.partitioned(name);
        topic.create(created, LAGGING);
        int former = KeyPartitions.home(ByteBuffer.wrap(MOVED), 2);
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", name);
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            kafka.initTransactions();
            kafka.beginTransaction();
            topic.grow(written);
            kafka.send(new ProducerRecord<>(name, former, "k0", "1")).get();
            topic.grow(3);
            var deleted = CompletableFuture.runAsync(() -> topic.append(Record.delete(MOVED)));
            if (written == 2) {
                deleted.get(20, TimeUnit.SECONDS);
            } else {
                assertThatThrownBy(() -> deleted.get(1, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
            }
            if (commits) {
                kafka.commitTransaction();
            } else {
                kafka.abortTransaction();
            }
            deleted.get(20, TimeUnit.SECONDS);
        }
        Supplier<List<String>> read = () -> records(topic.read(topic.offsets(OffsetSelector.START)), 10).stream()
                .map(record -> record.isDelete() ? "0" : "1")
                .toList();
        await("the end of the transaction", () -> read.get().contains("0"));

        assertThat(read.get()).containsExactlyInAnyOrder(unordered.split(" ")).endsWith("0");
        if (commits) {
            assertThat(records(topic.read(Map.of(name + "/" + former, 0L)), 10))
                    .map(StoredRecord::isDelete)
                    .containsExactly(false, true);
        }
    }

    @Test
    void aLargeTopicIsReadAfterAnUndeleteWithAllButTheValuesOfDeletedKeys() {
        PartitionedLog topic = withMovedKey("large");
        String former = "large/" + KeyPartitions.home(ByteBuffer.wrap(MOVED), 2);
        for (int batch = 0; batch < 8; batch++) {
            int first = batch % 4 * 10_000;
            var _ = walnut.append(
                    former,
                    IntStream.range(first, first + 10_000)
                            .mapToObj(key -> record("many" + key, 5))
                            .toArray(Record[]::new));
        }
        var _ = topic.append(Record.delete(MOVED));
        topic.delete();
        ports.cli("", "log undelete large");

        List<StoredRecord> all = records(
                walnut.partitioned("large").read(Map.of("large/0", 0L, "large/1", 0L, "large/2", 0L)),
                Integer.MAX_VALUE);
        assertThat(all).hasSize(80_003);
        assertThat(all.stream()
                        .filter(record -> Arrays.equals(record.key().orElseThrow(), MOVED))
                        .map(StoredRecord::isDelete))
                .containsExactly(true);
    }

    @Test
    void aPartitionStaysWhileAGroupHasYetToReadADeleteInIt() {
        PartitionedLog topic = withMovedKey("unread");
        var _ = topic.append(Record.delete(MOVED));
        var _ = walnut.append("unread/2", record("last", 4));
        walnut.commitCursor("unread/0", "table", 0); // as a worker that has not seen the growth

        assertThatThrownBy(() -> walnut.forceDelete("unread/2"))
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContainingAll(
                        "group 'table' is at offset 0",
                        "could miss deletes",
                        "walnut group seek table end --log unread/2");

        var _ = walnut.trim("unread/2", 1);
        assertThatThrownBy(() -> walnut.forceDelete("unread/2")).isInstanceOf(WalnutException.Refused.class);

        ports.cli("", "group seek table end --log unread/2");
        walnut.forceDelete("unread/2");
        assertThat(walnut.partitioned("unread").logs()).hasSize(2);
    }

    private static Record record(String key, int round) {
        return Record.of(key.getBytes(UTF_8), ("" + round).getBytes(UTF_8));
    }

    @Test
    void theCopyOfADeleteIsDeliveredIfNothingOrdersTheValueBeforeTheOriginal() {
        PartitionedLog topic = walnut.partitioned("stray");
        topic.create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        topic.grow(3);
        byte[] key = {1};
        String other = "stray/" + (PartitionedLog.partitionOf(key, 3) + 1) % 3;
        var _ = walnut.append(other, Record.of(key, key));
        var _ = topic.append(Record.delete(key));
        assertThat(records(topic.read(topic.offsets(OffsetSelector.START)), Integer.MAX_VALUE))
                .filteredOn(StoredRecord::isDelete)
                .hasSize(2);
    }

    private static List<StoredRecord> records(TopicReader reader, int limit) {
        try (reader) {
            List<StoredRecord> records = new ArrayList<>();
            for (TopicRecord next; records.size() < limit && (next = reader.poll(LONG)) != null; ) {
                records.add(next.record());
            }
            return records;
        }
    }

    private static void assertEachKeyWasDeletedOnce(List<StoredRecord> records) {
        Map<String, String> byKey = new HashMap<>();
        for (StoredRecord record : records) {
            byKey.merge(
                    new String(record.key().orElseThrow(), UTF_8),
                    record.isDelete() ? "x" : "" + round(record),
                    String::concat);
        }
        assertThat(byKey.values()).hasSize(KEYS).containsOnly("0x1");
    }

    @Test
    void growingWarnsOfKafkaGroupsThatLag() throws Exception {
        write(create("kafka", 1), 0);
        for (var group : Map.of("behind", 4, "done", KEYS).entrySet()) {
            ports.kafka
                    .alterConsumerGroupOffsets(
                            group.getKey(),
                            Map.of(new TopicPartition("kafka", 0), new OffsetAndMetadata(group.getValue())))
                    .all()
                    .get();
        }
        AllPorts.Run run = ports.run("", "log grow kafka 2");
        assertThat(run.code()).isZero();
        assertThat(run.err().lines()).singleElement().asString().contains("'kafka/behind' has a lag of 20 in 'kafka'");
        create("other", 1);
        assertThat(ports.run("", "log grow other 2").err()).isEmpty();
    }
}
