package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.Member;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Asks the given nodes in turn until one lists the members of the cluster, so that the client survives their loss. If a given
 * endpoint is not the address of a member, it is asked which node it reaches ({@link AdvertisedAddresses}).
 */
final class MemberDiscovery {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Transport transport;
    private final Router router;

    MemberDiscovery(Transport transport, Router router) {
        this.transport = transport;
        this.router = router;
        router.discovering = true;
    }

    private void refresh(String endpoint) {
        ask(endpoint, status -> {
            addresses(status).forEach(router::learn);
            if (status.getNodeId().equals(status.getLeaderId())) {
                router.retain(addresses(status));
            }
        });
    }

    private static List<String> addresses(StatusResponse status) {
        return status.getMembersList().stream()
                .filter(member -> !isStandby(member))
                .map(member -> Endpoints.normalOrEmpty(member.getClientAddress()))
                .toList();
    }

    /** A standby is far away, and belongs to another cluster after a takeover. It is used only if it is a given endpoint. */
    private static boolean isStandby(Member member) {
        return member.getRole().equals("standby");
    }

    /** Sends the first request and returns. Failures are not reported, because calls of the client run into them too. */
    void start() {
        router.refresh = this::refresh;
        startAt(router.target(), router.given().size() - 1);
    }

    private void startAt(String first, int othersLeft) {
        CompletableFuture<?> unused = status(transport, first).whenComplete((status, failure) -> {
            if (status == null && othersLeft > 0) {
                startAt(router.after(first), othersLeft - 1);
                return;
            }
            if (status != null) {
                accept(first, status);
                identifyOthers(first, status);
            }
            router.discovering = false;
        });
    }

    private void identifyOthers(String first, StatusResponse status) {
        List<String> addresses = addresses(status);
        for (String endpoint : router.given()) {
            if (!endpoint.equals(first) && !addresses.contains(endpoint)) {
                ask(endpoint, answer -> accept(endpoint, answer));
            }
        }
    }

    private void accept(String endpoint, StatusResponse status) {
        for (Member member : status.getMembersList()) {
            if (member.getId().equals(status.getNodeId())) {
                router.reaches(endpoint, member.getClientAddress());
            }
            if (!isStandby(member)) {
                router.learn(member.getClientAddress());
            }
        }
    }

    private void ask(String endpoint, Consumer<StatusResponse> onAnswer) {
        CompletableFuture<?> unused = status(transport, endpoint).thenAccept(onAnswer);
    }

    /** Asks one node once. */
    static CompletableFuture<StatusResponse> status(Transport transport, String endpoint) {
        CompletableFuture<StatusResponse> answer = new CompletableFuture<>();
        try {
            ClientCalls.asyncUnaryCall(
                    transport
                            .channel(endpoint)
                            .newCall(
                                    ClusterServiceGrpc.getStatusMethod(),
                                    transport.clock().withTimeout(CallOptions.DEFAULT, TIMEOUT_NANOS)),
                    StatusRequest.getDefaultInstance(),
                    new StreamObserver<StatusResponse>() {
                        @Override
                        public void onNext(StatusResponse status) {
                            answer.complete(status);
                        }

                        @Override
                        public void onError(Throwable failure) {
                            answer.completeExceptionally(failure);
                        }

                        @Override
                        public void onCompleted() {}
                    });
        } catch (RuntimeException | Error e) { // a bad address, a failing interceptor, or a closed client
            answer.completeExceptionally(e);
        }
        return answer;
    }
}
