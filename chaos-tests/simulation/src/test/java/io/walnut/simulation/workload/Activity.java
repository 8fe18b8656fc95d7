package io.walnut.simulation.workload;

import java.util.List;
import java.util.random.RandomGenerator;

/** A kind of client, fault or operator. It is created anew when the run continues on another cluster. */
public interface Activity {
    /** Runs in the driver. */
    interface Action {
        void run(RandomGenerator random) throws Exception;
    }

    /** Each seed switches some events off, and multiplies the weights of the others. */
    record Event(int weight, Action action) {}

    /** An activity that works only in a calm cluster has no events. */
    default List<Event> events() {
        return List.of();
    }

    /** Like an {@link Action}, for a given log or its topic. */
    interface LogAction {
        void run(RandomGenerator random, String log) throws Exception;
    }

    /** Each of these leaves one kind of state in a log. {@link Combinations} uses them in every seed. */
    default List<LogAction> preparations() {
        return List.of();
    }

    /** What {@link Combinations} may then do to that log. */
    default List<LogAction> operations() {
        return List.of();
    }

    /** The events that change nothing. {@link Combinations} runs some of them after each operation. */
    default List<Event> observations() {
        return List.of();
    }

    /** Undoes the faults of this activity. */
    default void heal() throws Exception {}

    /** Starts the clients that must succeed after all faults have ended and eight days have passed. */
    default void afterQuietWeek(RandomGenerator random) throws Exception {}
}
