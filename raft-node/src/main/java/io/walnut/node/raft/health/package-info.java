/**
 * Monitors this member and reacts to its problems.
 *
 * <pre>
 *   HealthMonitor (every 50 ms) -> MemberWatch        slow disk, contact with the leader
 *                               -> LeadershipPolicy   moves leadership away from a slow or full disk
 *                               -> AlarmWatch         the alarms of the cluster
 * </pre>
 *
 * <p>The rest of the node reads the results from {@link io.walnut.node.raft.health.MemberHealth} and
 * {@link io.walnut.node.raft.health.RaftStatus}. No other package below {@code io.walnut.node.raft} may depend on this one.
 */
@NullMarked
package io.walnut.node.raft.health;

import org.jspecify.annotations.NullMarked;
