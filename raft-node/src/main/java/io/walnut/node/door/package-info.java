/** What the three ports have in common: TLS, and the limits for connections. Start at {@link io.walnut.node.door.Door}. */
@NullMarked
package io.walnut.node.door;

import org.jspecify.annotations.NullMarked;
