package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.Cluster.Node;
import java.io.IOException;
import java.nio.file.Path;

/** Gives access to what the nodes have printed. */
public interface Outputs {
    /** The line that the harness adds to the output of a running node before it cuts the power of the node's disk. */
    String DISK_OFF = "chaos: the disk loses power";

    /** Follows {@link #DISK_OFF} when the node has ended and its disk works again. */
    String DISK_ON = "chaos: the disk has power again";

    /** Returns the file with everything that the node has printed since its first start. It may not exist yet. */
    Path output(Node node) throws IOException;
}
