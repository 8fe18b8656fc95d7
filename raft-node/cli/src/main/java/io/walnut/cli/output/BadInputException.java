package io.walnut.cli.output;

import java.io.IOException;

/** The input does not fit the options. */
public final class BadInputException extends IOException {
    private static final long serialVersionUID = 1L;

    public BadInputException(String message) {
        super(message);
    }
}
