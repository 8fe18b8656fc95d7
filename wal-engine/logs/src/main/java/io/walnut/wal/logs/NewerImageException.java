package io.walnut.wal.logs;

/** Thrown if an image is intact but has a version that this program does not support. */
public final class NewerImageException extends MalformedException {
    private static final long serialVersionUID = 1L;

    public NewerImageException(String message) {
        super(message);
    }
}
