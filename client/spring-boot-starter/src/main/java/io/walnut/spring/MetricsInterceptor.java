package io.walnut.spring;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoUtils;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.walnut.protocol.v1.AppendAllResponse;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.ReadResponse;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Times each request until its first answer, and counts records. Micrometer's own interceptor times whole calls, which says
 * nothing about appends, because they share a long-lived stream.
 */
final class MetricsInterceptor implements ClientInterceptor {
    private static final Metadata.Key<ErrorDetail> ERROR =
            Metadata.Key.of("walnut-error-bin", ProtoUtils.metadataMarshaller(ErrorDetail.getDefaultInstance()));

    private final MeterRegistry registry;
    private final Counter appended;
    private final Counter received;

    MetricsInterceptor(MeterRegistry registry) {
        this.registry = registry;
        this.appended = registry.counter("walnut.client.records.appended");
        this.received = registry.counter("walnut.client.records.received");
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        return new MeasuredCall<>(next.newCall(method, options), String.valueOf(method.getBareMethodName()));
    }

    private void countRecords(Object answer) {
        if (answer instanceof AppendResponse append) {
            appended.increment((double) (append.getNextOffset() - append.getFirstOffset()));
        } else if (answer instanceof AppendStreamResponse streamed) {
            countRecords(streamed.getOk());
        } else if (answer instanceof AppendAllResponse all) {
            all.getAppendsList().forEach(this::countRecords);
        } else if (answer instanceof ReadResponse read) {
            read.getBatchesList()
                    .forEach(stored -> received.increment(stored.getBatch().getCount()));
        }
    }

    private static String outcome(ErrorDetail error) {
        return error.getCode().name().replace("ERROR_CODE_", "");
    }

    private final class MeasuredCall<Q, A> extends SimpleForwardingClientCall<Q, A> {
        private final String name;

        /** In the order of the requests, which is that of the answers. The client bounds the requests in flight. */
        private final Queue<Timer.Sample> unanswered = new ConcurrentLinkedQueue<>();

        MeasuredCall(ClientCall<Q, A> call, String name) {
            super(call);
            this.name = name;
        }

        @Override
        public void sendMessage(Q request) {
            unanswered.add(Timer.start(registry));
            super.sendMessage(request);
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
            var measuring = new SimpleForwardingClientCallListener<A>(listener) {
                @Override
                public void onMessage(A answer) {
                    answered(
                            answer instanceof AppendStreamResponse streamed && streamed.hasError()
                                    ? outcome(streamed.getError())
                                    : "OK");
                    countRecords(answer);
                    super.onMessage(answer);
                }

                @Override
                public void onClose(Status status, Metadata trailers) {
                    ErrorDetail error = trailers.get(ERROR);
                    while (!unanswered.isEmpty()) {
                        answered(error == null ? "NO_ANSWER" : outcome(error));
                    }
                    super.onClose(status, trailers);
                }
            };
            super.start(measuring, headers);
        }

        private void answered(String outcome) {
            Timer.Sample sample = unanswered.poll();
            if (sample != null) {
                sample.stop(registry.timer("walnut.client.requests", "call", name, "outcome", outcome));
            }
        }
    }
}
