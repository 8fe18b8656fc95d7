/**
 * The members of the cluster as Kafka brokers. Each node knows only its own advertised addresses and rack, and announces them to the
 * others over the peer port. Start at {@link io.walnut.node.kafka.broker.Brokers}.
 */
@NullMarked
package io.walnut.node.kafka.broker;

import org.jspecify.annotations.NullMarked;
