/**
 * The read-only JSON API at the HTTP port, on which the console is built. Start at {@link io.walnut.node.http.api.Api}.
 *
 * <pre>
 * HttpPort -&gt; Api: origin, route, rule, parameters, limits -&gt; ClusterRoutes -&gt; StatusPoll -&gt; the other members
 *                                                          -&gt; LogRoutes     -&gt; NodeService
 * </pre>
 *
 * <p>This package knows neither Netty nor gRPC, and reaches logs and the cluster only through {@code io.walnut.node.service}.
 */
@NullMarked
package io.walnut.node.http.api;

import org.jspecify.annotations.NullMarked;
