package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static java.util.concurrent.TimeUnit.MINUTES;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterMembers;
import io.walnut.client.LogSettings;
import io.walnut.client.Walnut;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.service.Batches;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.AclEntry;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.ChangeAclsRequest;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class LaggingPermissionsTest {
    private static final Map<String, String> SETTINGS = Map.of("raft.election-timeout", "3s");

    /** The entries for n1 are held back until this future completes. */
    private volatile CompletableFuture<Boolean> entries = CompletableFuture.completedFuture(true);

    @Test
    void aFollowerThatCatchesUpDoesNotAnswerByItsOldAcls(@TempDir Path directory) throws Exception {
        var barrier = new CompletableFuture<Boolean>();
        PeerCall.Interceptor delayEntries = (call, next) -> {
            if (!call.entries().isEmpty()) {
                entries.join();
            }
            return next.handle(call);
        };
        PeerCall.Interceptor noteBarrier = (call, next) -> {
            if (call.request() instanceof ReadIndexRequestProto && !entries.isDone()) {
                barrier.complete(true);
            }
            return next.handle(call);
        };
        try (var cluster =
                        new SecureCluster(directory, 3, "rights: [{who: 'client:reader', logs: '*', verbs: [read]}]");
                Walnut admin = cluster.client(cluster.issue("admin:root")).build()) {
            cluster.start(1, SETTINGS, delayEntries);
            cluster.start(2, SETTINGS, noteBarrier);
            cluster.start(3, SETTINGS, noteBarrier);
            admin.createLog("secret");
            new ClusterMembers(admin).transferLeader("n2");
            var reader = LogServiceGrpc.newFutureStub(cluster.channel(cluster.issue("client:reader")));
            var describe = DescribeLogRequest.newBuilder()
                    .setName("secret")
                    .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                    .build();
            await("n1 answers", () -> {
                try {
                    return reader.describeLog(describe).get() != null;
                } catch (ExecutionException e) {
                    return false;
                }
            });

            entries = new CompletableFuture<Boolean>().completeOnTimeout(false, 1, MINUTES);
            var deny = AclEntry.newBuilder()
                    .setPrincipal("User:reader")
                    .setHost("*")
                    .setPermission("DENY")
                    .setOperation("ALL")
                    .setResourceType("TOPIC")
                    .setPatternType("LITERAL")
                    .setName("secret");
            var _ = admin.admin()
                    .call(
                            AccessServiceGrpc.getChangeAclsMethod(),
                            ChangeAclsRequest.newBuilder().addAdd(deny).build());
            var answer = reader.describeLog(describe);
            barrier.get(30, SECONDS);
            entries.complete(true);

            assertThatThrownBy(answer::get).hasMessageContaining("permissions have changed");
            assertThatThrownBy(reader.describeLog(describe)::get).hasMessageContaining("an ACL denies");
        }
    }

    @Test
    void aStreamLearnsWhyARecordIsRefusedAlthoughItsAclsHaveChanged(@TempDir Path directory) throws Exception {
        try (var cluster = new SecureCluster(
                        directory, 1, "rights: [{who: 'client:writer', logs: '*', verbs: [append]}]");
                Walnut admin = cluster.client(cluster.issue("admin:root")).build()) {
            cluster.start(1, Map.of());
            admin.createLog("strict", LogSettings.KEEP_ALL.withMaxRecordBytes(4));
            var stream = LogServiceGrpc.newBlockingV2Stub(cluster.channel(cluster.issue("client:writer")))
                    .withDeadlineAfter(1, MINUTES)
                    .appendStream();
            var request = AppendRequest.newBuilder().setLog("strict");
            stream.write(request.setBatch(Batches.of("fits")).build());
            assertThat(stream.read().hasOk()).isTrue();

            var allow = AclEntry.newBuilder()
                    .setPrincipal("User:writer")
                    .setHost("*")
                    .setPermission("ALLOW")
                    .setOperation("READ")
                    .setResourceType("TOPIC")
                    .setPatternType("LITERAL")
                    .setName("other");
            var _ = admin.admin()
                    .call(
                            AccessServiceGrpc.getChangeAclsMethod(),
                            ChangeAclsRequest.newBuilder().addAdd(allow).build());
            stream.write(request.setBatch(Batches.of("too large")).build());

            assertThat(stream.read().getError().getCode()).isEqualTo(ErrorCode.ERROR_CODE_RECORD_TOO_LARGE);
            stream.halfClose();
        }
    }
}
