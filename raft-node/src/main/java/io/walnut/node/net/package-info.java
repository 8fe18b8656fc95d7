/** What all ports have in common: TLS, and the limits for connections. Start at {@link io.walnut.node.net.ConnectionGate}. */
@NullMarked
package io.walnut.node.net;

import org.jspecify.annotations.NullMarked;
