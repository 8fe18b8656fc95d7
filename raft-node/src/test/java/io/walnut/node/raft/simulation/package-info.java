/**
 * Runs three to five real members, with Ratis, on simulated disks and a faulty network.
 *
 * <pre>
 * RaftRun    takes the steps of a seed: faults, snapshots, and changes of the members by the Operator
 * Clients    submit commands and read barriers meanwhile
 * Machines   each have a member, a SimulatedDisk, and a place in the FaultyNetwork
 * Oracle     judges each answer by what the disks held at that moment
 * </pre>
 *
 * <p>A seed decides the steps, but threads and clocks are real. A seed therefore does not repeat a run exactly.
 */
@NullMarked
package io.walnut.node.raft.simulation;

import org.jspecify.annotations.NullMarked;
