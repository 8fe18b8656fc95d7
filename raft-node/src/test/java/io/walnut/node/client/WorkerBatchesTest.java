package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import io.walnut.client.AppendCondition;
import io.walnut.client.CursorLease;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Callbacks, smaller batches, results with keys, and dead letters. */
@Tag("full")
class WorkerBatchesTest extends WithNode {
    private static final byte[] KEY = {1};

    private List<String> events = new CopyOnWriteArrayList<>();
    private List<Exception> failures = new CopyOnWriteArrayList<>();
    private int tests;
    private String in = "";
    private String out = "";
    private String dead = "";

    private class EventListener implements Worker.Listener {
        private final List<String> events = WorkerBatchesTest.this.events;

        @Override
        public void assigned(String log, long offset) {
            events.add("assigned " + offset);
        }

        @Override
        public void committed(String log, List<StoredRecord> records, List<LogAppend> results) {
            events.add(
                    "committed " + records.stream().map(WorkerBatchesTest::text).toList() + " at "
                            + walnut.cursor(log, in).orElseThrow());
        }

        @Override
        public void deadLettered(DeadLetter letter) {
            events.add("dead " + letter.offset());
        }

        @Override
        public void lost(String log) {
            events.add("lost");
        }
    }

    @BeforeEach
    void createLogs() {
        tests++;
        in = "in" + tests;
        out = "out" + tests;
        dead = "dead" + tests;
        walnut.createLog(in);
        walnut.createLog(out, LogSettings.KEEP_ALL.withCompactByKey(true));
        // New lists, because a worker with a short lease can outlive its test.
        events = new CopyOnWriteArrayList<>();
        failures = new CopyOnWriteArrayList<>();
    }

    @Test
    void theListenerHearsOfEachCommitBetweenAssignedAndLost() throws Exception {
        input("old", "a", "b", "c");
        walnut.commitCursor(in, in, 1);
        drain(worker().maxRecords(2), each(this::copy));
        assertThat(events).containsExactly("assigned 1", "committed [a, b] at 3", "committed [c] at 4", "lost");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aHandlerForSingleRecordsGetsNoFinishedOneAgain(boolean givesUp) {
        input("a", "b", "bad", "copied", "c");
        List<String> calls = new CopyOnWriteArrayList<>();
        Worker.Builder builder = givesUp ? withDeadLetters(2) : worker();
        try (Worker _ = builder.lease(Duration.ofSeconds(3)).startForEach((_, record) -> {
            calls.add(text(record));
            if (text(record).equals("bad") && Collections.frequency(calls, "bad") <= 2) {
                throw new IllegalStateException("not yet");
            }
            return text(record).equals("copied") ? List.of(copy(record)) : List.of();
        })) {
            await("the last record", () -> walnut.cursor(in, in).orElse(0) == 5);
        }
        assertThat(calls).filteredOn(call -> !call.equals("bad")).containsExactly("a", "b", "copied", "c");
        assertThat(values(out)).containsExactly("copied");
    }

    @Test
    void aLostAnswerBesideACallDoesNotRepeatItsRecord() {
        input("quick", "slow");
        var detour = new Detour();
        var commits = new AtomicInteger();
        var losesFirstCommit = new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                return method.getFullMethodName().endsWith("/AppendAll") && commits.incrementAndGet() == 1
                        ? detour.interceptCall(method, options, next)
                        : next.newCall(method, options);
            }
        };
        detour.loseAnswers();
        List<String> calls = new CopyOnWriteArrayList<>();
        try (Walnut lossy = Walnut.builder()
                        .endpoints(endpoint)
                        .interceptor(losesFirstCommit)
                        .build();
                Worker _ = lossy.worker(in, in).lease(Duration.ofSeconds(3)).startForEach((_, record) -> {
                    calls.add(text(record));
                    if (text(record).equals("slow")) {
                        await("the repeat of the commit", () -> commits.get() >= 2);
                    }
                    return List.of();
                })) {
            await("the last record", () -> walnut.cursor(in, in).orElse(0) == 2);
        }
        assertThat(calls).containsExactly("quick", "slow");
    }

    @Test
    void aHandlerForSingleRecordsSeesTheStateAfterEachEarlierRecord() {
        input("a", "b", "c");
        List<String> state = new CopyOnWriteArrayList<>();
        List<String> seen = new CopyOnWriteArrayList<>();
        var listener = new Worker.Listener() {
            @Override
            public void committed(String log, List<StoredRecord> records, List<LogAppend> results) {
                records.forEach(record -> state.add(text(record)));
            }
        };
        try (Worker _ = walnut.worker(in, in).listener(listener).startForEach((_, _) -> {
            seen.add(String.join("", state));
            return List.of();
        })) {
            await("the last record", () -> state.size() == 3);
        }
        assertThat(seen).containsExactly("", "a", "ab");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anInterruptedCallRepeatsOnlyItsOwnRecord(boolean throwing) {
        input("a", "b", "c");
        List<String> calls = new CopyOnWriteArrayList<>();
        try (Worker _ = withDeadLetters(1).lease(Duration.ofSeconds(3)).startForEach((_, record) -> {
            calls.add(text(record));
            if (calls.size() == 2) {
                Thread.currentThread().interrupt();
                if (throwing) {
                    throw new IllegalStateException("interrupted");
                }
            }
            return List.of();
        })) {
            await("the last record", () -> walnut.cursor(in, in).orElse(0) == 3);
        }
        assertThat(calls).containsExactly("a", "b", "b", "c");
    }

    @Test
    void aStopEndsTheCallsForSingleRecordsAndKeepsTheirProgress() throws Exception {
        input("a", "b", "c", "d");
        var calls = new AtomicInteger();
        var closing = new CountDownLatch(1);
        Worker worker = worker().startForEach((_, _) -> {
            if (calls.incrementAndGet() == 2) {
                closing.await();
            }
            return List.of();
        });
        await("the second call", () -> calls.get() == 2);
        Thread closer = Thread.startVirtualThread(worker::close);
        await("the stop", () -> worker.logs().isEmpty());
        closing.countDown();
        closer.join();

        assertThat(calls).hasValue(2);
        assertThat(walnut.cursor(in, in)).hasValue(2);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCallThatHangsDoesNotHoldBackTheFinishedRecords(boolean stops) throws Exception {
        input("a", "b", "hangs");
        var hanging = new CountDownLatch(1);
        var released = new CountDownLatch(1);
        try (Worker worker = walnut.worker(in, in)
                .lease(stops ? Duration.ofHours(1) : Duration.ofSeconds(3))
                .startForEach((_, record) -> {
                    if (text(record).equals("hangs")) {
                        hanging.countDown();
                        released.await();
                    }
                    return List.of();
                })) {
            hanging.await();
            if (stops) {
                Thread.startVirtualThread(worker::close);
            }
            try {
                await("the finished records", () -> walnut.cursor(in, in).orElse(0) == 2);
            } finally {
                released.countDown();
            }
        }
        assertThat(walnut.cursor(in, in)).hasValue(3);
    }

    @Test
    void aRebalanceDoesNotTakeALogFromARunningHandler() throws Exception {
        walnut.createLog(dead);
        List<String> logs = List.of(in, dead);
        logs.forEach(log -> walnut.append(log, Record.of(KEY)));
        List<String> calls = new CopyOnWriteArrayList<>();
        var released = new CountDownLatch(1);
        Worker.RecordHandler slow = (log, _) -> {
            calls.add(log);
            released.await();
            return List.of();
        };
        Duration lease = Duration.ofSeconds(3);
        try (Worker first = walnut.worker(in, logs).lease(lease).startForEach(slow)) {
            await("both calls", () -> calls.size() == 2);
            try (Worker _ = walnut.worker(in, logs).lease(lease).startForEach(slow)) {
                await("the rebalance", () -> first.logs().size() == 1);
                String given = first.logs().contains(in) ? dead : in;
                Instant later = Instant.now().plus(lease.multipliedBy(2));
                await(
                        "extensions",
                        () -> Objects.requireNonNull(
                                        walnut.cursors(given).getFirst().leaseExpires())
                                .isAfter(later));
                released.countDown();
                await(
                        "both records",
                        () -> walnut.groups().describe(in).summary().lag() == 0);
            }
        }
        assertThat(calls).containsExactlyInAnyOrder(in, dead);
    }

    @Test
    void aPartitionThatIsAddedWhileItsWorkersAreStoppedShowsItsLag() {
        PartitionedLog topic = walnut.partitioned("grows");
        topic.create(1, LogSettings.KEEP_ALL);
        try (Worker whole = walnut.worker("whole", "grows").start((_, _) -> List.of());
                Worker part = walnut.worker("part", List.of("grows/0")).start((_, _) -> List.of())) {
            await("both leases", () -> whole.logs().size() + part.logs().size() == 2);
        }
        topic.grow(2);
        walnut.append("grows/1", Record.of(KEY));
        assertThat(walnut.groups().describe("whole").summary().lag()).isOne();
        assertThat(walnut.groups().describe("part").summary().lag()).isZero();
    }

    @Test
    void aStopInterruptsAHandlerThatOutlastsTheLease() throws Exception {
        input("a");
        var began = new CountDownLatch(1);
        try (Worker _ = worker().lease(Duration.ofSeconds(2)).startForEach((_, _) -> {
            began.countDown();
            new CountDownLatch(1).await();
            return List.of();
        })) {
            began.await();
        }
        await("the interrupt", () -> failures.stream().anyMatch(InterruptedException.class::isInstance));
    }

    @Test
    void workersOfOneGroupReadEachOfTheirDifferentLogs() {
        walnut.createLog(dead);
        Worker.Handler nothing = (_, _) -> List.of();
        try (Worker first = walnut.worker(in, in).start(nothing)) {
            await("the first", () -> first.logs().equals(Set.of(in)));
            try (Worker second = walnut.worker(in, List.of(out, dead)).start(nothing)) {
                await("the second", () -> second.logs().equals(Set.of(out, dead)));
                assertThat(first.logs()).containsExactly(in);
            }
        }
    }

    /** Such a worker would divide its own logs by all members of the roster. */
    @Test
    void aWorkerLeavesTheRosterToOneOfAnOlderRelease() {
        String roster = "workers/" + in;
        try (Worker worker = worker().lease(Duration.ofSeconds(3)).start((_, _) -> List.of())) {
            await("its log", () -> !worker.logs().isEmpty());
            CursorLease older = walnut.leaseCursor(roster, "0-old", "0-old", Duration.ofMinutes(5));
            await("its exit", () -> walnut.cursor(roster, worker.name()).isEmpty());
            assertThat(worker.logs()).containsExactly(in);

            walnut.release(older);
            await("its return", () -> walnut.cursor(roster, worker.name()).isPresent());
        }
    }

    @Test
    void aListenerThatFailsIsAssignedTheLogAgainAfterTheCommit() throws Exception {
        input("a", "b");
        Worker.Listener failing = new EventListener() {
            @Override
            public void committed(String log, List<StoredRecord> records, List<LogAppend> results) {
                throw new IllegalStateException("broken state");
            }
        };
        drain(withDeadLetters(1).lease(Duration.ofSeconds(1)).maxRecords(1).listener(failing), each(this::copy));
        assertThat(events).containsSubsequence("assigned 0", "lost", "assigned 1");
        assertThat(values(out)).containsExactly("a", "b");
        assertThat(walnut.list(dead)).isEmpty();
    }

    @Test
    void resultsThatAreTooLargeHalveTheBatchUntilTheyShrinkAgain() throws Exception {
        input(IntStream.range(0, 200).mapToObj(Integer::toString).toArray(String[]::new));
        Record large = Record.of(new byte[1_000_000]);
        List<Integer> sizes = new CopyOnWriteArrayList<>();
        drain(worker().maxRecords(40), (log, records) -> {
            sizes.add(records.size());
            // On the way down, these exceed the limits of the client, of a message and of a batch.
            boolean inflated = records.getFirst().offset() == 0 && records.size() > 2;
            return each(record -> inflated ? LogAppend.to(out, large) : copy(record))
                    .process(log, records);
        });
        assertThat(values(out)).isEqualTo(values(in));
        assertThat(sizes).startsWith(40, 20, 10, 5, 2, 3).contains(6);
        assertThat(failures).isEmpty();
    }

    @Test
    void onlyTheFailingRecordBecomesADeadLetter() throws Exception {
        Record poison = Record.of(KEY, "poison".getBytes(UTF_8)).withHeaders(Header.of("trace", KEY));
        walnut.append(in, record("a"), record("b"), poison, record("flaky"), record("c"));
        Map<String, Integer> attempts = new ConcurrentHashMap<>();
        drain(
                withDeadLetters(3),
                (log, records) -> each(record -> {
                            int attempt = records.size() == 1 ? attempts.merge(text(record), 1, Integer::sum) : 0;
                            if (text(record).equals("poison") || (text(record).equals("flaky") && attempt < 3)) {
                                throw new IllegalStateException("no price", new IOException("no file"));
                            }
                            return copy(record);
                        })
                        .process(log, records));

        assertThat(values(out)).containsExactly("a", "b", "flaky", "c");
        assertThat(attempts).containsEntry("poison", 3);
        assertThat(events).containsSequence("committed [a, b] at 2", "dead 2", "committed [flaky] at 4");
        assertThat(records(dead)).singleElement().satisfies(letter -> {
            assertThat(DeadLetter.of(letter))
                    .isEqualTo(new DeadLetter(
                            in,
                            2,
                            in,
                            3,
                            "java.lang.IllegalStateException: no price; caused by java.io.IOException: no file",
                            true));
            assertThat(text(letter)).isEqualTo("poison");
            assertThat(letter.key().orElseThrow()).isEqualTo(KEY);
            assertThat(letter.headers().getFirst().name()).isEqualTo("trace");
        });
    }

    @Test
    void aRefusedDeadLetterDoesNotMoveTheCursor() throws Exception {
        input("a");
        walnut.createLog(dead);
        walnut.seal(dead);
        assertHeldUp(withDeadLetters(1), WorkerBatchesTest::reject, WalnutException.LogSealed.class);
    }

    @Test
    void aRefusedMoveStoresNoDeadLetter() throws Exception {
        input("a");
        assertHeldUp(
                withDeadLetters(1),
                (log, records) -> {
                    String owner = Objects.requireNonNull(
                            walnut.cursors(log).getFirst().leaseOwner());
                    walnut.leaseCursor(log, in, owner, Duration.ofHours(1));
                    return reject(log, records);
                },
                WalnutException.Fenced.class);
    }

    @Test
    void anOutageInTheHandlerMakesNoDeadLetter() throws Exception {
        input("a");
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                Walnut other = Walnut.builder()
                        .endpoints("127.0.0.1:" + silent.getLocalPort())
                        .deadline(Duration.ofMillis(50))
                        .build()) {
            assertHeldUp(
                    withDeadLetters(1),
                    each(_ -> copy(other.get(out, KEY).orElseThrow())),
                    WalnutException.Unavailable.class);
        }
    }

    @Test
    void aCompactedLogGetsNoDeadLetter() throws Exception {
        input("a");
        walnut.createLog(dead, LogSettings.KEEP_ALL.withCompactByKey(true));
        assertHeldUp(
                withDeadLetters(1),
                each(record -> LogAppend.to("no name", record.record())),
                IllegalStateException.class);
    }

    @Test
    void aMissingLogForResultsMakesNoDeadLetter() throws Exception {
        input("a");
        assertHeldUp(
                withDeadLetters(1),
                each(record -> LogAppend.to("missing", record.record())),
                WalnutException.LogNotFound.class);
    }

    @Test
    void aLogForResultsThatTheHandlerCannotFindMakesNoDeadLetter() throws Exception {
        input("a");
        assertHeldUp(
                withDeadLetters(1),
                (log, records) -> walnut.partitioned("missing").split(List.of(record("result"))),
                WalnutException.LogNotFound.class);
    }

    @Test
    void resultsThatCanNeverBeStoredMakeDeadLetters() throws Exception {
        input("large", "name", "a", "conflict", "deep", "b");
        walnut.append(out, AppendCondition.idempotencyKey("used"), record("first"));
        drain(withDeadLetters(1), each(record -> switch (text(record)) {
            case "large" -> LogAppend.to(out, Record.of(new byte[2 << 20]));
            case "name" -> LogAppend.to("no name", record.record());
            case "conflict" -> copy(record).onlyIf(AppendCondition.idempotencyKey("used"));
            case "deep" -> throw new StackOverflowError();
            default -> copy(record);
        }));
        assertThat(values(out)).containsExactly("first", "a", "b");
        assertThat(values(dead)).containsExactly("large", "name", "conflict", "deep");
    }

    @Test
    void aRecordAtTheLimitsBecomesACompleteLetter() throws Exception {
        Header[] headers =
                Collections.nCopies(Record.MAX_HEADERS, Header.of("h", KEY)).toArray(Header[]::new);
        walnut.append(in, Record.of(new byte[1 << 20]), record("a").withHeaders(headers), Record.delete(KEY));
        drain(withDeadLetters(1), WorkerBatchesTest::reject);
        assertThat(records(dead)).map(DeadLetter::of).map(DeadLetter::complete).containsExactly(true, true, true);
    }

    @Test
    void closingDoesNotWaitForTheNextAttempt() throws Exception {
        input("a");
        try (Worker _ = worker().deadLetters(dead, 2, Duration.ofDays(1)).start(WorkerBatchesTest::reject)) {
            await("the first attempt", () -> !failures.isEmpty());
        }
        assertThat(events).containsExactly("assigned 0", "lost");
    }

    @Test
    void resultsWithIdempotencyKeysAreStoredOncePerKey() throws Exception {
        input("a", "a", "b", "a", "c", "c", "b", "d");
        drain(worker(), each(record -> copy(record).onlyIf(AppendCondition.idempotencyKey(text(record)))));
        assertThat(values(out)).containsExactly("a", "b", "c", "d");
        assertThat(failures).isEmpty();
    }

    @Test
    void oneRecordCannotHaveTwoConditionsOnALog() throws Exception {
        input("same", "other");
        drain(
                withDeadLetters(1),
                (log, records) -> records.stream()
                        .flatMap(record -> Stream.of("same", text(record))
                                .map(id -> copy(record).onlyIf(AppendCondition.idempotencyKey(id))))
                        .toList());
        assertThat(values(out)).containsExactly("same", "same");
        assertThat(records(dead))
                .map(letter -> DeadLetter.of(letter).error())
                .singleElement()
                .asString()
                .contains("expected one condition for each log");
    }

    @Test
    void conditionalUpdatesLoseNothingToTheirBatchOrToARival() throws Exception {
        input("a", "b", "c", "d");
        walnut.append(out, Record.of(KEY, new byte[0]));
        AtomicBoolean rival = new AtomicBoolean(true);
        drain(withDeadLetters(1), (log, records) -> {
            List<LogAppend> results = each(record -> extendValue(text(record))).process(log, records);
            if (records.size() == 1 && rival.getAndSet(false)) {
                walnut.appendAll(List.of(extendValue("!")));
            }
            return results;
        });
        assertThat(text(walnut.get(out, KEY).orElseThrow())).isEqualTo("!abcd");
        assertThat(failures).isEmpty();
    }

    private LogAppend extendValue(String suffix) {
        StoredRecord old = walnut.get(out, KEY).orElseThrow();
        return LogAppend.to(out, Record.of(KEY, (text(old) + suffix).getBytes(UTF_8)))
                .onlyIf(AppendCondition.keyAt(KEY, old.offset()));
    }

    @Test
    void aConditionThatKeepsFailingEndsTheAssignment() throws Exception {
        input("a");
        assertHeldUp(
                withDeadLetters(1),
                each(record -> copy(record).onlyIf(AppendCondition.keyAt(KEY, 7))),
                WalnutException.KeyMismatch.class);
    }

    @Test
    void aWorkerTakesAllPartitionsOfANameIncludingNewOnes() throws Exception {
        walnut.partitioned("parts").create(2, LogSettings.KEEP_ALL);
        PartitionedLog letters = walnut.partitioned(dead);
        letters.create(3, LogSettings.KEEP_ALL);
        String target = letters.logs().get(PartitionedLog.partitionOf(KEY, 3));
        try (Worker worker = walnut.worker(in, "parts")
                .lease(Duration.ofSeconds(1))
                .onFailure((log, e) -> {})
                .deadLetters(dead, 1)
                .start(WorkerBatchesTest::reject)) {
            await("both partitions", () -> worker.logs().equals(Set.of("parts/0", "parts/1")));
            walnut.createLog("parts/2");
            walnut.append("parts/2", Record.of(KEY, KEY));
            await("the dead letter", () -> !records(target).isEmpty());
        }
        assertThat(records(target)).map(letter -> DeadLetter.of(letter).log()).containsExactly("parts/2");
    }

    @Test
    void badSettingsAndOrdinaryRecordsAreRefused() {
        assertThatThrownBy(() -> withDeadLetters(0)).hasMessageContaining("expected 1 or more");
        assertThatThrownBy(() -> worker().deadLetters(dead, 1, Duration.ofMillis(-1)))
                .hasMessageContaining("expected 0 to 1 day");
        assertThatThrownBy(() -> worker().deadLetters(in + "/0", 1)).hasMessageContaining("its own dead letters");
        assertThatThrownBy(() -> DeadLetter.of(new StoredRecord(0, Instant.EPOCH, record("a"))))
                .hasMessageContaining("expected a dead letter");
    }

    /** The lease is so long that the log is assigned only once. */
    private Worker.Builder worker() {
        List<Exception> reported = failures;
        return walnut.worker(in, in)
                .lease(Duration.ofHours(1))
                .listener(new EventListener())
                .onFailure((log, e) -> reported.add(e));
    }

    private Worker.Builder withDeadLetters(int attempts) {
        return worker().deadLetters(dead, attempts, Duration.ZERO);
    }

    private void drain(Worker.Builder worker, Worker.Handler handler) throws Exception {
        long end = walnut.describe(in).endOffset();
        try (Worker _ = worker.start(handler)) {
            await("the end of the input", () -> walnut.cursor(in, in).orElse(0) == end);
        } catch (AssertionError e) {
            throw new AssertionError("the worker reported " + failures, e);
        }
    }

    private void assertHeldUp(Worker.Builder worker, Worker.Handler handler, Class<?> failure) throws Exception {
        try (Worker _ = worker.start(handler)) {
            await("the end of the assignment", () -> events.size() > 1);
        }
        assertThat(events).containsExactly("assigned 0", "lost");
        assertThat(failures).hasAtLeastOneElementOfType(failure);
        assertThat(walnut.cursor(in, in)).hasValue(0);
        assertThat(walnut.list(dead)).allMatch(log -> log.endOffset() == 0);
    }

    private void input(String... values) {
        walnut.append(in, Stream.of(values).map(WithNode::record).toArray(Record[]::new));
    }

    private List<StoredRecord> records(String log) {
        List<StoredRecord> records = new ArrayList<>();
        try (LogReader reader = walnut.read(log, 0)) {
            reader.forEach(records::add);
        }
        return records;
    }

    private static Worker.Handler each(Function<StoredRecord, LogAppend> result) {
        return (log, records) -> records.stream().map(result).toList();
    }

    private LogAppend copy(StoredRecord record) {
        return LogAppend.to(out, record.record());
    }

    private static List<LogAppend> reject(String log, List<StoredRecord> records) throws IOException {
        throw new IOException("cannot process " + records.size() + " records of " + log);
    }

    private static String text(StoredRecord record) {
        return new String(record.value(), UTF_8);
    }
}
