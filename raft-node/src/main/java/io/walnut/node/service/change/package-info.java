/** Trims, deletes, alters and fences, each for logs and for topics, and for all protocols. */
@NullMarked
package io.walnut.node.service.change;

import org.jspecify.annotations.NullMarked;
