/** The gRPC services for operators. */
@NullMarked
package io.walnut.node.grpc.admin;

import org.jspecify.annotations.NullMarked;
