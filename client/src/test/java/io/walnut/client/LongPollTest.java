package io.walnut.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LongPollTest {
    private static final String LEADER = "leader:7420";
    private static final String FOLLOWER = "follower:7420";

    private final String prefix = InProcessServerBuilder.generateName();

    @ParameterizedTest
    @ValueSource(strings = {LEADER, FOLLOWER})
    void aCallThatAsksTheLeaderToWaitDoesNotReportAWait(String endpoint) throws IOException {
        List<String> said = new CopyOnWriteArrayList<>();
        List<Server> servers = List.of(start(LEADER), start(FOLLOWER));
        try (Walnut walnut = Walnut.builder()
                .endpoints(endpoint)
                .channels(to -> InProcessChannelBuilder.forName(prefix + to).build())
                .onWait(said::add)
                .build()) {
            assertThat(walnut.partitioned("t").routing.refresh(Duration.ofMillis(1_500), 2))
                    .containsExactly("t/0", "t/1");
            assertThat(said).isEmpty();
        } finally {
            servers.forEach(Server::shutdownNow);
        }
    }

    private Server start(String endpoint) throws IOException {
        var logs = new LogServiceGrpc.LogServiceImplBase() {
            @Override
            public void describeLog(DescribeLogRequest request, StreamObserver<DescribeLogResponse> client) {
                if (endpoint.equals(FOLLOWER)) {
                    client.onError(FakeCluster.error(ErrorDetail.newBuilder()
                            .setCode(ErrorCode.ERROR_CODE_NOT_LEADER)
                            .setLeaderAddress(LEADER)
                            .build()));
                    return;
                }
                CompletableFuture.delayedExecutor(request.getWaitMs(), MILLISECONDS)
                        .execute(() -> {
                            client.onNext(DescribeLogResponse.newBuilder()
                                    .setPartitions(2)
                                    .build());
                            client.onCompleted();
                        });
            }
        };
        return InProcessServerBuilder.forName(prefix + endpoint)
                .addService(logs)
                .build()
                .start();
    }
}
