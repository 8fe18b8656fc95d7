/**
 * Decides, on the leader, which records and producers are no longer needed, and proposes the commands that remove them on every
 * member. Start at {@link io.walnut.node.retention.RetentionScheduler}.
 */
@NullMarked
package io.walnut.node.retention;

import org.jspecify.annotations.NullMarked;
