/** Idempotent producers, and Kafka's transactions. */
@NullMarked
package io.walnut.node.service.producer;

import org.jspecify.annotations.NullMarked;
