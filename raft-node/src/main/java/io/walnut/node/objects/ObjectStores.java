package io.walnut.node.objects;

import io.walnut.node.config.ObjectStoreConfig;
import java.io.IOException;
import java.nio.file.Path;

/** Opens object stores. Opening reads local files, but sends no request. */
public final class ObjectStores {
    private ObjectStores() {}

    /** Opens the store of a node's archived records. */
    public static ObjectStore open(ObjectStoreConfig config) throws IOException {
        if (config.isS3() || config.keyFile().isPresent()) {
            throw new IOException("tier.location must be a directory without encryption");
        }
        return new DirectoryObjectStore(Path.of(config.location()));
    }
}
