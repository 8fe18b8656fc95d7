package io.walnut.node.simulation;

import java.io.Closeable;
import java.util.random.RandomGenerator;

/** A system under test, with its clients, its faults and the model that judges it. Only the driver calls these methods. */
public interface World extends Closeable {
    /** Sets up a world, with the features and limits that {@code random} chooses. */
    interface Factory {
        World create(Scheduler scheduler, RandomGenerator random) throws Exception;
    }

    /**
     * Lets one thing happen, and checks the invariants. Each step has a generator of its own. To make shrinking effective, draw the kind
     * of event first, and do nothing if that event is impossible.
     */
    void step(RandomGenerator random) throws Exception;

    /** Ends all faults, and checks what must hold eventually. */
    void finish() throws Exception;
}
