package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Something that goes wrong, and can be healed. A fault can be injected and healed many times, but only on one cluster at a time.
 */
public interface Fault {
    /** Returns the name that selects this fault and stands for it in files: lower case, with dashes. */
    String name();

    FaultClass faultClass();

    /** Returns how soon the cluster must recover if this is the only fault; empty if there is no bound. */
    default Optional<RecoveryBound> recoveryBound() {
        return Optional.empty();
    }

    /** Returns whether this fault can be injected into such a cluster. */
    boolean possible(Cluster cluster);

    /**
     * Injects the fault.
     *
     * @return what it hit, for people to read: nodes, links, files; empty if it could not hit anything
     */
    List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException;

    /** Heals whatever the fault has hit, and starts the nodes that it stopped. May be called repeatedly. */
    default void heal(Cluster cluster) throws IOException, InterruptedException {
        cluster.startAll();
    }

    /**
     * Returns whether the fault is already over when {@link #begin} returns, except that nodes may be down until it is healed.
     */
    default boolean overWhenBegun() {
        return false;
    }

    /** Returns whether no other fault may be active at the same time, because the harness could not heal both. */
    default boolean comesAlone() {
        return false;
    }

    /**
     * Returns whether the fault destroys data of a node that only the other nodes can restore. No other such fault may be active
     * at the same time, and all other faults are healed before this one.
     */
    default boolean takesForGood() {
        return false;
    }
}
