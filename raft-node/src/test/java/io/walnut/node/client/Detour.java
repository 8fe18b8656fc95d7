package io.walnut.node.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Stands between a client and its node, and delays requests or loses answers as a network can. */
final class Detour implements ClientInterceptor {
    private final List<Runnable> delayed = new ArrayList<>();
    private final List<Object> requests = new ArrayList<>();
    private boolean holding;
    private volatile boolean losing;

    synchronized void holdRequests() {
        holding = true;
    }

    void loseAnswers() {
        losing = true;
    }

    /** Lets everything pass again, beginning with the held requests of calls that still wait. Returns all that were held. */
    synchronized List<Object> release() {
        holding = false;
        losing = false;
        delayed.forEach(Runnable::run);
        delayed.clear();
        List<Object> held = List.copyOf(requests);
        requests.clear();
        return held;
    }

    private synchronized void pass(@Nullable Object request, Runnable step) {
        if (!holding) {
            step.run();
            return;
        }
        delayed.add(step);
        if (request != null) {
            requests.add(request);
        }
    }

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
            private boolean cancelled; // guarded by the detour

            @Override
            public void start(Listener<R> listener, Metadata headers) {
                super.start(lossy(listener), headers);
            }

            @Override
            public void sendMessage(Q request) {
                pass(request, () -> {
                    if (!cancelled) {
                        super.sendMessage(request);
                    }
                });
            }

            @Override
            public void halfClose() {
                pass(null, () -> {
                    if (!cancelled) {
                        super.halfClose();
                    }
                });
            }

            @Override
            public void cancel(@Nullable String message, @Nullable Throwable cause) {
                synchronized (Detour.this) {
                    cancelled = true;
                }
                super.cancel(message, cause);
            }
        };
    }

    private <R> ClientCall.Listener<R> lossy(ClientCall.Listener<R> listener) {
        return new SimpleForwardingClientCallListener<>(listener) {
            private boolean lost;

            @Override
            public void onMessage(R answer) {
                lost |= losing;
                if (!lost) {
                    super.onMessage(answer);
                }
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
                super.onClose(lost ? Status.UNAVAILABLE : status, trailers);
            }
        };
    }
}
