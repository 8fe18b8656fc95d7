/**
 * Compares Walnut with Kafka; chaos-tests/kafka-clients/README.md has the method. It is among the tests, so that Kafka's server stays out of
 * everything that is published.
 *
 * <pre>
 * CompareCommand -> ContenderRun -> RowLoads -> ClientDriver -> ComparedCluster
 *                        |
 *                  RowMeasurement -> ComparisonReport
 * </pre>
 */
@NullMarked
package io.walnut.chaos.compare;

import org.jspecify.annotations.NullMarked;
