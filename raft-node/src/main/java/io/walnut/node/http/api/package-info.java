/**
 * The read-only JSON API at the HTTP port, on which the console is built. Start at {@link io.walnut.node.http.api.Api}.
 *
 * <pre>
 * HttpPort -&gt; Api: origin, route, rule, parameters, limits -&gt; ClusterRoutes -&gt; Survey -&gt; the other members
 *                                                          -&gt; LogRoutes     -&gt; NodeLogs
 * </pre>
 *
 * <p>This package knows neither Netty nor gRPC.
 */
@NullMarked
package io.walnut.node.http.api;

import org.jspecify.annotations.NullMarked;
