/** Converts between Kafka's record batches and Walnut's. */
@NullMarked
package io.walnut.node.kafka.records;

import org.jspecify.annotations.NullMarked;
