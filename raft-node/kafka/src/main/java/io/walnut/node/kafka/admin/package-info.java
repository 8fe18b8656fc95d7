/**
 * Answers Metadata, and the AdminClient's requests about topics, settings and the cluster. Start at {@link
 * io.walnut.node.kafka.admin.AdminApis}.
 *
 * <pre>
 *  query  --&gt; any node: read barrier, then its own view
 *  change --&gt; any node --(peer port)--&gt; leader: permission, one Raft entry for each topic, audit log
 * </pre>
 */
@NullMarked
package io.walnut.node.kafka.admin;

import org.jspecify.annotations.NullMarked;
