package io.walnut.wal.internal.format;

/** Thrown if the bytes are intact but have a version that this program does not support. */
public final class NewerVersionException extends Exception {
    private static final long serialVersionUID = 1L;

    NewerVersionException(String what, int found, int known) {
        super(what + ": version " + found + ", this program supports up to " + known);
    }
}
