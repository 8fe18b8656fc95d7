package io.walnut.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.walnut.client.ClusterMembers;
import io.walnut.client.CursorMove;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The first attempt of a change takes effect, but its answer is lost. */
@Tag("full")
class LostAnswerTest {
    private static Members members;
    private static Walnut other;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        members = new Members(3);
        members.startAll(directory);
        other = Walnut.connect(members.endpoints());
    }

    @AfterAll
    static void stop() {
        other.close();
        members.close();
    }

    @Test
    void theNextLeaderRecognisesARepeatedCreation() {
        Runnable failover = () -> new ClusterMembers(other).transferLeader("");
        losing("CreateLog", failover, walnut -> walnut.createLog("log"));
        losing(
                "CreatePartitions",
                failover,
                walnut -> walnut.partitioned("topic").create(2, LogSettings.KEEP_ALL));
    }

    @Test
    void theLogOfAnotherClientIsAConflict() {
        Runnable replace = () -> {
            other.delete("taken");
            other.createLog("taken");
        };
        assertThatThrownBy(() -> losing("CreateLog", replace, walnut -> walnut.createLog("taken")))
                .isInstanceOf(WalnutException.LogExists.class);
        other.partitioned("theirs").create(2, LogSettings.KEEP_ALL);
        assertThatThrownBy(() -> other.partitioned("theirs").create(2, LogSettings.KEEP_ALL))
                .isInstanceOf(WalnutException.LogExists.class);
    }

    @Test
    void otherChangesSucceedWhenRepeated() {
        other.createLog("a");
        other.append("a", Record.of(new byte[1]));
        var lease = other.leaseCursor("a", "reader", "owner", Duration.ofMinutes(5));
        losing(
                "CommitCursor",
                () -> {},
                walnut -> walnut.commitCursor(CursorMove.of("a", "reader", 0, 1).under(lease)));
        losing("LeaseCursor", () -> {}, walnut -> walnut.release(lease));
        losing("FenceLog", () -> {}, walnut -> walnut.fence("a", 1));
        losing("TrimLog", () -> {}, walnut -> walnut.trim("a", 1));
        losing("SealLog", () -> {}, walnut -> walnut.seal("a"));
        losing("DeleteLog", () -> {}, walnut -> walnut.delete("a"));
        other.partitioned("a").create(2, LogSettings.KEEP_ALL);
        losing("DeletePartitions", () -> {}, walnut -> walnut.partitioned("a").delete());
    }

    private static void losing(String call, Runnable beforeRetry, Consumer<Walnut> change) {
        var loss = new Loss(call, beforeRetry, new AtomicBoolean());
        try (Walnut walnut = Walnut.builder()
                .endpoints(members.endpoints())
                .interceptor(loss)
                .build()) {
            change.accept(walnut);
        }
        assertThat(loss.happened).isTrue();
    }

    private record Loss(String call, Runnable beforeRetry, AtomicBoolean happened) implements ClientInterceptor {
        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                @Override
                public void start(Listener<R> listener, Metadata headers) {
                    super.start(call.equals(method.getBareMethodName()) ? lossy(listener) : listener, headers);
                }
            };
        }

        private <R> ClientCall.Listener<R> lossy(ClientCall.Listener<R> listener) {
            return new SimpleForwardingClientCallListener<>(listener) {
                @Override
                public void onClose(Status status, Metadata trailers) {
                    boolean lost = status.isOk() && !happened.getAndSet(true);
                    if (lost) {
                        beforeRetry.run();
                    }
                    super.onClose(lost ? Status.DEADLINE_EXCEEDED : status, trailers);
                }
            };
        }
    }
}
