package io.walnut.cli.backup;

import io.grpc.MethodDescriptor;

/** Makes the calls of a restore, as {@code Admin.call} does. */
interface ClusterCalls {
    <Q, R> R call(MethodDescriptor<Q, R> method, Q request);
}
