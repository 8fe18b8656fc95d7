package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ClientResponseObserver;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One stream of appends to one node, opened by the constructor. Guarded by the pipeline's lock, except for the callbacks. */
final class AppendCall implements ClientResponseObserver<AppendRequest, AppendStreamResponse> {
    /** Receives the answers in order, in threads of the transport. */
    interface Listener {
        void answered(AppendCall from, AppendStreamResponse response);

        /**
         * The node or the transport has ended the stream.
         *
         * @param leaderAddress the leader according to the node; empty if it named none
         */
        void ended(AppendCall from, WalnutException failed, String leaderAddress);
    }

    /** Asking gRPC for each answer would wake the thread of the socket each time. */
    private static final int ANSWERS_PER_REQUEST = 256;

    private final String endpoint;
    private final ClusterAccess cluster;
    private final Listener listener;
    private final SentTracer tracer = new SentTracer();
    private volatile boolean refused;
    private long answers; // owned by the callbacks
    private @Nullable ClientCallStreamObserver<AppendRequest> requests;

    AppendCall(String endpoint, ClusterAccess cluster, Listener listener) {
        this.endpoint = endpoint;
        this.cluster = cluster;
        this.listener = listener;
        ClientCalls.asyncBidiStreamingCall(
                cluster.transport()
                        .channel(endpoint)
                        .newCall(LogServiceGrpc.getAppendStreamMethod(), tracer.on(CallOptions.DEFAULT)),
                this);
    }

    String endpoint() {
        return endpoint;
    }

    /** Returns whether anything sent on this stream may have reached a node. Certain only after {@link #cancel} or the end. */
    boolean sent() {
        return tracer.sent() && !refused;
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<AppendRequest> requestStream) {
        requests = requestStream;
        requestStream.disableAutoRequestWithInitial(2 * ANSWERS_PER_REQUEST);
    }

    void send(AppendRequest request) {
        ClientCallStreamObserver<AppendRequest> open = requests;
        if (open != null) {
            boolean conditional = request.hasExpectedOffset() || request.getWriterEpoch() != 0;
            open.onNext(
                    conditional
                            ? request.toBuilder()
                                    .clearLog()
                                    .setGuardedLog(request.getLog())
                                    .build()
                            : request);
        }
    }

    void cancel() {
        ClientCallStreamObserver<AppendRequest> open = requests;
        if (open != null) {
            open.cancel("the client ended the stream", null);
        }
    }

    @Override
    public void onNext(AppendStreamResponse response) {
        if (++answers % ANSWERS_PER_REQUEST == 0) {
            Objects.requireNonNull(requests).request(ANSWERS_PER_REQUEST);
        }
        listener.answered(this, response);
    }

    @Override
    public void onError(Throwable failed) {
        Status status = Status.fromThrowable(failed);
        Metadata trailers = failed instanceof StatusRuntimeException e
                ? e.getTrailers()
                : failed instanceof StatusException e ? e.getTrailers() : null;
        ErrorDetail detail = trailers == null ? null : trailers.get(ClientErrors.TRAILER);
        WalnutException failure = cluster.transport()
                .failure(
                        status,
                        trailers,
                        tracer.sent(),
                        endpoint,
                        cluster.router().knowsNoneBut(endpoint));
        // A node that refuses the caller has answered every request that it applied.
        refused = (detail == null || ClientErrors.isRefusal(failure)) && !failure.mayHaveBeenApplied();
        listener.ended(this, failure, detail == null ? "" : detail.getLeaderAddress());
    }

    @Override
    public void onCompleted() {
        listener.ended(this, ClientErrors.unknown(endpoint + " ended the stream", null), "");
    }
}
