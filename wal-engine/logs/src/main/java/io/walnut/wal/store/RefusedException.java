package io.walnut.wal.store;

import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import java.io.Serial;

/** Thrown if the store refused a call. Nothing was changed, and the store remains usable. */
public final class RefusedException extends Exception {
    @Serial
    private static final long serialVersionUID = 1L;

    private final transient Rejection rejection;

    RefusedException(Rejection rejection) {
        super(rejection.reason() + ": " + rejection.message(), null, false, false);
        this.rejection = rejection;
    }

    static RefusedException noLog(String name) {
        return new RefusedException(new Rejection(Reason.LOG_NOT_FOUND, "there is no log '" + name + "'", 0, 0, 0));
    }

    /** Returns the reason, with the bounds of the log and the values that would have been accepted. */
    public Rejection rejection() {
        return rejection;
    }

    public Reason reason() {
        return rejection.reason();
    }
}
