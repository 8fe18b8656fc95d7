/** Serves the logs of a node to Kafka's clients. The subpackages translate requests into calls of the service layer. */
@NullMarked
package io.walnut.node.kafka;

import org.jspecify.annotations.NullMarked;
