/** The Produce request. */
@NullMarked
package io.walnut.node.kafka.produce;

import org.jspecify.annotations.NullMarked;
