package io.walnut.node.grpc;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import io.grpc.Metadata;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.MetadataUtils;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.SecureCluster;
import io.walnut.node.service.InMemoryGroup;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ClientTokenTest {
    @Test
    void aTokenAdmitsHealthChecksUntilItIsWithdrawn(@TempDir Path directory) throws Exception {
        String permissions = "rights: [{who: client:probe, verbs: status}]\n";
        NodeMetrics metrics = new NodeMetrics();
        AtomicLong aheadSeconds = new AtomicLong();
        try (SecureCluster files = new SecureCluster(
                        directory,
                        1,
                        permissions + "tokens: [{who: client:probe, sha256: "
                                + Hashing.sha256().hashString("secret", UTF_8) + "}]");
                InMemoryGroup group = new InMemoryGroup();
                AccessControl access = AccessControl.start(
                        files.config(1, Map.of("audit.file", "none")),
                        metrics,
                        () -> Instant.now().plusSeconds(aheadSeconds.get()));
                var _ = GrpcServer.start(
                        files.config(1, Map.of()),
                        group.service(files.config(1, Map.of()), metrics),
                        metrics,
                        access,
                        1 << 20)) {
            Metadata headers = new Metadata();
            headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer secret");
            var health = HealthGrpc.newBlockingStub(files.channel(files.anonymous()))
                    .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
            for (int i = 0; i <= ClientPort.UNAUTHENTICATED_CALLS; i++) {
                assertThat(health.watch(HealthCheckRequest.getDefaultInstance()))
                        .hasNext();
            }

            files.access(permissions);
            await("the connection is closed", () -> {
                aheadSeconds.addAndGet(11);
                return metrics.registry()
                        .gauge("walnut_connections_open")
                        .getValue()
                        .equals(0);
            });
        }
    }
}
