/** The sockets of the Kafka ports: framing, limits, authentication, and the table of requests. Start at {@code KafkaConnection}. */
@NullMarked
package io.walnut.node.kafka.wire;

import org.jspecify.annotations.NullMarked;
