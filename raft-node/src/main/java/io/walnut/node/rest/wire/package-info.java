/** HTTP/1.1 for the REST port: sockets, limits on time and memory, and error responses. It knows no routes. Start at {@link io.walnut.node.rest.wire.RestConnection}. */
@NullMarked
package io.walnut.node.rest.wire;

import org.jspecify.annotations.NullMarked;
