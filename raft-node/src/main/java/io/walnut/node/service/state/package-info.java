/** The two ways to the replicated state: {@code LogReplica} reads it, and {@code LogLeader} changes it. */
@NullMarked
package io.walnut.node.service.state;

import org.jspecify.annotations.NullMarked;
