package io.walnut.wal.logs;

/** Thrown if a command has an encoding, a kind, a setting or a version of the state that only a later release can have written. */
public final class NewerCommandException extends MalformedException {
    private static final long serialVersionUID = 1L;

    public NewerCommandException(String message) {
        super(message);
    }
}
