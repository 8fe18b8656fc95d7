/** Assembles a node from its parts, as a server or inside a service. */
@NullMarked
package io.walnut.node;

import org.jspecify.annotations.NullMarked;
