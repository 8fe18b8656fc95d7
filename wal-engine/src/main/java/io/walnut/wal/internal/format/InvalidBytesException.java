package io.walnut.wal.internal.format;

/** Thrown if bytes do not have the expected layout. The caller decides whether they are torn or corrupt. */
public final class InvalidBytesException extends Exception {
    private static final long serialVersionUID = 1L;

    public InvalidBytesException(String message) {
        super(message);
    }
}
