/**
 * Sends the same generated requests to Walnut and to Apache Kafka, and compares the answers. Start at {@code Comparison}.
 *
 * <pre>
 * *Steps --&gt; KafkaSide (one for each system) --&gt; Observation --&gt; Mismatch --&gt; Difference, or a failure
 * </pre>
 */
package io.walnut.chaos.differential;
