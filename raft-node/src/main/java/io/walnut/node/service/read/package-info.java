/** Reads and follows logs and topics, and gets keys. */
@NullMarked
package io.walnut.node.service.read;

import org.jspecify.annotations.NullMarked;
