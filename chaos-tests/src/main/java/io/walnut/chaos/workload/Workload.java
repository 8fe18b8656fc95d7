package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.util.List;
import java.util.Random;

/** Defines what the clients of a run do. A run has several clients, each on its own thread. */
public interface Workload {
    /** Returns the name that selects this workload. */
    String name();

    /** Returns a description in one sentence. */
    String text();

    /** Returns whether the nodes need a Kafka port. */
    default boolean usesKafka() {
        return false;
    }

    /** Returns whether further faults would show nothing, so that the run should end now. */
    default boolean hasGivenUp() {
        return false;
    }

    /** Returns whether the cluster must have recovered from each group of faults before the next one begins. */
    default boolean needsRecovery() {
        return false;
    }

    /** Returns the number of clients. */
    default int clients(int suggested) {
        return suggested;
    }

    /** Returns what the clients must report to {@link Recorder#progress}, both before the first fault and after the last one. */
    default List<String> activities(int nodes) {
        return List.of();
    }

    /** Creates the logs of a run and returns their names. A workload may use others than the suggested ones. */
    default List<String> createLogs(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder, List<String> suggested)
            throws IOException, InterruptedException {
        suggested.forEach(walnut::createLogIfAbsent);
        return suggested;
    }

    /** Called when the clients have stopped and all faults are healed. Afterwards the logs must not change by themselves. */
    default void finish(Walnut walnut, List<Cluster.Node> nodes, Recorder recorder)
            throws IOException, InterruptedException {}

    /** Creates one client. */
    Client client(Context context);

    /** One client. Used by one thread. */
    interface Client extends AutoCloseable {
        /** Makes one call or a few, and records each. A call that fails is recorded with its outcome, not thrown. */
        void step() throws InterruptedException;

        @Override
        default void close() {}
    }

    /**
     * What a client works with.
     *
     * @param number of the client, from 0; unique within the run
     * @param walnut connection of this client alone; the caller closes it
     * @param logs names of the existing logs
     * @param random of this client alone, derived from the run's seed
     */
    record Context(
            int number, Walnut walnut, List<String> logs, List<Cluster.Node> nodes, Recorder recorder, Random random) {
        public Context {
            logs = List.copyOf(logs);
            nodes = List.copyOf(nodes);
        }
    }
}
