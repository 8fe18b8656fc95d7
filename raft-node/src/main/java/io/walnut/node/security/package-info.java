/** Decides who a caller is and what it may do, for gRPC, HTTP and other nodes alike. Start at {@link io.walnut.node.security.AccessControl}. */
@NullMarked
package io.walnut.node.security;

import org.jspecify.annotations.NullMarked;
