/**
 * Monitors this member and reacts to its problems.
 *
 * <pre>
 *   HealthMonitor (every 50 ms) -> MemberWatch        slow disk, stalls, contact with the leader
 *                               -> LeadershipPolicy   moves leadership away from a stall, or a slow or full disk
 *                               -> WaitingCalls       ends the calls that wait for a stalled leader
 *                               -> AlarmWatch         the alarms of the cluster
 * </pre>
 *
 * <p>The rest of the node reads the results from {@link io.walnut.node.raft.health.MemberHealth} and
 * {@link io.walnut.node.raft.health.RaftStatus}. This package depends on the transport, the membership and the repair, so those
 * cannot use it.
 */
@NullMarked
package io.walnut.node.raft.health;

import org.jspecify.annotations.NullMarked;
