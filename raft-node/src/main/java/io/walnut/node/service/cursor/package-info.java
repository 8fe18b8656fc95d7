/** Cursors, their leases and their lag. */
@NullMarked
package io.walnut.node.service.cursor;

import org.jspecify.annotations.NullMarked;
