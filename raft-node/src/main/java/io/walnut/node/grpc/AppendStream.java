package io.walnut.node.grpc;

import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ErrorCode;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One AppendStream call. Responses are sent in the order of the requests. The stream accepts another request only if the batches
 * before it are within the node's budget, not too many are unanswered, and the client reads its responses. Otherwise it pauses,
 * and HTTP/2 flow control stops the client.
 */
final class AppendStream implements StreamObserver<AppendRequest> {
    private static final int MAX_UNANSWERED = 256;
    private static final int REQUESTED_AHEAD = 8;

    private final Appends appends;
    private final GrpcErrors errors;
    private final ServerCallStreamObserver<AppendStreamResponse> client;
    private final @Nullable Deadline deadline;

    /** Completes when all requests so far have been passed on. Owned by {@link #onNext}. */
    private CompletableFuture<?> aside = CompletableFuture.completedFuture(null);

    // Guarded by this.
    private final ArrayDeque<CompletableFuture<AppendStreamResponse>> unanswered = new ArrayDeque<>();
    private int withheld;
    private boolean clientHasEnded;

    /** Pending calls of {@link #answer}. The thread that raises this from 0 handles them all. */
    private final AtomicInteger answerRequests = new AtomicInteger();

    AppendStream(
            Appends appends,
            GrpcErrors errors,
            ServerCallStreamObserver<AppendStreamResponse> client,
            @Nullable Deadline deadline) {
        this.appends = appends;
        this.errors = errors;
        this.client = client;
        this.deadline = deadline;
        client.disableAutoRequest();
        client.setOnReadyHandler(this::answer);
        // Appends in flight complete on their own, and their responses are dropped. So are requests that wait aside.
        client.setOnCancelHandler(() -> {});
        client.request(REQUESTED_AHEAD);
    }

    @Override
    public void onNext(AppendRequest request) {
        CompletableFuture<AppendStreamResponse> response = append(request).handle(this::response);
        synchronized (this) {
            unanswered.add(response);
        }
        CompletableFuture<?> _ = response.thenRun(this::answer);
    }

    /** Runs in the thread of the socket. A request that may have to wait goes to another thread, and later ones queue behind it. */
    @SuppressWarnings("FutureReturnValueIgnored") // the inner future is returned
    private CompletableFuture<AppendResponse> append(AppendRequest request) {
        CompletableFuture<AppendResponse> answer =
                aside.isDone() ? appends.appendAtOnce(request, deadline, this::takeNext) : null;
        if (answer != null) {
            return answer;
        }
        var passedOn = aside.handleAsync(
                (_, _) -> client.isCancelled()
                        ? CompletableFuture.<AppendResponse>failedFuture(
                                RequestException.of(ErrorCode.ERROR_CODE_UNAVAILABLE, "the stream has ended"))
                        : appends.append(request, deadline, this::takeNext),
                Context.current().fixedContextExecutor(Thread::startVirtualThread));
        aside = passedOn;
        answer = passedOn.thenCompose(Function.identity());
        ClientConnection.countUntil(answer, request.getSerializedSize());
        return answer;
    }

    private AppendStreamResponse response(@Nullable AppendResponse ok, @Nullable Throwable failure) {
        AppendStreamResponse.Builder response = AppendStreamResponse.newBuilder();
        if (failure != null) {
            response.setError(errors.detail(failure));
        } else if (ok != null) {
            response.setOk(ok);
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
            ended = clientHasEnded && unanswered.isEmpty();
            clientHasEnded &= !ended;
        }
        if (client.isCancelled()) {
            return;
        }
        if (request > 0) {
            client.request(request);
        }
        if (ended) {
            client.onCompleted();
        }
    }

    @Override
    public void onError(Throwable failure) {
        // The client has gone. Appends in flight complete on their own.
    }

    @Override
    public void onCompleted() {
        synchronized (this) {
            clientHasEnded = true;
        }
        answer();
    }
}
