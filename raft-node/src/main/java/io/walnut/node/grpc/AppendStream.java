package io.walnut.node.grpc;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.walnut.node.service.append.AppendOperations;
import io.walnut.node.service.append.AppendSequence;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendStreamResponse;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * One AppendStream call. Responses are sent in the order of the requests. The stream accepts another request only if the batches
 * before it are within the node's budget, not too many are unanswered, and the client reads its responses. Otherwise it pauses,
 * and HTTP/2 flow control stops the client.
 */
final class AppendStream implements StreamObserver<AppendRequest> {
    private static final int MAX_UNANSWERED = 256;
    private static final int REQUESTED_AHEAD = 8;

    private final AppendSequence appends;
    private final GrpcErrors errors;
    private final ServerCallStreamObserver<AppendStreamResponse> client;

    /** Why a request was not authorized. The call ends with it once the earlier requests are answered, and ignores later ones. */
    private volatile @Nullable ServiceException refusal;

    // Guarded by this.
    private final ArrayDeque<CompletableFuture<AppendStreamResponse>> unanswered = new ArrayDeque<>();
    private int withheld;
    private boolean ending;

    /** Pending calls of {@link #answer}. The thread that raises this from 0 handles them all. */
    private final AtomicInteger answerRequests = new AtomicInteger();

    AppendStream(
            AppendOperations appends,
            CallContext call,
            GrpcErrors errors,
            ServerCallStreamObserver<AppendStreamResponse> client) {
        this.errors = errors;
        this.client = client;
        this.appends = appends.openSequence(call, this::takeNext, client::isCancelled);
        client.disableAutoRequest();
        client.setOnReadyHandler(this::answer);
        // Appends in flight complete on their own, and their responses are dropped. So are deferred requests.
        client.setOnCancelHandler(() -> {});
        client.request(REQUESTED_AHEAD);
    }

    /** Runs in the thread of the socket, and does not block. */
    @Override
    public void onNext(AppendRequest request) {
        if (refusal != null) {
            return;
        }
        CompletableFuture<AppendReceipt> receipt;
        try {
            receipt = appends.append(AppendMessages.batch(request));
        } catch (ServiceException e) {
            refusal = e;
            endAfterResponses();
            return;
        }
        if (appends.lastWasDeferred()) {
            ClientConnection.countUntil(receipt, request.getSerializedSize());
        }
        CompletableFuture<AppendStreamResponse> response = receipt.handle(this::response);
        synchronized (this) {
            unanswered.add(response);
        }
        CompletableFuture<?> _ = response.thenRun(this::answer);
    }

    private AppendStreamResponse response(@Nullable AppendReceipt ok, @Nullable Throwable failure) {
        AppendStreamResponse.Builder response = AppendStreamResponse.newBuilder();
        if (failure != null) {
            response.setError(errors.detail(failure));
        } else if (ok != null) {
            response.setOk(AppendMessages.response(ok));
        }
        return response.build();
    }

    /** Asks the transport for another request, or postpones that until {@link #resume}. */
    private void takeNext() {
        synchronized (this) {
            if (unanswered.size() >= MAX_UNANSWERED || !client.isReady()) {
                withheld++;
                return;
            }
        }
        client.request(1);
    }

    /** Sends the responses whose turn it is. Never blocks, because the thread that applies entries also calls it. */
    private void answer() {
        if (answerRequests.getAndIncrement() != 0) {
            return;
        }
        int seen = 1;
        do {
            for (AppendStreamResponse next = next(); next != null; next = next()) {
                client.onNext(next);
            }
            resume();
            seen = answerRequests.addAndGet(-seen);
        } while (seen != 0);
    }

    private synchronized @Nullable AppendStreamResponse next() {
        CompletableFuture<AppendStreamResponse> head = unanswered.peek();
        if (head == null || !head.isDone() || client.isCancelled() || !client.isReady()) {
            return null;
        }
        unanswered.remove();
        return head.join();
    }

    private void resume() {
        int request = 0;
        boolean ended;
        synchronized (this) {
            if (unanswered.size() < MAX_UNANSWERED && client.isReady()) {
                request = withheld;
                withheld = 0;
            }
            ended = ending && unanswered.isEmpty();
            ending &= !ended;
        }
        if (client.isCancelled()) {
            return;
        }
        if (request > 0) {
            client.request(request);
        }
        if (ended) {
            ServiceException refused = refusal;
            if (refused == null) {
                client.onCompleted();
            } else {
                client.onError(errors.status(refused));
            }
        }
    }

    @Override
    public void onError(Throwable failure) {
        // The client has gone. Appends in flight complete on their own.
    }

    @Override
    public void onCompleted() {
        if (refusal == null) {
            endAfterResponses();
        }
    }

    private void endAfterResponses() {
        synchronized (this) {
            ending = true;
        }
        answer();
    }
}
