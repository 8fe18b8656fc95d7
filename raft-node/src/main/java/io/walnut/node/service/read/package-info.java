/** Reads and follows logs and topics. */
@NullMarked
package io.walnut.node.service.read;

import org.jspecify.annotations.NullMarked;
