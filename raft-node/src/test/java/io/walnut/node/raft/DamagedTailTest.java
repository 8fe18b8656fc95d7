package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Damage that a member finds at its start. */
@Tag("full")
class DamagedTailTest {
    @TempDir
    Path directory;

    @Test
    void anEntryThatWasNeverCommittedIsReplacedAndNotRepaired() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            cluster.submit("before");
            cluster.awaitEqual();
            await(
                    "all vote",
                    () -> cluster.ids().stream()
                            .allMatch(id ->
                                    cluster.node(id).health().missingEntries().isEmpty()));
            String old = cluster.awaitLeader();
            List<String> others =
                    cluster.ids().stream().filter(id -> !id.equals(old)).toList();
            for (String id : others) {
                cluster.stop(id);
            }
            cluster.stop(old);
            try (Wal wal = Wal.open(cluster.groupDirectory(old).resolve("wal"), WalOptions.defaults())) {
                long term = EntryTag.term(wal.tag(wal.endLsn() - 1));
                for (String text : List.of("orphan-1", "orphan-2")) {
                    LogEntryProto entry = LogEntryProto.newBuilder()
                            .setTerm(term)
                            .setIndex(wal.endLsn())
                            .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                                    .setClientId(ClientId.randomId().toByteString())
                                    .setLogData(ByteString.copyFromUtf8(text)))
                            .build();
                    wal.append(Batch.of(EntryTag.of(entry), ByteBuffer.wrap(entry.toByteArray())));
                }
            }
            Rot.find(cluster.groupDirectory(old), "orphan-1").flip();
            for (String id : others) {
                cluster.start(id);
            }
            ElectionPause.standNow(cluster.node(others.getFirst()).division(), Duration.ZERO);
            cluster.submit("after");

            RaftGroupNode back = cluster.start(old);
            cluster.awaitEqual();
            await(
                    "it votes again",
                    () -> back.storage().damagedPlaces() == 0
                            && back.health().missingEntries().isEmpty());
            assertThat(cluster.state(old).texts()).containsExactly("before", "after");
            assertThat(back.storage().progress().repairedEntries()).isZero();
            assertThat(cluster.failures()).isEmpty();
        }
    }

    @Test
    void aMemberGivesNoVoteUntilItHasFetchedTheEntry() throws Exception {
        AtomicInteger asked = new AtomicInteger();
        AtomicInteger answered = new AtomicInteger();
        AtomicBoolean withheld = new AtomicBoolean();
        PeerCall.Interceptor gate = (call, next) -> {
            if (withheld.get() && call.lane() == Lane.BULK) {
                return CompletableFuture.failedFuture(new IOException("withheld"));
            }
            boolean counts = withheld.get() && call.request() instanceof RequestVoteRequestProto;
            return next.handle(call).whenComplete((_, failure) -> {
                if (counts) {
                    answered.addAndGet(failure == null ? 1 : 0);
                    asked.incrementAndGet();
                }
            });
        };
        try (LoopbackCluster cluster =
                LoopbackCluster.started(directory, 3, options -> options.withPeerCalls(List.of(gate)))) {
            cluster.submit("damaged-entry");
            cluster.submit("last");
            cluster.awaitEqual();
            await(
                    "all vote",
                    () -> cluster.ids().stream()
                            .allMatch(id ->
                                    cluster.node(id).health().missingEntries().isEmpty()));
            for (String id : cluster.ids()) {
                cluster.stop(id);
            }
            Rot.find(cluster.groupDirectory("n2"), "damaged-entry").flip();
            withheld.set(true);
            RaftGroupNode damaged = cluster.start("n2");
            ElectionPause.standNow(cluster.start("n1").division(), Duration.ZERO);
            await("a request for its vote", () -> asked.get() > 0);
            assertThat(answered).hasValue(0);
            assertThat(damaged.storage().damagedPlaces()).isOne();

            withheld.set(false);
            cluster.submit("after");
            cluster.awaitEqual();
            assertThat(cluster.state("n2").texts()).containsExactly("damaged-entry", "last", "after");
        }
    }

    @Test
    void aMemberWithAnotherHistoryGivesNoCopies() throws Exception {
        try (LoopbackCluster own = LoopbackCluster.started(directory.resolve("own"), 2);
                LoopbackCluster other = LoopbackCluster.started(directory.resolve("other"), 2)) {
            for (LoopbackCluster cluster : List.of(own, other)) {
                for (int i = 0; i < 5; i++) {
                    cluster.submit("entry-" + i);
                }
                cluster.awaitEqual();
                cluster.stop("n1");
                cluster.stop("n2");
            }
            Rot.find(own.groupDirectory("n1"), "entry-1").flip();
            DurableFiles.deleteTree(own.directory("n2"));
            Files.move(other.directory("n2"), own.directory("n2"));
            own.start("n2");
            RaftGroupNode damaged = own.start("n1");
            damaged.storage().scrub();
            await("an attempt", () -> !damaged.storage().progress().busy());
            assertThat(damaged.storage().damagedPlaces()).isOne();
            assertThat(damaged.storage().lostRanges()).isZero();
        }
    }

    @Test
    void aSingleNodeStartsFromTheCopyOfItsOnlyImage() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            cluster.submit("kept");
            long snapshot = cluster.node("n1").takeSnapshot();
            cluster.node("n1").storage().scrub();
            await("the scrub", () -> !cluster.node("n1").storage().progress().busy());
            cluster.stop("n1");
            new Rot.Spot(
                            Rot.files(cluster.groupDirectory("n1").resolve("snapshots"), "")
                                    .getFirst()
                                    .resolve("image"),
                            20)
                    .flip();
            assertThat(cluster.start("n1").latestSnapshot()).isGreaterThanOrEqualTo(snapshot);
        }
    }
}
