package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.store.StoreProxy;
import java.io.IOException;
import java.util.Map;

/** The object store to which the nodes archive. */
public interface ArchiveStore {
    /** A number of objects and their total size. */
    record Inventory(long objects, long bytes) {
        @Override
        public String toString() {
            return objects + " objects with " + bytes + " bytes";
        }
    }

    StoreProxy proxy();

    /** Returns the sizes of all objects by their paths, as the store itself lists them. */
    Map<String, Long> objects() throws IOException;

    /** Returns what the store should have according to the metrics of a node. */
    Inventory expectedBy(Cluster.Node node) throws IOException;
}
