/** Handles the bytes of messages without copying them. */
@NullMarked
package io.walnut.bytes;

import org.jspecify.annotations.NullMarked;
