/**
 * The read-only JSON API at the HTTP port, on which the console is built. Start at {@link io.walnut.node.http.api.Api}.
 *
 * <pre>
 * HttpPort -&gt; Api: origin, route, rule, parameters, limits -&gt; ClusterRoutes -&gt; StatusPoll -&gt; the other members
 *                                                          -&gt; LogRoutes     -&gt; NodeService
 * </pre>
 *
 * <p>This package knows neither Netty nor gRPC, and reaches logs and the cluster only through {@code io.walnut.node.service}.
 *
 * <p>The console asks only the node that served it, and that node asks the other members at their peer ports. A page that asked
 * every member itself would need CORS, and a route and credentials for each node. The price is that a page sees only what its
 * node sees.
 *
 * <p>Without TLS, logs are shown only with {@code http.console: all}. A loopback address does not prove that records may be
 * shown, because an operator may have published the port for its metrics through a proxy on the same machine. Probes and metrics
 * are exempt from the check of the {@code Host} header, because monitoring systems may reach them under any name.
 */
@NullMarked
package io.walnut.node.http.api;

import org.jspecify.annotations.NullMarked;
