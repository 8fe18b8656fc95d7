package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.Cluster.Node;
import java.util.List;

/** Nodes that begin with an older version of Walnut. */
public interface Versions {
    /** Returns the nodes that still start with the older version. */
    List<Node> old();

    /** Makes the node run this version from its next start on. */
    void upgrade(Node node);
}
