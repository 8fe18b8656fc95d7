/**
 * Connects the service layer to one Raft group: reads from this node's member, and writes through it while it is the leader. Refuses
 * writes for which the disks or the heaps have no space. Protocols do not use this package.
 */
@NullMarked
package io.walnut.node.service.raft;

import org.jspecify.annotations.NullMarked;
