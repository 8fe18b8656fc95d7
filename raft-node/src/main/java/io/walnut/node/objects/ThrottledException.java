package io.walnut.node.objects;

import java.io.IOException;

/** The store is overloaded, or limits the rate of requests. The same request may succeed after a pause. */
public final class ThrottledException extends IOException {
    private static final long serialVersionUID = 1;

    public ThrottledException(String message) {
        super(message);
    }
}
