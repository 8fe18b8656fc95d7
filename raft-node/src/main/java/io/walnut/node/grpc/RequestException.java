package io.walnut.node.grpc;

import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.wal.logs.LogName;
import java.io.Serial;
import java.util.Optional;

/** Thrown when a request fails. The client receives all details. */
public final class RequestException extends Exception {
    @Serial
    private static final long serialVersionUID = 1L;

    private final transient ErrorDetail detail;

    public RequestException(ErrorDetail detail) {
        // Without a stack trace, because this is sent to the client and not logged.
        super(detail.getMessage(), null, false, false);
        this.detail = detail;
    }

    public ErrorDetail detail() {
        return detail;
    }

    public static RequestException of(ErrorCode code, String message) {
        return new RequestException(
                ErrorDetail.newBuilder().setCode(code).setMessage(message).build());
    }

    public static RequestException invalid(String message) {
        return of(ErrorCode.ERROR_CODE_INVALID_ARGUMENT, message);
    }

    static RequestException tooLarge(String message) {
        return of(ErrorCode.ERROR_CODE_RECORD_TOO_LARGE, message);
    }

    public static RequestException refused(String message) {
        return of(ErrorCode.ERROR_CODE_REFUSED, message);
    }

    public static RequestException notFound(String log) {
        return of(ErrorCode.ERROR_CODE_LOG_NOT_FOUND, "there is no log '" + log + "'");
    }

    /** For a log that is gone, even if another one now has its name. */
    static RequestException deleted(String log) {
        return of(ErrorCode.ERROR_CODE_LOG_NOT_FOUND, "log '" + log + "' was deleted while it was being read");
    }

    /** Throws an exception if the name is not valid for a log. */
    static void checkName(String log) throws RequestException {
        Optional<String> problem = LogName.problem(log);
        if (problem.isPresent()) {
            throw invalid(problem.get());
        }
    }

    static RequestException beyondEnd(String log, long offset, long startOffset, long endOffset) {
        return new RequestException(ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_OFFSET_BEYOND_END)
                .setMessage("log '" + log + "' ends at offset " + endOffset + "; there is no offset " + offset
                        + "; read from " + startOffset + " to " + endOffset + ", or tail from the end")
                .setStartOffset(startOffset)
                .setEndOffset(endOffset)
                .build());
    }

    static RequestException trimmed(String log, long offset, long startOffset, long endOffset) {
        return new RequestException(ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_OFFSET_TRIMMED)
                .setMessage("offset " + offset + " of log '" + log + "' has been trimmed; read from " + startOffset
                        + ", the first offset that is left, to skip the gap")
                .setStartOffset(startOffset)
                .setEndOffset(endOffset)
                .build());
    }
}
