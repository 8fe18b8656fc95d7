/** Handles the bytes of messages without copying them, for the client and the node. */
@NullMarked
package io.walnut.bytes;

import org.jspecify.annotations.NullMarked;
