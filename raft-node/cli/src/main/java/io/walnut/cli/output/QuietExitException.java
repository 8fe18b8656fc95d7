package io.walnut.cli.output;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Ends the program without a message: the reason was already printed, or nobody is left to read it. */
public final class QuietExitException extends IOException {
    private static final long serialVersionUID = 1L;

    private final int exitCode;

    public QuietExitException(int exitCode, @Nullable Throwable cause) {
        super("exit " + exitCode, cause);
        this.exitCode = exitCode;
    }

    int exitCode() {
        return exitCode;
    }
}
