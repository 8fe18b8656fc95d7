package io.walnut.node;

import static io.walnut.node.CommandResult.run;
import static io.walnut.testing.Await.awaitPresent;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import io.walnut.cli.cluster.ClusterHash;
import io.walnut.cli.cluster.HashCommand;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.vote.TermFingerprint;
import io.walnut.protocol.admin.v1.HashRequest;
import io.walnut.protocol.admin.v1.HashResponse;
import io.walnut.protocol.admin.v1.HashServiceGrpc;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ClusterHashTest {
    @TempDir
    Path directory;

    @Test
    void theHashCoversTheLiveRecordsHoweverTheyAreDivided() throws Exception {
        try (StorageCluster cluster = new StorageCluster(directory)) {
            for (String log : List.of("a", "b", "empty", "z")) {
                cluster.walnut.createLog(log);
            }
            // A member stops if an entry in the fingerprint of a term differs, so the altered record comes after those.
            cluster.walnut.createLog("filler");
            for (int i = 0; i < TermFingerprint.MAX_CHECKSUMS; i++) {
                cluster.append("filler", i, 10);
            }
            cluster.walnut.delete("filler");
            cluster.append("a", 0, 10);
            String one = hash(cluster).hash();
            cluster.walnut.append("b", Record.of(new byte[1]), Record.of(new byte[1]), Record.of(new byte[1]));
            cluster.append("z", 0, 10);
            cluster.walnut.trim("b", 1);

            ClusterHash.Member whole = hash(cluster).members().getFirst();
            assertThat(whole.records()).isEqualTo(4);
            assertThat(whole.hash()).isNotEqualTo(one);
            List<HashResponse> parts = new ArrayList<>();
            HashRequest.Builder next = HashRequest.newBuilder().setMaxBytes(1);
            do {
                parts.add(cluster.walnut.admin().call(HashServiceGrpc.getHashMethod(), next.build()));
                next.setFrom(parts.getLast().getNext()).setIndex(parts.getLast().getIndex());
                cluster.append("z", parts.size(), 10);
            } while (!next.getFrom().getLog().isEmpty());
            assertThat(parts).hasSizeGreaterThan(3);
            assertThat(parts.stream().mapToLong(HashResponse::getLow).sum()).isEqualTo(whole.low());

            cluster.walnut.trim("b", 3);
            cluster.walnut.delete("z");
            assertThat(hash(cluster).hash()).isEqualTo(one);
            cluster.stop(3);
            alterWithGoodChecksums(cluster.group(3).resolve("wal"));
            cluster.start(3);
            cluster.awaitReady();
            assertThat(hash(cluster).agrees()).isFalse();
            assertThat(run(cluster, HashCommand::new)).satisfies(ran -> {
                assertThat(ran.exitCode()).isEqualTo(ExitCode.DAMAGED);
                assertThat(ran.output()).containsPattern("n1 +1 +" + one).contains("different records");
            });
        }
    }

    /** Aborted transactions and the compaction of committed offsets do that all the time. */
    @Test
    void theComparisonEndsWhileNewRecordsKeepBeingRemoved() throws Exception {
        try (StorageCluster cluster = new StorageCluster(directory)) {
            cluster.walnut.createLog("busy");
            cluster.walnut.createLog("kept");
            cluster.append("kept", 0, 10);
            String expected = hash(cluster).hash();
            ClientInterceptor replacesTheRecord = new ClientInterceptor() {
                @Override
                public <Q, R> ClientCall<Q, R> interceptCall(
                        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                    if (method.getFullMethodName()
                            .equals(HashServiceGrpc.getHashMethod().getFullMethodName())) {
                        cluster.walnut.trim(
                                "busy",
                                cluster.walnut
                                        .append("busy", Record.of(new byte[1]))
                                        .firstOffset());
                    }
                    return next.newCall(method, options);
                }
            };

            try (Walnut walnut = Walnut.builder()
                    .endpoints(cluster.members.endpoints())
                    .interceptor(replacesTheRecord)
                    .build()) {
                assertThat(ClusterHash.of(walnut).hash()).isEqualTo(expected);
            }
        }
    }

    private static void alterWithGoodChecksums(Path directory) throws IOException {
        try (Wal wal = Wal.open(directory, WalOptions.defaults())) {
            var _ = wal.sealedFiles()
                    .replace(
                            new LsnRange(0, wal.endLsn()),
                            lsn -> {
                                String bytes = StandardCharsets.ISO_8859_1
                                        .decode(wal.read(lsn).payload())
                                        .toString();
                                return new WalRecord(
                                        lsn,
                                        wal.tag(lsn),
                                        StandardCharsets.ISO_8859_1.encode(bytes.replace("<a:0>", "<a:1>")));
                            },
                            null);
        }
    }

    /** Returns the hashes once every member has answered, which it cannot during an election. */
    private static ClusterHash hash(StorageCluster cluster) {
        return awaitPresent(
                "all members have a hash",
                () -> Optional.of(ClusterHash.of(cluster.walnut))
                        .filter(hash -> hash.members().stream().allMatch(member -> member.failure() == null)));
    }
}
