/** The requests that read records and look up offsets. Every member answers them. */
@NullMarked
package io.walnut.node.kafka.fetch;

import org.jspecify.annotations.NullMarked;
