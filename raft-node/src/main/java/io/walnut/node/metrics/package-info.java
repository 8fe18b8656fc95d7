/**
 * The metrics, spans and JFR events of a node, which the other packages update. Imports no other package of the node.
 *
 * <pre>
 *   Metric (names, help) --> NodeMetrics (values) --> Exposition --> /metrics
 *   Tracing --> TracedAppend (one batch) --> AppendTrace (its entry) --> spans by OTLP, JFR
 * </pre>
 */
@NullMarked
package io.walnut.node.metrics;

import org.jspecify.annotations.NullMarked;
