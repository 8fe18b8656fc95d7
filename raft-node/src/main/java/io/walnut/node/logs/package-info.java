/**
 * What a node does with the records of named logs, whatever protocol asked for it.
 *
 * <pre>
 *   append --&gt; Quota --&gt; BatchCompression --&gt; Raft log
 *   read   &lt;-- Pages (gaps, filters) &lt;------- index and Raft log
 *   leader:    Upkeep --&gt; Expire, and KeyCompaction --&gt; Compact      commands that every member applies
 * </pre>
 */
@NullMarked
package io.walnut.node.logs;

import org.jspecify.annotations.NullMarked;
