/** The gRPC services for operators. */
@NullMarked
package io.walnut.node.rpc.admin;

import org.jspecify.annotations.NullMarked;
