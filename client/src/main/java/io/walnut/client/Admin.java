package io.walnut.client;

import io.grpc.MethodDescriptor;

/** Makes the unary calls of the Protobuf package {@code walnut.admin.v1}, with which operators run a cluster. Thread-safe. */
public final class Admin {
    private final RetryingCaller caller;

    Admin(ClusterAccess cluster) {
        this.caller = new RetryingCaller(cluster);
    }

    /** Makes a call that is safe to repeat. Finds the leader if the call needs it, and retries until the client's deadline. */
    public <Q, R> R call(MethodDescriptor<Q, R> method, Q request) {
        return caller.call(method, request);
    }

    /** Makes one attempt at the node with this client address. */
    public <Q, R> R callAt(String endpoint, MethodDescriptor<Q, R> method, Q request) {
        return caller.callAt(method, request, Endpoints.parseOne(endpoint));
    }
}
