package io.walnut.node.service;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Principal;
import io.walnut.node.security.SecureCluster;
import io.walnut.node.service.append.AppendOperations;
import io.walnut.node.service.append.AppendSequence;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.MinFreshness;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.read.MeteredReader;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.CreatedLog;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each rule of the service layer holds for a caller that uses no protocol at all. */
public class NodeServiceTest {
    private static final String ACCESS = """
            rights:
              - {who: "client:owner", logs: "own/*", verbs: [read, append, consume, create, alter, trim, delete]}
              - {who: "client:other", logs: "other/*", verbs: [read]}
              - {who: "client:narrow", logs: "own/topic", verbs: [read]}
              - {who: "client:all", logs: "*", verbs: [read, append, consume, create, alter, trim, delete]}
            """;
    private static final String LOG = "own/log";

    private final InMemoryGroup group = new InMemoryGroup();
    private final NodeMetrics metrics = new NodeMetrics();
    private final List<NodeService> services = new ArrayList<>();
    private final SecureCluster files;
    private final AccessControl access;
    private final NodeService service;
    private final CallContext owner;

    public record TestSource(@Nullable String clientId) implements CallContext.Source {
        @Override
        public String address() {
            return "192.0.2.1";
        }

        @Override
        public String refused(String call, AccessRefusedException reason) {
            return "refused " + call + ": " + reason.getMessage();
        }
    }

    /** Collects pages, and cancels the read when {@code enough} accepts them. */
    private static final class CollectingSink implements ReadSink {
        final List<RecordPage> pages = new CopyOnWriteArrayList<>();
        private final Predicate<List<RecordPage>> enough;
        boolean ready = true;

        CollectingSink(Predicate<List<RecordPage>> enough) {
            this.enough = enough;
        }

        @Override
        public boolean isReady() {
            return ready;
        }

        @Override
        public boolean isCancelled() {
            return enough.test(pages);
        }

        @Override
        public void send(LogInfo log, RecordPage page, boolean atEnd) {
            pages.add(page);
        }
    }

    NodeServiceTest(@TempDir Path directory) throws Exception {
        files = new SecureCluster(directory, 1, ACCESS);
        NodeConfig config = files.config(1, Map.of());
        Files.createDirectories(config.dataDir());
        access = AccessControl.start(config, metrics, InstantSource.system());
        service = serviceWith(Map.of());
        owner = callBy("owner", OptionalLong.empty());
        assertThat(service.logs().create(owner, LOG, Map.of(), false).created()).isTrue();
    }

    @AfterEach
    void close() throws Exception {
        services.forEach(NodeService::close);
        group.close();
        access.close();
        files.close();
    }

    private NodeService serviceWith(Map<String, String> settings) throws ConfigException {
        services.add(group.service(files.config(1, settings), metrics));
        return services.getLast();
    }

    private CallContext callBy(String client, OptionalLong deadlineNanos) throws AccessRefusedException {
        Caller caller = access.identify(new Principal(Principal.Role.CLIENT, client), null);
        return new CallContext("TestCall", caller, new TestSource(null), deadlineNanos, Environment.system());
    }

    private static NewBatch batch(String log, EncodedBatch batch) {
        ByteBuffer records = ByteBuffer.wrap(batch.getRecords().toByteArray());
        return new NewBatch(
                log, records, batch.getCount(), batch.getCrc32C(), null, OptionalLong.empty(), Command.NO_EPOCH, "");
    }

    private AppendReceipt append(String... values) {
        return service.appends().append(owner, batch(LOG, Batches.of(values))).join();
    }

    private static ReadSpec from(long offset, Consistency consistency) {
        return new ReadSpec(LOG, Command.ANY_LOG, offset, consistency, null, null, true);
    }

    private static RecordPage fetch(NodeService from, CallContext call, long offset) throws ServiceException {
        return from.reads().fetch(call, from.reads().open(call, LOG, Consistency.LOCAL), offset, 1, 1, Runnable::run);
    }

    private static void assertFails(Code code, String message, ThrowingCallable call) {
        assertThatThrownBy(call)
                .extracting(ServiceException::unwrap)
                .isInstanceOfSatisfying(ServiceException.class, e -> {
                    assertThat(e.code()).isEqualTo(code);
                    assertThat(e).hasMessageContaining(message);
                });
    }

    @Test
    void aCompactionThatAChangeOvertakesCanBeRepeated() throws Exception {
        var _ = service.alters().alter(owner, LOG, Command.ANY_LOG, Map.of(Setting.COMPACT_BY_KEY, 1L));
        group.compactionFailure = new ConcurrentModificationException("compact it again");

        assertThatThrownBy(() -> service.logs().compact(owner, LOG, Command.ANY_LOG))
                .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE)
                .hasMessage("compact it again");
    }

    @Test
    void aMissingLogPointsToPartitionZeroIfTheCallerMaySeeIt() throws Exception {
        String missing = "there is no log 'own/topic'";
        ThrowingCallable find = () -> service.logs().find(owner, "own/topic", Consistency.LOCAL);
        assertThatThrownBy(find).hasMessage(missing);
        var _ = service.logs().create(owner, "own/topic/0", Map.of(), false);
        assertFails(
                Code.LOG_NOT_FOUND,
                missing + ", but a topic. This request applies to one log, so name a partition, such as 'own/topic/0'",
                find);
        CallContext narrow = callBy("narrow", OptionalLong.empty());
        assertThatThrownBy(() -> service.logs().find(narrow, "own/topic", Consistency.LOCAL))
                .hasMessage(missing);
    }

    @Test
    void anInterruptEndsAReadThatWaitsForItsClientAndATailThatWaitsForRecords() throws Exception {
        append("one");
        CollectingSink notReading = new CollectingSink(_ -> false);
        notReading.ready = false;
        CollectingSink atTheEnd = new CollectingSink(_ -> false);

        assertThat(failureAfterInterrupt(() -> {
                    service.reads().read(owner, from(0, Consistency.LOCAL), 0, 0, notReading);
                    return null;
                }))
                .hasMessage("this node is stopping");
        assertThat(failureAfterInterrupt(() -> {
                    service.reads().tail(owner, from(1, Consistency.LOCAL), 0, atTheEnd);
                    return null;
                }))
                .hasMessage("this node is stopping");
    }

    private static Throwable failureAfterInterrupt(Callable<?> call) throws Exception {
        var task = new FutureTask<>(call);
        Thread thread = Thread.ofPlatform().daemon().start(task);
        while (thread.isAlive() && LockSupport.getBlocker(thread) == null) {
            Thread.sleep(1);
        }
        thread.interrupt();
        assertThat(thread.join(Duration.ofSeconds(30))).as("the call has ended").isTrue();
        return task.exceptionNow();
    }

    @Test
    void appendsAndReadsAreCounted() throws Exception {
        assertThat(append("one", "two").nextOffset()).isEqualTo(2);
        CollectingSink sink = new CollectingSink(_ -> false);

        service.reads().read(owner, from(0, Consistency.LINEARIZABLE), 0, 0, sink);
        RecordPage fetched = fetch(service, owner, 0);

        ByteBuffer sent = Batches.of("one", "two").getRecords().asReadOnlyByteBuffer();
        assertThat(sink.pages.getFirst().runs().getFirst().bytes()).isEqualTo(sent);
        assertThat(fetched.runs().getFirst().bytes()).isEqualTo(sent);
        assertThat(metrics.appendedRecords.getCount()).isEqualTo(2);
        assertThat(metrics.readRecords.getCount()).isEqualTo(4);
        assertThat(metrics.readBytes.getCount()).isEqualTo(2L * sent.remaining());
    }

    @Test
    void limitsAndChecksumsAreEnforced() throws Exception {
        AppendOperations appends =
                serviceWith(Map.of("limits.record-size", "1KiB")).appends();
        EncodedBatch good = Batches.of("a");
        NewBatch damaged =
                batch(LOG, good.toBuilder().setCrc32C(good.getCrc32C() ^ 1).build());
        NewBatch large = batch(LOG, Batches.of("x".repeat(1025)));

        assertFails(
                Code.CHECKSUM_MISMATCH,
                "CRC32C",
                () -> appends.append(owner, damaged).join());
        assertFails(
                Code.RECORD_TOO_LARGE,
                "limits.record-size",
                () -> appends.append(owner, large).join());
        assertFails(
                Code.RECORD_TOO_LARGE, "limits.record-size", () -> appends.appendAll(owner, List.of(large), List.of()));
        assertFails(
                Code.INVALID_ARGUMENT,
                "compression 9 is unknown",
                () -> service.alters().alter(owner, LOG, Command.ANY_LOG, Map.of(Setting.COMPRESSION, 9L)));
        assertThat(group.replica.find(LOG).orElseThrow().endOffset()).isZero();
        assertThat(metrics.appendErrors.getCount()).isEqualTo(3);
    }

    @Test
    void everyOperationOnALogNeedsItsPermission() throws Exception {
        CallContext other = callBy("other", OptionalLong.empty());
        LogInfo log = group.replica.find(LOG).orElseThrow();
        NewBatch batch = batch(LOG, Batches.of("a"));
        CursorUpdate update = new CursorUpdate(LOG, "cursor", 0, OptionalLong.empty(), Command.NO_EPOCH);
        ReadSpec spec = from(0, Consistency.LOCAL);
        CollectingSink sink = new CollectingSink(_ -> true);
        List<ThrowingCallable> calls = List.of(
                () -> service.appends().append(other, batch).join(),
                () -> service.appends()
                        .openSequence(other, () -> {}, () -> false)
                        .append(batch)
                        .join(),
                () -> service.appends().appendAll(other, List.of(batch), List.of()),
                () -> service.appends().appendAll(other, List.of(), List.of(update)),
                () -> service.reads().read(other, spec, 0, 0, sink),
                () -> service.reads().tail(other, spec, 0, sink),
                () -> service.reads().open(other, LOG, Consistency.LOCAL),
                () -> service.reads().fetch(other, log, 0, 1, 1, Runnable::run),
                () -> service.reads().findOffset(other, LOG, 0, Consistency.LOCAL),
                () -> service.logs().create(other, LOG, Map.of(), true),
                () -> service.logs().find(other, LOG, Consistency.LOCAL),
                () -> service.logs().describe(other, LOG, Consistency.LOCAL),
                () -> service.alters().alter(other, LOG, log.id(), Map.of()),
                () -> service.fences().seal(other, LOG, log.id()),
                () -> service.trims().trim(other, LOG, log.id(), 0),
                () -> service.fences().fence(other, LOG, log.id(), 1),
                () -> service.logs().compact(other, LOG, log.id()),
                () -> service.deletes().delete(other, LOG, log.id(), false),
                () -> service.cursors().commit(other, log.id(), update),
                () -> service.cursors().remove(other, log.id(), update),
                () -> service.cursors().lease(other, LOG, log.id(), "cursor", "me", 1, Command.NO_EPOCH),
                () -> service.producers().open(other, LOG, log.id(), 7, 0, false),
                () -> service.producers().resolve(other, LOG, new NewBatch.Stamp(7, 0, 0, OptionalLong.empty())));

        calls.forEach(call -> assertFails(Code.PERMISSION_DENIED, "refused TestCall: client:other", call));

        assertThat(group.replica.find(LOG)).contains(log);
        assertThat(sink.pages).isEmpty();
    }

    @Test
    void listsShowOnlyWhatTheCallerMaySee() throws Exception {
        CreatedLog hidden = group.leader.create("other/log", Map.of(), false).join();
        CallContext other = callBy("other", OptionalLong.empty());
        CallContext unlisted = callBy("unlisted", OptionalLong.empty());

        assertThat(service.logs().list(other, "", "", 0, Consistency.LOCAL).logs())
                .containsExactly(hidden.log());
        assertThat(service.logs().search(owner, "", "LOG", "", 0).logs())
                .extracting(LogInfo::name)
                .containsExactly(LOG);
        assertFails(
                Code.PERMISSION_DENIED,
                "on any log",
                () -> service.logs().list(unlisted, "", "", 0, Consistency.LOCAL));
        assertFails(Code.PERMISSION_DENIED, "on any log", () -> service.status(unlisted));
    }

    @Test
    void aRevokedPermissionEndsAnOpenTail() throws Exception {
        CollectingSink sink = new CollectingSink(_ -> false);
        FutureTask<Boolean> tail = new FutureTask<>(() -> {
            service.reads().tail(owner, from(0, Consistency.LOCAL), 0, sink);
            return true;
        });
        Thread.startVirtualThread(tail);
        await("the tail has reached the end", () -> !sink.pages.isEmpty());

        files.access("rights: [{who: \"client:owner\", logs: \"own/*\", verbs: [append]}]");
        await("the access file is reloaded", () -> !owner.may(ServiceOperation.READ, LOG));
        assertThat(append("secret").firstOffset()).isZero();

        assertFails(Code.PERMISSION_DENIED, "client:owner", () -> tail.get(60, TimeUnit.SECONDS));
        assertThat(sink.pages).allMatch(page -> page.runs().isEmpty());
    }

    @Test
    void changesAreAuditedWithTheirOutcomeButAppendsAndInvalidRequestsAreNot() throws Exception {
        assertThat(append("a").firstOffset()).isZero();
        assertFails(Code.INVALID_ARGUMENT, "offset", () -> service.trims().trim(owner, LOG, Command.ANY_LOG, -1));
        assertFails(
                Code.LOG_NOT_FOUND, "own/missing", () -> service.fences().seal(owner, "own/missing", Command.ANY_LOG));
        service.deletes().delete(owner.withRequest(() -> "the last request"), LOG, Command.ANY_LOG, false);

        await("the last line", () -> files.audit(1).lines().anyMatch(line -> line.matches(".*the last request.*}")));
        assertThat(files.audit(1).lines())
                .allSatisfy(line -> assertThat(line).contains("client:owner", "192.0.2.1", "TestCall"))
                .satisfiesExactly(
                        created -> assertThat(created).contains(LOG, "\"outcome\":\"ok\""),
                        missing -> assertThat(missing).contains("own/missing", "\"outcome\":\"log_not_found\""),
                        deleted -> assertThat(deleted).contains(LOG, "\"outcome\":\"ok\""));
    }

    @Test
    void aClientThatExceedsItsByteQuotaIsRefusedSeparatelyForAppendsAndReads() throws Exception {
        NodeService limited = serviceWith(Map.of("quota.client-bytes", "100B"));
        NewBatch batch = batch(LOG, Batches.of("x".repeat(100_000)));

        assertThat(limited.appends().append(owner, batch).join().nextOffset()).isEqualTo(1);
        assertFails(
                Code.OVERLOADED,
                "client 'client:owner'",
                () -> limited.appends().append(owner, batch).join());
        assertThat(fetch(limited, owner, 0).nextOffset()).isEqualTo(1);
        assertFails(Code.OVERLOADED, "quota.client-bytes", () -> fetch(limited, owner, 0));
        assertThat(metrics.quotaRefused.getCount()).isEqualTo(2);
    }

    @Test
    void theCatchUpRateLimitsOnlyReadersThatAreFarBehind() throws Exception {
        NodeService limited = serviceWith(Map.of("quota.catch-up-bytes", "1KiB"));
        int recordBytes = 700 << 10;
        long end = MeteredReader.CATCH_UP_BYTES / recordBytes + 4;
        for (int i = 0; i < end; i++) {
            assertThat(append("x".repeat(recordBytes)).firstOffset()).isEqualTo(i);
        }
        CollectingSink behind = new CollectingSink(pages -> pages.size() == 2);
        CollectingSink near = new CollectingSink(_ -> false);
        CollectingSink unlimited = new CollectingSink(_ -> false);

        limited.reads().read(owner, from(0, Consistency.LOCAL), 0, 0, behind);
        limited.reads().read(owner, from(end - 2, Consistency.LOCAL), 0, 0, near);
        service.reads().read(owner, from(0, Consistency.LOCAL), 0, 0, unlimited);

        assertThat(behind.pages).extracting(RecordPage::nextOffset).containsExactly(1L, 1L);
        assertFails(Code.OVERLOADED, "quota.catch-up-bytes", () -> fetch(limited, owner, 1));
        assertThat(near.pages).extracting(RecordPage::nextOffset).containsExactly(end - 1, end);
        assertThat(unlimited.pages).hasSize((int) end);
    }

    @Test
    void theConsistencyDecidesWhenTheLeaderIsAsked() throws Exception {
        group.member.miss(new Command.Create(1, "own/new"));
        assertFails(Code.LOG_NOT_FOUND, "own/new", () -> service.logs().find(owner, "own/new", Consistency.LOCAL));
        assertThat(service.logs().find(owner, "own/new", Consistency.COMMITTED).name())
                .isEqualTo("own/new");

        group.member.failBarriers("no majority");
        assertThat(service.logs().find(owner, LOG, Consistency.COMMITTED).name())
                .isEqualTo(LOG);
        assertFails(Code.UNAVAILABLE, "no majority", () -> service.logs().find(owner, LOG, Consistency.LINEARIZABLE));
        ReadSpec fresh =
                new ReadSpec(LOG, Command.ANY_LOG, 0, Consistency.COMMITTED, new MinFreshness(99, 0), null, true);
        assertFails(
                Code.UNAVAILABLE,
                "has not reached token 99",
                () -> service.reads().read(owner, fresh, 0, 0, new CollectingSink(_ -> false)));
    }

    @Test
    void theDeadlineOfTheCallEndsItsWaits() throws Exception {
        NodeService patient = serviceWith(Map.of("append.timeout", "10m"));
        CallContext expired = callBy("owner", OptionalLong.of(System.nanoTime()));
        var _ = group.member.holdBarriers();
        group.member.hold();

        assertFails(Code.UNAVAILABLE, "in time", () -> patient.logs().find(expired, LOG, Consistency.LINEARIZABLE));
        assertThatThrownBy(() -> patient.appends()
                        .append(expired, batch(LOG, Batches.of("a")))
                        .get(60, TimeUnit.SECONDS))
                .cause()
                .isInstanceOfSatisfying(
                        ServiceException.class, e -> assertThat(e.code()).isIn(Code.OUTCOME_UNKNOWN, Code.UNAVAILABLE));
    }

    @Test
    void aSequenceDoesNotBlockAndKeepsItsOrderBehindADeferredBatch() throws Exception {
        var barrier = group.member.holdBarriers();
        group.member.miss(new Command.Create(1, "own/new"));
        Semaphore admitted = new Semaphore(0);
        AppendSequence sequence = service.appends().openSequence(owner, admitted::release, () -> false);

        var first = sequence.append(batch("own/new", Batches.of("first")));
        await("the first batch waits for the barrier", () -> barrier.getNumberOfDependents() == 1);
        var second = sequence.append(batch("own/new", Batches.of("second")));
        assertThat(sequence.lastWasDeferred()).isTrue();
        barrier.complete(0L);

        assertThat(first.join().firstOffset()).isZero();
        assertThat(second.join().firstOffset()).isEqualTo(1);
        assertThat(admitted.tryAcquire(2, 60, TimeUnit.SECONDS)).isTrue();
    }

    @Test
    void aFollowerNamesTheLeader() {
        group.member.follow("n2");

        assertThatThrownBy(() -> service.fences().seal(owner, LOG, Command.ANY_LOG))
                .isInstanceOfSatisfying(
                        ServiceException.NotLeader.class,
                        e -> assertThat(e.leaderId()).contains("n2"));
    }

    @Test
    void onlyAdminsChangeInternalLogs() throws Exception {
        String internal = "_kafka/groups";
        CallContext client = callBy("all", OptionalLong.empty());
        assertFails(
                Code.PERMISSION_DENIED, "role admin", () -> service.logs().create(client, internal, Map.of(), false));
        assertThat(service.logs()
                        .create(ServedMember.CALL, internal, Map.of(), false)
                        .created())
                .isTrue();

        assertThat(Stream.of(
                        ServiceOperation.APPEND,
                        ServiceOperation.FENCE,
                        ServiceOperation.SEAL,
                        ServiceOperation.TRIM,
                        ServiceOperation.DELETE))
                .allMatch(operation -> client.may(operation, LOG) && !client.may(operation, internal));
        assertThat(client.may(ServiceOperation.READ, internal)).isTrue();
        service.transactions().authorize(client, "t");
        assertFails(
                Code.PERMISSION_DENIED,
                "_kafka/transactions/t",
                () -> service.transactions().init(owner, "t", 1, null));
    }
}
