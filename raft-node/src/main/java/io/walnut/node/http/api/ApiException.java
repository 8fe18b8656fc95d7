package io.walnut.node.http.api;

import io.walnut.node.service.call.ServiceException;
import java.util.Locale;

/** Ends a request with an error. The message says what was found, what was expected and what to do. */
final class ApiException extends Exception {
    private static final long serialVersionUID = 1L;

    /** The kinds of errors. Their names are part of the API. */
    enum Code {
        INVALID_ARGUMENT(400),
        UNAUTHENTICATED(401),
        PERMISSION_DENIED(403),
        TURNED_OFF(403),
        FOREIGN_ORIGIN(403),
        NOT_FOUND(404),
        METHOD_NOT_ALLOWED(405),
        INTERNAL(500),
        OVERLOADED(503),
        UNAVAILABLE(503);

        final int status;

        Code(int status) {
            this.status = status;
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    final Code code;

    ApiException(Code code, String message) {
        super(message, null, false, false);
        this.code = code;
    }

    /** Translates a failure of the service layer. */
    static ApiException of(ServiceException failure) {
        String message = String.valueOf(failure.getMessage());
        return switch (failure.code()) {
            case INVALID_ARGUMENT -> invalid(message);
            case UNAUTHENTICATED -> new ApiException(Code.UNAUTHENTICATED, message);
            case PERMISSION_DENIED -> new ApiException(Code.PERMISSION_DENIED, message);
            case OVERLOADED -> new ApiException(Code.OVERLOADED, message);
            case INTERNAL -> internal();
            // Such as damage, or a trim or deletion during a read.
            default -> new ApiException(Code.UNAVAILABLE, message);
        };
    }

    static ApiException internal() {
        return new ApiException(Code.INTERNAL, "internal error; see the log of this node");
    }

    static ApiException invalid(String message) {
        return new ApiException(Code.INVALID_ARGUMENT, message);
    }
}
