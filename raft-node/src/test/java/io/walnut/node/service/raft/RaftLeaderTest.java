package io.walnut.node.service.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.RatisMember;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.Batches;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.state.CreatedLog;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.QueueRequest;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A group of one member. */
class RaftLeaderTest {
    @TempDir
    Path directory = Path.of(".");

    private NodeConfig config;
    private RaftGroupNode raft;
    private RaftReplica replica;
    private RaftLeader leader;

    @BeforeEach
    void start() throws Exception {
        int port = FreePorts.onLoopback(1).getFirst();
        config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n1",
                        "node.data-dir",
                        directory.toString(),
                        "wal.segment-size",
                        "16MiB",
                        "cluster.id",
                        "test",
                        "cluster.peers",
                        "n1=127.0.0.1:" + port + ":7420"));
        Peer self = new Peer("n1", "127.0.0.1", port);
        RaftOptions options = RaftOptions.of("n1", new UUID(1, 1), List.of(self), directory)
                .withElectionTimeout(Duration.ofMillis(100))
                .withSegmentBytes(16 << 20);
        raft = RaftGroupNode.start(options, failure -> {
            throw new AssertionError(failure);
        });
        replica = new RaftReplica(new RatisMember(raft, Environment.system()), "n1", directory.resolve("keys"));
        leader = new RaftLeader(
                new RatisMember(raft, Environment.system()),
                replica,
                config,
                Runtime.getRuntime().maxMemory(),
                new NodeMetrics());
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
        while (!raft.isReadyLeader()) {
            assertThat(System.nanoTime()).as("deadline").isLessThan(deadline);
            TimeUnit.MILLISECONDS.sleep(5);
        }
    }

    @AfterEach
    void stop() throws Exception {
        leader.close();
        replica.close();
        raft.close();
    }

    /** A log of three batches of one record. */
    private LogInfo threeRecords() {
        LogInfo log = leader.create("log", Map.of(), false).join().log();
        for (String value : List.of("a", "b", "c")) {
            EncodedBatch batch = Batches.of(value);
            AppendItem item = new AppendItem(
                    log.id(), 0, 0, 0, 1, batch.getCrc32C(), batch.getRecords().asReadOnlyByteBuffer());
            assertThat(leader.append(item, System.nanoTime() + TimeUnit.SECONDS.toNanos(20), () -> {})
                            .join()
                            .duplicate())
                    .isFalse();
        }
        return replica.find("log").orElseThrow();
    }

    private ServiceException failureOfRead(LogInfo log, long offset) {
        ServiceException failure = catchThrowableOfType(
                ServiceException.class,
                () -> replica.read(
                        log,
                        new PageReader.Query(offset, log.endOffset(), Long.MAX_VALUE, Long.MAX_VALUE, null),
                        Runnable::run));
        return Objects.requireNonNull(failure);
    }

    @Test
    void refusedPartitionsAreReportedWithTheHeapThatTheyNeed() {
        HeapGuard guard = new HeapGuard(
                raft.logs().pages()::state, config, 44 << 20, new NodeMetrics().heapRefused, Environment.system());
        assertThatThrownBy(() ->
                        guard.admit(new Command.CreateSeries(0, "topic", 50_000, Map.of(), ""), CompletableFuture::new))
                .hasMessageContaining("its limit is 10.0 MiB")
                .hasMessageFindingMatch("need another [1-9][0-9.]+ MiB; use fewer partitions");
    }

    @Test
    void commandsThatAreNotAppliedYetCountAgainstTheHeap() throws ServiceException {
        HeapGuard guard = new HeapGuard(
                raft.logs().pages()::state, config, 44 << 20, new NodeMetrics().heapRefused, Environment.system());
        CompletableFuture<Object> first =
                guard.admit(new Command.CreateSeries(0, "a", 15_000, Map.of(), ""), CompletableFuture::new);
        var second = new Command.CreateSeries(0, "b", 15_000, Map.of(), "");
        assertThatThrownBy(() -> guard.admit(second, CompletableFuture::new))
                .as("the state itself has space")
                .isInstanceOfSatisfying(
                        ServiceException.class, e -> assertThat(e.code()).isEqualTo(Code.OVERLOADED));
        first.cancel(false);
        assertThat(guard.admit(second, CompletableFuture::new)).isNotDone();
    }

    @Test
    void aReadThatATrimOvertakesNamesTheBoundsThatHold() {
        LogInfo before = threeRecords();

        for (long start = 1; start <= 3; start++) {
            assertThat(leader.change(new Command.Trim("log", before.id(), start))
                            .join()
                            .startOffset())
                    .isEqualTo(start);

            var failure = (ServiceException.OutOfRange) failureOfRead(before, 0);
            assertThat(failure.code()).isEqualTo(Code.OFFSET_TRIMMED);
            assertThat(failure.startOffset).isEqualTo(start);
            assertThat(failure.endOffset).isEqualTo(3);
        }
    }

    @Test
    void aReadOfALogThatIsDeletedMeanwhileSaysThatItIsGone() {
        LogInfo before = threeRecords();
        assertThat(leader.change(new Command.Delete("log", before.id())).join().id())
                .isEqualTo(before.id());

        assertThat(failureOfRead(before, 0).code()).isEqualTo(Code.LOG_NOT_FOUND);

        LogInfo another = threeRecords();
        assertThat(another.id()).isNotEqualTo(before.id());
        assertThat(failureOfRead(before, 0).code()).isEqualTo(Code.LOG_NOT_FOUND);
    }

    @Test
    void theStateNotesWhichRequestHasCreatedALog() {
        leader.submit(new Command.Upgrade(StateVersion.SETTINGS)).join();

        LogInfo log = leader.create("log", Map.of(), false, 7).join().log();

        assertThat(replica.logs().creationRequest(log.id())).hasValue(7);
    }

    @Test
    void anExistingLogIsFoundByCreateWhileTheDisksAreFull() {
        LogInfo log = threeRecords();
        leader.freeSpace().groupFull("the disks are full");

        assertThat(leader.create("log", Map.of(), true).join()).isEqualTo(new CreatedLog(log, false));
        assertThatThrownBy(leader.create("log", Map.of(), false)::join).hasRootCauseMessage("log 'log' already exists");
        assertThatThrownBy(leader.create("new", Map.of(), true)::join).hasRootCauseMessage("the disks are full");
    }

    @Test
    void consumersContinueWhileTheDisksAreFullButLeaveSpaceForTrims() throws Exception {
        leader.submit(new Command.Upgrade(StateVersion.latest())).join();
        long id = threeRecords().id();
        Command lease = new Command.Lease(1, id, "leased", "worker", 60_000, Command.NO_EPOCH);
        EncodedBatch batch = Batches.of("d");
        AppendItem item = new AppendItem(
                id, 0, 0, 0, 1, batch.getCrc32C(), batch.getRecords().asReadOnlyByteBuffer());
        leader.freeSpace().groupFull("the disks are full");

        assertThatThrownBy(() -> leader.apply(new Command.AtomicAppend(1, List.of(item), List.of())))
                .hasMessage("the disks are full");
        long epoch = ((Result.Leased) leader.apply(lease).join()).epoch();
        var opened = (Result.Opened)
                leader.apply(new Command.OpenProducer(id, 7, 0, false)).join();
        leader.apply(new Command.ResolveProducer(id, 7, opened.epoch(), 0)).join();
        leader.apply(move(id, 2)).join();
        assertThat(replica.details("log").orElseThrow().cursors()).containsEntry("reader", 2L);

        assertThatThrownBy(() -> {
                    for (int blocks = 0; blocks < (16 << 20) / 8 / 4096; blocks++) {
                        leader.apply(move(id, 3)).join();
                    }
                })
                .hasMessage("the disks are full");

        leader.apply(new Command.Lease(1, id, "leased", "worker", 0, epoch)).join();
        leader.apply(new Command.OpenProducer(id, 7, 0, true)).join();
        var pause = new QueueRequest.Configure(id, "q", new QueueSettings(30_000, 5, 0, 0, "", true, false), 0);
        leader.useQueue(pause).join();
        assertThatThrownBy(() -> {
                    for (int blocks = 0; blocks < (16 << 20) / 8 / 4096; blocks++) {
                        leader.useQueue(pause).join();
                    }
                })
                .hasMessageContaining("the disks are full");
        leader.apply(move(id, Command.NO_CURSOR)).join();
        assertThat(replica.cursors("log")).doesNotContainKey("reader");
        assertThat(leader.change(new Command.Trim("log", id, 3)).join().startOffset())
                .isEqualTo(3);

        leader.freeSpace().groupFull("");
        leader.apply(move(id, 3)).join();
        leader.freeSpace().groupFull("the disks are full again");
        assertThat(leader.apply(lease).join()).isInstanceOf(Result.Leased.class);
    }

    @Test
    void aLockThatExpiresWhileTheDisksAreFullIsRenewedBeforeTheNextTake() throws Exception {
        leader.submit(new Command.Upgrade(StateVersion.latest())).join();
        long id = threeRecords().id();
        leader.useQueue(new QueueRequest.Configure(id, "q", new QueueSettings(30_000, 5, 0, 0, ""), 0))
                .join();
        assertThat(leader.useQueue(new QueueRequest.Take(id, "q", 1, 1, 3, 1, 3))
                        .join())
                .isNotEmpty();
        long takenMs = leader.nowMs();
        leader.freeSpace().groupFull("the disks are full");
        assertThatThrownBy(() -> leader.apply(new Command.CreateSeries(1, "topic", 2, Map.of(), "")))
                .hasMessage("the disks are full");
        await(() -> leader.nowMs() > takenMs + 1);

        leader.freeSpace().groupFull("");
        assertThat(leader.useQueue(new QueueRequest.Take(id, "q", 2, 2, 3, 1, 3))
                        .join())
                .isEmpty();
    }

    @Test
    void internalLogsUseTheReserveWhileTheDisksAreFull() {
        long id = leader.create("_kafka/groups", Map.of(), false).join().log().id();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(20);
        var item = new AppendItem(id, 0, 0, 0, 1, 0, ByteBuffer.allocate(1 << 20));
        leader.freeSpace().groupFull("the disks are full");

        assertThat(leader.append(item, deadline, () -> {}).join().nextOffset()).isEqualTo(1);
        assertThatThrownBy(leader.append(item, deadline, () -> {})::join).hasRootCauseMessage("the disks are full");
    }

    private static Command move(long logId, long offset) {
        return new Command.AtomicAppend(
                1,
                List.of(),
                List.of(new Command.CursorMove(logId, "reader", Command.ANY_OFFSET, offset, Command.NO_EPOCH)));
    }
}
