package io.walnut.node.grpc;

import io.walnut.client.ClusterStatus;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.util.function.Predicate;

/** A node's answer to the call {@code Status}, for those that carry it by other means than gRPC. */
public final class StatusBytes {
    private StatusBytes() {}

    public static byte[] of(NodeLogs logs) {
        return logs.status().toByteArray();
    }

    /** Returns the status as a client would see it, but names the oldest log only if {@code visible} accepts it. */
    public static ClusterStatus parse(byte[] bytes, Predicate<String> visible) throws IOException {
        StatusResponse.Builder status = StatusResponse.newBuilder().mergeFrom(bytes);
        if (status.hasDisk() && !visible.test(status.getDisk().getOldestLog())) {
            status.getDiskBuilder().clearOldestLog();
        }
        return ClusterStatus.parse(status.build().toByteArray());
    }
}
