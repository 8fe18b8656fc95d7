package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** During an upgrade, a client can meet a node of the first release, which ignores fields that it does not know. */
class OldNodeTest {
    private static final class OldNode extends LogServiceGrpc.LogServiceImplBase {
        @Override
        public void describeLog(DescribeLogRequest request, StreamObserver<DescribeLogResponse> client) {
            client.onNext(DescribeLogResponse.getDefaultInstance());
            client.onCompleted();
        }

        @Override
        public StreamObserver<AppendRequest> appendStream(StreamObserver<AppendStreamResponse> client) {
            return new StreamObserver<>() {
                @Override
                public void onNext(AppendRequest request) {
                    var answer = AppendStreamResponse.newBuilder()
                            .setOk(AppendResponse.newBuilder().setNextOffset(1));
                    if (request.getLog().isEmpty()) {
                        answer.setError(ErrorDetail.newBuilder()
                                .setCode(ErrorCode.ERROR_CODE_INVALID_ARGUMENT)
                                .setMessage("log name is empty"));
                    }
                    client.onNext(answer.build());
                }

                @Override
                public void onError(Throwable failure) {}

                @Override
                public void onCompleted() {}
            };
        }
    }

    @Test
    void aConditionIsNotIgnoredAndACursorIsNotTakenForAbsent() throws IOException {
        String name = InProcessServerBuilder.generateName();
        SimulatedClock clock = new SimulatedClock();
        Server node = InProcessServerBuilder.forName(name)
                .executor(clock.executor())
                .addService(new OldNode())
                .build()
                .start();
        try (Walnut walnut = clock.inProcess(Walnut.builder())
                .deadline(Duration.ofSeconds(2))
                .channels(endpoint -> InProcessChannelBuilder.forName(name)
                        .executor(clock.executor())
                        .build())
                .build()) {
            assertThatExceptionOfType(WalnutException.Unavailable.class)
                    .isThrownBy(() -> walnut.cursor("log", "reader"))
                    .withMessageContaining("upgrade all nodes");
            assertThatExceptionOfType(WalnutException.Unavailable.class)
                    .isThrownBy(() -> walnut.append("log", AppendCondition.endsAt(5), Record.of(new byte[1])))
                    .withMessageContaining("upgrade all nodes");
        } finally {
            node.shutdownNow();
        }
    }
}
