package io.walnut.cli.queue;

/** Thrown if the command of {@code queue work} cannot be started, for a reason that has nothing to do with its job. */
final class CannotStartException extends Exception {
    private static final long serialVersionUID = 1L;

    CannotStartException(String reason) {
        super(reason);
    }
}
