/**
 * Presents logs as Kafka's topics: their names, ids, partitions and settings. Start at {@link io.walnut.node.kafka.topic.Topics}. Uses
 * only the service layer.
 */
@NullMarked
package io.walnut.node.kafka.topic;

import org.jspecify.annotations.NullMarked;
