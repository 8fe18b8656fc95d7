package io.walnut.node.grpc.admin;

import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.walnut.protocol.admin.v1.ImportStateRequest;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import io.walnut.protocol.admin.v1.RestoreTarget;

/** Makes the calls of a restore, as {@code Admin.call} does. */
public interface ClusterCalls {
    int STATE_PART_BYTES = 1 << 20;

    <Q, R> R call(MethodDescriptor<Q, R> method, Q request);

    /** Sends the state of a log in parts. */
    default void importState(RestoreTarget target, long logId, byte[] state) {
        for (int position = 0; position < state.length; position += STATE_PART_BYTES) {
            var _ = call(
                    RecoveryServiceGrpc.getImportStateMethod(),
                    ImportStateRequest.newBuilder()
                            .setTarget(target)
                            .setLogId(logId)
                            .setPosition(position)
                            .setState(ByteString.copyFrom(
                                    state, position, Math.min(STATE_PART_BYTES, state.length - position)))
                            .build());
        }
    }
}
