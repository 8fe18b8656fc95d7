package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Appended;
import io.walnut.client.CursorInfo;
import io.walnut.client.CursorLease;
import io.walnut.client.CursorMove;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WorkerTest extends WithNode {
    private static final Duration LEASE = Duration.ofMillis(600);

    private static Worker.Handler copyTo(String target) {
        return (log, records) -> records.stream()
                .map(each -> LogAppend.to(target, each.record()))
                .toList();
    }

    private void awaitProcessed(String log) throws Exception {
        await(
                "the cursor at the end of " + log,
                () -> walnut.cursors(log).stream().anyMatch(cursor -> cursor.lag() == 0));
    }

    @Test
    void workersSpreadTheLogsEvenlyAndTakeOverFromEachOther() throws Exception {
        List<String> logs = IntStream.range(0, 7).mapToObj(i -> "in/" + i).toList();
        logs.forEach(walnut::createLog);
        walnut.createLog("out");
        List<String> sent = new ArrayList<>();
        try (Worker first = walnut.worker("copy", logs).lease(LEASE).start(copyTo("out"))) {
            appendUntilShared(logs, sent, List.of(7), first);
            try (Worker second = walnut.worker("copy", logs).lease(LEASE).start(copyTo("out"))) {
                try (Walnut dying = Walnut.connect(endpoint)) {
                    Worker third = dying.worker("copy", logs).lease(LEASE).start(copyTo("out"));
                    appendUntilShared(logs, sent, List.of(2, 2, 3), first, second, third);
                }
                appendUntilShared(logs, sent, List.of(3, 4), first, second);
            }
            appendUntilShared(logs, sent, List.of(7), first);
            for (String log : logs) {
                awaitProcessed(log);
            }
        }
        assertThat(values("out")).containsExactlyInAnyOrderElementsOf(sent);
        await("an empty roster", () -> walnut.cursors("workers/copy").isEmpty());
    }

    private void appendUntilShared(List<String> logs, List<String> sent, List<Integer> shares, Worker... workers)
            throws Exception {
        await("shares of " + shares, () -> {
            sent.add("record " + sent.size());
            walnut.append(logs.get(sent.size() % logs.size()), record(sent.getLast()));
            return Stream.of(workers)
                    .map(worker -> worker.logs().size())
                    .sorted()
                    .toList()
                    .equals(shares);
        });
    }

    @Test
    void theResultsOfAWorkerThatLostItsLeaseAreRefused() throws Exception {
        walnut.createLog("lost");
        walnut.createLog("lost-out");
        walnut.append("lost", record("a"));
        var failure = new CompletableFuture<Exception>();
        try (Worker _ = walnut.worker("loser", List.of("lost"))
                .lease(Duration.ofHours(1))
                .onFailure((log, e) -> failure.complete(e))
                .start((log, records) -> {
                    String owner = Objects.requireNonNull(
                            walnut.cursors(log).getFirst().leaseOwner());
                    walnut.leaseCursor(log, "loser", owner, LEASE);
                    return copyTo("lost-out").process(log, records);
                })) {
            assertThat(failure.get(60, TimeUnit.SECONDS)).isInstanceOf(WalnutException.Fenced.class);
        }
        assertThat(values("lost-out")).isEmpty();
        assertThat(walnut.cursor("lost", "loser")).hasValue(0);
    }

    @Test
    void errorsOfTheHandlerAndOfTheListenerDoNotStopAWorker() throws Exception {
        walnut.createLog("errors");
        Error missing = new NoClassDefFoundError("Mapper");
        List<Exception> failures = new CopyOnWriteArrayList<>();
        AtomicInteger calls = new AtomicInteger();
        try (Worker _ = walnut.worker("erring", List.of("errors", "errors-late"))
                .lease(LEASE)
                .onFailure((log, e) -> {
                    failures.add(e);
                    throw new AssertionError("a broken listener");
                })
                .start((log, records) -> {
                    if (calls.incrementAndGet() == 1) {
                        throw missing;
                    }
                    return List.of();
                })) {
            await("the missing log is reported", () -> !failures.isEmpty());
            walnut.append("errors", record("a"));
            awaitProcessed("errors");
        }
        assertThat(failures).anySatisfy(failure -> assertThat(failure).hasCause(missing));
    }

    @Test
    void aWorkerReportsFailuresAndGoesOn() throws Exception {
        walnut.createLog("rough");
        walnut.createLog("rough-out");
        walnut.append("rough", record("trimmed"), record("a"), record("b"), record("c"));
        walnut.trim("rough", 1);
        walnut.seal("rough");
        Set<Class<?>> failures = ConcurrentHashMap.newKeySet();
        List<Integer> sizes = new CopyOnWriteArrayList<>();
        try (Worker _ = walnut.worker("rough", List.of("rough", "missing"))
                .lease(Duration.ofSeconds(3)) // a lease that ran out would repeat a delivery
                .maxRecords(2)
                .onFailure((log, e) -> failures.add(e.getClass()))
                .start((log, records) -> {
                    sizes.add(records.size());
                    if (sizes.size() == 2) {
                        throw new IOException("the handler failed");
                    }
                    return copyTo("rough-out").process(log, records);
                })) {
            awaitProcessed("rough");
            await("the report of the missing log", () -> failures.contains(WalnutException.LogNotFound.class));
        }
        assertThat(values("rough-out")).containsExactly("a", "b", "c");
        assertThat(sizes).containsExactly(2, 1, 1);
        assertThat(failures).contains(IOException.class, WalnutException.OffsetTrimmed.class);
    }

    @Test
    void aWorkerTakesANewPartitionThatItWaitsForBeforeItsNextRound() throws Exception {
        PartitionedLog topic = walnut.partitioned("growing");
        topic.create(1, LogSettings.KEEP_ALL);
        List<String> processed = new CopyOnWriteArrayList<>();
        try (Worker worker = walnut.worker("grower", "growing")
                .lease(Duration.ofHours(1))
                .start((log, records) -> {
                    processed.add(log);
                    return List.of();
                })) {
            await("the lease", () -> !worker.logs().isEmpty());
            topic.grow(2);
            walnut.append("growing/1", record("first"));
            topic.grow(3);
            walnut.append("growing/0", record("second"));
            await("both records", () -> processed.size() == 2);
        }
        assertThat(processed).containsExactly("growing/1", "growing/0");
    }

    @Test
    void aClosedWorkerLeavesItsLogsAtOnce() throws Exception {
        walnut.createLog("left");
        try (Worker worker = walnut.worker("leaver", List.of("left"))
                .lease(Duration.ofHours(1))
                .start((log, records) -> List.of())) {
            await("the lease", () -> !worker.logs().isEmpty());
            assertThat(walnut.cursors("left").getFirst().leaseOwner()).isEqualTo(worker.name());
        }
        assertThat(walnut.cursors("left").getFirst().leaseOwner()).isNull();
    }

    @Test
    void aCursorMovesOnlyFromWhereItIsExpected() {
        walnut.createLog("moves");
        Appended appended = walnut.append("moves", record("a"), record("b"), record("c"));
        walnut.commitCursorAsync(CursorMove.of("moves", "reader", 0, 1)).join();
        assertThatExceptionOfType(WalnutException.CursorMoved.class)
                .isThrownBy(() -> walnut.commitCursor(CursorMove.of("moves", "reader", 0, 2)))
                .satisfies(moved -> assertThat(moved.cursorOffset()).isOne());
        CursorLease lease = walnut.leaseCursorAsync("moves", "reader", "me", Duration.ofHours(1))
                .join();
        walnut.commitCursor(CursorMove.of("moves", "reader", 1, 2).under(lease));
        CursorInfo cursor = walnut.cursorsAsync("moves").join().getFirst();
        assertThat(cursor).isEqualTo(new CursorInfo("reader", 2, 1, cursor.moved(), "me", lease.expires()));
        assertThat(cursor.moved()).isBetween(appended.timestamp(), Instant.now());
        assertThatThrownBy(() -> CursorMove.of("moves", "other", 0, 1).under(lease))
                .hasMessageContaining("expected one for cursor 'other'");
    }
}
