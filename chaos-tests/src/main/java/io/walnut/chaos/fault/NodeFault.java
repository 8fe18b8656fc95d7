package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A fault that does the same thing to one or more nodes, selected by {@link NodeSelection}.
 *
 * @param <A> ability of the cluster that does it
 */
public interface NodeFault<A> extends Fault {
    /** Returns one fault for each choice of victims. */
    static List<Fault> forEachVictims(Function<NodeSelection, Fault> fault) {
        return Stream.of(NodeSelection.values()).map(fault).toList();
    }

    /** Returns the first part of the fault's name; the victims are the second part. */
    String kind();

    NodeSelection victims();

    Class<A> ability();

    /** Does it to these nodes. */
    void hit(A ability, List<Node> nodes) throws IOException;

    @Override
    default String name() {
        return kind() + "-" + victims().name().toLowerCase(Locale.ROOT);
    }

    @Override
    default boolean possible(Cluster cluster) {
        return cluster.ability(ability()).isPresent();
    }

    @Override
    default List<String> begin(Cluster cluster, Random random) throws IOException {
        List<Node> nodes = victims().of(cluster, random);
        hit(cluster.ability(ability()).orElseThrow(), nodes);
        return nodes.stream().map(Node::id).toList();
    }

    /** Starts the nodes that the fault has stopped. */
    @Override
    default void heal(Cluster cluster) throws IOException {
        cluster.startAll();
    }
}
