package io.walnut.chaos.cluster;

import io.walnut.testing.Prerequisites;
import java.util.Optional;

/** For tests that need networks and disks of their own. */
public final class NamespacesNeeded {
    private NamespacesNeeded() {}

    /** Skips the test where this machine lacks something. */
    public static void check() {
        Optional<String> missing = new NamespaceCluster.Kind().missing();
        if (missing.isEmpty()) {
            return;
        }
        Prerequisites.missing("the tests on networks and disks of their own cannot run: " + missing.get());
    }
}
