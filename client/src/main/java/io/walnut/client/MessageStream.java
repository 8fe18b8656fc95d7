package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ClientResponseObserver;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A stream of messages from a node. It buffers only a few; the node waits until they have been taken. */
final class MessageStream<Q, R> implements ClientResponseObserver<Q, R>, AutoCloseable {
    private static final int BUFFERED_MESSAGES = 4;

    /** A message, or the end of the stream, with a failure unless the node ended it properly. */
    record Event<R>(@Nullable R message, @Nullable Throwable failure) {
        boolean isEnd() {
            return message == null;
        }
    }

    private final BlockingQueue<Event<R>> events = new LinkedBlockingQueue<>();
    private volatile @Nullable ClientCallStreamObserver<Q> call;
    private volatile Runnable onMessage = () -> {};

    /**
     * Starts the call, once.
     *
     * @param arrived runs when a message arrives, which may be long before it is taken. It must not block
     */
    void start(Channel channel, MethodDescriptor<Q, R> method, Q request, Runnable arrived) {
        onMessage = arrived;
        ClientCalls.asyncServerStreamingCall(channel.newCall(method, CallOptions.DEFAULT), request, this);
    }

    /** Returns the next event, or null if none came in time. */
    @Nullable
    Event<R> poll(long nanos) throws InterruptedException {
        Event<R> event = events.poll(nanos, TimeUnit.NANOSECONDS);
        ClientCallStreamObserver<Q> open = call;
        if (event != null && !event.isEnd() && open != null) {
            open.request(1);
        }
        return event;
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<Q> requestStream) {
        requestStream.disableAutoRequestWithInitial(BUFFERED_MESSAGES);
        call = requestStream;
    }

    @Override
    public void onNext(R message) {
        onMessage.run();
        events.add(new Event<>(message, null));
    }

    @Override
    public void onError(Throwable failure) {
        events.add(new Event<>(null, failure));
    }

    @Override
    public void onCompleted() {
        events.add(new Event<>(null, null));
    }

    @Override
    public void close() {
        ClientCallStreamObserver<Q> open = call;
        if (open != null) {
            open.cancel("closed by the reader", Status.CANCELLED.asException());
        }
        events.add(new Event<>(null, Status.CANCELLED.asException()));
    }
}
