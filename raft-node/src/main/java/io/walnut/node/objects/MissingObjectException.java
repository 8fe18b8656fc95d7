package io.walnut.node.objects;

import java.io.IOException;

/** The store has answered that it has no object with this name. */
public final class MissingObjectException extends IOException {
    private static final long serialVersionUID = 1;

    public MissingObjectException(ObjectStore store, String name) {
        super(store + " has no object " + name);
    }
}
