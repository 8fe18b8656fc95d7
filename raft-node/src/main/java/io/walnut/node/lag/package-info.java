/** Measures the lag of all cursors in the background, and keeps the worst ones for metrics and the console. Start at {@link io.walnut.node.lag.LagMonitor}. */
@NullMarked
package io.walnut.node.lag;

import org.jspecify.annotations.NullMarked;
