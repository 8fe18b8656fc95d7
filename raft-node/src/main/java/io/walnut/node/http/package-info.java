/**
 * The HTTP port of a node, with health probes, metrics for Prometheus, the files of the console, and the way to its API.
 *
 * <p>{@code /livez} fails if the process must be restarted, {@code /startupz} until the node has started, and {@code /readyz}
 * while it should not receive requests. Only this package serves HTTP.
 */
@NullMarked
package io.walnut.node.http;

import org.jspecify.annotations.NullMarked;
