package io.walnut.node.rest.wire;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseStatus;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import java.util.Locale;

/** Ends a request with an error in the format of RFC 9457. */
public final class ProblemException extends Exception {
    /** The status of a request that had no effect, and that may succeed later or at another node. */
    public static final int UNAVAILABLE = 503;

    private static final long serialVersionUID = 1L;

    /** The errors that the service layer does not have. Their names are part of the API. */
    public enum Kind {
        FOREIGN_ORIGIN(403),
        ROUTE_NOT_FOUND(404),
        CURSOR_NOT_FOUND(404),
        KEY_NOT_FOUND(404),
        METHOD_NOT_ALLOWED(405),
        REQUEST_TIMEOUT(408),
        URI_TOO_LONG(414),
        UNSUPPORTED_MEDIA_TYPE(415),
        HEADERS_TOO_LARGE(431),
        NOT_IMPLEMENTED(501),
        VERSION_NOT_SUPPORTED(505);

        private final int status;

        Kind(int status) {
            this.status = status;
        }
    }

    private final int status;
    private final ObjectNode json;

    public ProblemException(Kind kind, String detail) {
        this(kind.status, kind, detail, false);
    }

    private ProblemException(int status, Enum<?> code, String detail, boolean mayHaveBeenApplied) {
        super(detail, null, false, false);
        this.status = status;
        this.json = JsonNodeFactory.instance
                .objectNode()
                .put("status", status)
                .put("title", HttpResponseStatus.valueOf(status).reasonPhrase())
                .put("code", code.name().toLowerCase(Locale.ROOT))
                .put("detail", detail)
                .put("may_have_been_applied", mayHaveBeenApplied);
    }

    public static ProblemException invalid(String detail) {
        return of(ServiceException.invalid(detail));
    }

    /** Translates any failure. Logs it if it is unexpected. */
    public static ProblemException of(Exception cause) {
        if (cause instanceof ProblemException known) {
            return known;
        }
        ServiceException failure = ServiceException.from(cause);
        boolean unknown = failure.mayHaveBeenApplied();
        int status = statusOf(unknown && failure.code() != Code.INTERNAL ? Code.OUTCOME_UNKNOWN : failure.code());
        var problem = new ProblemException(status, failure.code(), String.valueOf(failure.getMessage()), unknown);
        addDetails(failure, problem.json);
        return problem;
    }

    private static int statusOf(Code code) {
        return switch (code) {
            case INVALID_ARGUMENT -> 400;
            case UNAUTHENTICATED -> 401;
            case PERMISSION_DENIED -> 403;
            case LOG_NOT_FOUND, QUEUE_NOT_FOUND -> 404;
            case LOG_EXISTS, LOG_SEALED, OUT_OF_SEQUENCE, FENCED, CURSOR_LEASED, REFUSED, LOCK_LOST -> 409;
            case OFFSET_TRIMMED -> 410;
            case OFFSET_MISMATCH, CURSOR_MOVED, KEY_MISMATCH -> 412;
            case RECORD_TOO_LARGE -> 413;
            case OFFSET_BEYOND_END -> 416;
            case IDEMPOTENCY_CONFLICT -> 422;
            case OVERLOADED -> 429;
            case INTERNAL, CHECKSUM_MISMATCH -> 500;
            case NOT_LEADER, UNAVAILABLE, NODE_FAILED, ARCHIVE_UNAVAILABLE -> UNAVAILABLE;
            case OUTCOME_UNKNOWN -> 504;
            case STORAGE_FULL, HEAP_FULL -> 507;
        };
    }

    private static void addDetails(ServiceException failure, ObjectNode json) {
        switch (failure) {
            case ServiceException.Overloaded e -> json.put("retry_after_ms", e.retryAfterMs);
            case ServiceException.OutOfRange e ->
                json.put("start_offset", e.startOffset).put("end_offset", e.endOffset);
            case ServiceException.Rejected e
            when e.code() == Code.OFFSET_MISMATCH -> json.put("end_offset", e.endOffset);
            case ServiceException.Rejected e
            when e.code() == Code.CURSOR_MOVED -> json.put("cursor_offset", e.cursorOffset);
            case ServiceException.Rejected e when e.code() == Code.FENCED -> json.put("current_epoch", e.currentEpoch);
            case ServiceException.Rejected e
            when e.code() == Code.KEY_MISMATCH && e.keyOffset >= 0 -> json.put("key_offset", e.keyOffset);
            default -> {}
        }
    }

    /** Returns whether the request had no effect, and the client should repeat it after a pause. */
    public boolean isTemporary() {
        return status == UNAVAILABLE || status == 429;
    }

    /** Returns the body, as one line. */
    public String json() {
        return json.toString();
    }

    public RestResponse response() {
        RestResponse response = RestResponse.of(status, "application/problem+json", json + "\n");
        if (isTemporary()) {
            return response.with(
                    "retry-after",
                    Long.toString(Math.ceilDiv(json.path("retry_after_ms").asLong(1), 1000)));
        }
        return status == 401 ? response.with("www-authenticate", "Bearer") : response;
    }
}
