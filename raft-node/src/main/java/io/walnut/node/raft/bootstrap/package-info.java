/**
 * Writes the directory of a member while no node runs on it: promotes embedded logs to a cluster, and builds a member from a backup
 * or a standby. Commands use this package; a running node does not.
 */
@NullMarked
package io.walnut.node.raft.bootstrap;

import org.jspecify.annotations.NullMarked;
