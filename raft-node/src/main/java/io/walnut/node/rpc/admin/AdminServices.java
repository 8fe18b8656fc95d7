package io.walnut.node.rpc.admin;

import io.grpc.BindableService;
import io.grpc.stub.StreamObserver;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.rpc.Errors;
import java.util.List;
import java.util.concurrent.Callable;

/** Lists the services for operators. Their handlers run in virtual threads and may block. */
public final class AdminServices {
    private AdminServices() {}

    public static List<BindableService> of(RaftGroupNode group, NodeConfig config, Errors errors) {
        return List.of(new AlarmService(group, errors),
                new SnapshotService(group, config, errors),
                new HashService(group, errors),
                new MemberService(group, errors));
    }

    /** Ends a unary call with the result of the handler, or with its failure. */
    static <A> void answer(Errors errors, StreamObserver<A> client, Callable<A> handler) {
        A answer;
        try {
            answer = handler.call();
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            client.onError(errors.status(e));
            return;
        }
        client.onNext(answer);
        client.onCompleted();
    }
}
