package io.walnut.chaos.workload;

import io.walnut.chaos.history.Outcome;
import io.walnut.client.WalnutException;

/**
 * Translates errors of the client to outcomes in the history. This is the only place that decides it, because it must be right:
 * if a call that may have taken effect were recorded as failed, the checker could miss a lost record, or report one that was
 * never lost.
 */
public final class OutcomeMapping {
    private OutcomeMapping() {}

    /** Returns the outcome of a call that threw this error. */
    public static Outcome of(Throwable error) {
        return error instanceof WalnutException failure && !failure.mayHaveBeenApplied() ? Outcome.FAIL : Outcome.INFO;
    }

    /** Returns the text for the history: the code of the error and its message. */
    public static String text(Throwable error) {
        return error instanceof WalnutException failure
                ? failure.code().name().replaceFirst("^ERROR_CODE_", "") + ": " + failure.getMessage()
                : error.toString();
    }
}
