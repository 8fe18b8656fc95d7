package io.walnut.wal.logs;

/** Thrown if bytes are not a valid command, result or image of a version that this program supports. */
public sealed class MalformedException extends Exception permits NewerCommandException, NewerImageException {
    private static final long serialVersionUID = 1L;

    public MalformedException(String message) {
        super(message);
    }
}
