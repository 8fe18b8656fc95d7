package io.walnut.node.objects;

import java.io.IOException;

/** An object is not what was stored under its name. */
public final class CorruptObjectException extends IOException {
    private static final long serialVersionUID = 1;

    public CorruptObjectException(String message) {
        super(message);
    }
}
