/**
 * The workload {@code kafka}, which uses Kafka's Java client.
 *
 * <pre>
 * IdempotentClient ----+--&gt; topic input --&gt; ProcessingClient --&gt; topic output
 * TransactionalClient -+         +--------&gt; ConsumingClient &lt;--------+
 * </pre>
 */
@NullMarked
package io.walnut.chaos.workload.kafka;

import org.jspecify.annotations.NullMarked;
