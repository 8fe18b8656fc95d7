package io.walnut.cli.output;

import io.walnut.client.WalnutException;

/** The exit codes of the program. They are stable and documented in docs/reference/cli.md. */
public final class ExitCode {
    public static final int OK = 0;
    /** A failure of the program, of a node, or of a local file. */
    public static final int FAILURE = 1;
    /** The command line is wrong, or asks for something that no cluster accepts: a malformed log name, a record too large. */
    public static final int USAGE = 2;

    public static final int LOG_NOT_FOUND = 3;
    /** Nothing was applied, and the same command may succeed later. */
    public static final int UNAVAILABLE = 4;
    /** The outcome is unknown: it may have been applied. */
    public static final int OUTCOME_UNKNOWN = 5;
    /** The state of the log does not allow it: the log exists, is sealed, has another writer, or does not have that offset. */
    public static final int CONFLICT = 6;
    /** Bytes differ from what their writer sent. */
    public static final int DAMAGED = 7;
    /** {@code explain}: something is wrong, or the answer is no. */
    public static final int NOT_OK = 8;
    /** The node or the client refused the credentials of the other, or a right is missing. Nothing was applied. */
    public static final int REFUSED = 9;
    /** Ctrl-C. */
    public static final int INTERRUPTED = 130;
    /** The reader of the output has gone. */
    public static final int BROKEN_PIPE = 141;

    private ExitCode() {}

    public static int of(Throwable failure) {
        if (failure instanceof WalnutException walnut) {
            return of(walnut);
        }
        if (failure instanceof QuietExitException quiet) {
            return quiet.exitCode();
        }
        return failure instanceof BadInputException ? USAGE : FAILURE;
    }

    private static int of(WalnutException failure) {
        int code = switch (failure.code()) {
            case ERROR_CODE_LOG_NOT_FOUND, ERROR_CODE_QUEUE_NOT_FOUND -> LOG_NOT_FOUND;
            case ERROR_CODE_LOG_EXISTS,
                    ERROR_CODE_LOG_SEALED,
                    ERROR_CODE_FENCED,
                    ERROR_CODE_OUT_OF_SEQUENCE,
                    ERROR_CODE_OFFSET_TRIMMED,
                    ERROR_CODE_OFFSET_BEYOND_END,
                    ERROR_CODE_OFFSET_MISMATCH,
                    ERROR_CODE_CURSOR_MOVED,
                    ERROR_CODE_KEY_MISMATCH,
                    ERROR_CODE_IDEMPOTENCY_CONFLICT,
                    ERROR_CODE_CURSOR_LEASED,
                    ERROR_CODE_LOCK_LOST,
                    ERROR_CODE_REFUSED -> CONFLICT;
            case ERROR_CODE_UNAUTHENTICATED, ERROR_CODE_PERMISSION_DENIED -> REFUSED;
            case ERROR_CODE_INVALID_ARGUMENT, ERROR_CODE_RECORD_TOO_LARGE -> USAGE;
            case ERROR_CODE_NOT_LEADER,
                    ERROR_CODE_UNAVAILABLE,
                    ERROR_CODE_OVERLOADED,
                    ERROR_CODE_STORAGE_FULL,
                    ERROR_CODE_HEAP_FULL,
                    ERROR_CODE_ARCHIVE_UNAVAILABLE,
                    ERROR_CODE_NODE_FAILED -> UNAVAILABLE;
            case ERROR_CODE_OUTCOME_UNKNOWN -> OUTCOME_UNKNOWN;
            case ERROR_CODE_CHECKSUM_MISMATCH -> DAMAGED;
            case ERROR_CODE_INTERNAL, ERROR_CODE_UNSPECIFIED, UNRECOGNIZED -> FAILURE;
        };
        return failure.mayHaveBeenApplied() && (code == UNAVAILABLE || code == REFUSED) ? OUTCOME_UNKNOWN : code;
    }
}
