package io.walnut.node.rest;

import static io.walnut.text.Printable.quoted;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.WebHook;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The requests that the port accepts. The name of a log comes last in a path, because it may contain slashes. */
enum RestRoute {
    LIST_LOGS("GET", "/v1/logs", ServiceOperation.LIST, "prefix after limit topics consistency", ""),
    DESCRIBE_LOG("GET", "/v1/logs/", ServiceOperation.DESCRIBE, "consistency", ""),
    CREATE_LOG("PUT", "/v1/logs/", ServiceOperation.CREATE, "", "content-type"),
    ALTER_LOG("PATCH", "/v1/logs/", ServiceOperation.DESCRIBE, "", "content-type"),
    DELETE_LOG("DELETE", "/v1/logs/", ServiceOperation.DELETE, "", ""),
    APPEND(
            "POST",
            "/v1/records/",
            ServiceOperation.APPEND,
            "key format",
            "content-type traceparent idempotency-key if-match walnut-expected-offset walnut-log-id walnut-expected-key-offset walnut-expected-key-log walnut-writer-epoch"),
    APPEND_BATCH("POST", "/v1/batches/", ServiceOperation.APPEND, "key", APPEND.headers),
    WEB_HOOK("POST", "/v1/hooks/", ServiceOperation.APPEND, "access_token", "content-type traceparent idempotency-key"),
    READ(
            "GET",
            "/v1/records/",
            ServiceOperation.READ,
            "from last time cursor position key key_prefix header limit wait_ms consistency",
            ""),
    TRIM("DELETE", "/v1/records/", ServiceOperation.TRIM, "before before_time", ""),
    FIND_OFFSETS("GET", "/v1/offsets/", ServiceOperation.READ, "time consistency", ""),
    TAIL(
            "GET",
            "/v1/tail/",
            ServiceOperation.READ,
            "from last time cursor position key key_prefix header last_event_id consistency access_token",
            "last-event-id"),
    GET_KEY("GET", "/v1/keys/", ServiceOperation.READ, "key consistency", ""),
    HISTORY(
            "GET",
            "/v1/history/",
            ServiceOperation.READ,
            "key last after after_log position order limit wait_ms consistency",
            ""),
    GET_CURSOR("GET", "/v1/cursors/", ServiceOperation.DESCRIBE, "cursor consistency", ""),
    COMMIT_CURSOR(
            "PUT",
            "/v1/cursors/",
            ServiceOperation.MOVE_CURSOR,
            "cursor offset position",
            "walnut-expected-offset walnut-log-id"),
    REMOVE_CURSOR(
            "DELETE", "/v1/cursors/", ServiceOperation.REMOVE_CURSOR, "cursor", "walnut-expected-offset walnut-log-id"),
    CONFIGURE_QUEUE(
            "PUT",
            "/v1/queues/",
            ServiceOperation.CONFIGURE_QUEUE,
            "queue lock_ms max_attempts backoff_ms delay_ms dead_letter_log paused keep_unfinished start",
            ""),
    DESCRIBE_QUEUE("GET", "/v1/queues/", ServiceOperation.DESCRIBE, "queue", ""),
    DELETE_QUEUE("DELETE", "/v1/queues/", ServiceOperation.REMOVE_CURSOR, "queue", ""),
    TAKE_JOBS("POST", "/v1/jobs/", ServiceOperation.MOVE_CURSOR, "queue limit lock_ms wait_ms", "idempotency-key"),
    SETTLE_JOBS(
            "POST",
            "/v1/settlements/",
            ServiceOperation.MOVE_CURSOR,
            "queue receipt outcome delay_ms lock_ms error result_log key format",
            "content-type traceparent"),
    GET_OPENAPI("GET", "/v1/openapi.yaml", ServiceOperation.STATUS, "", ""),
    /** Needs no permission. */
    READY("GET", "/readyz", ServiceOperation.STATUS, "", "");

    final String method;

    /** Ends with a slash if the name of a log follows. */
    final String path;

    final ServiceOperation operation;

    private final String parameters;
    private final String headers;

    RestRoute(String method, String path, ServiceOperation operation, String parameters, String headers) {
        this.method = method;
        this.path = path;
        this.operation = operation;
        this.parameters = parameters;
        this.headers = headers;
    }

    /** Returns the routes of a path, one for each method. */
    static List<RestRoute> at(String path) throws ProblemException {
        List<RestRoute> found = Stream.of(values())
                .filter(route -> route.namesLog() ? path.startsWith(route.path) : path.equals(route.path))
                .toList();
        if (found.isEmpty()) {
            throw new ProblemException(
                    ProblemException.Kind.ROUTE_NOT_FOUND,
                    "found the path " + quoted(path) + ", expected one of "
                            + Stream.of(values())
                                    .map(RestRoute::template)
                                    .distinct()
                                    .collect(Collectors.joining(", ")));
        }
        return found;
    }

    List<String> parameters() {
        return words(parameters);
    }

    /** Returns the headers that the operation reads, in lower case. */
    List<String> headers() {
        return words(headers);
    }

    private static List<String> words(String text) {
        return text.isEmpty() ? List.of() : List.of(text.split(" ", -1));
    }

    boolean namesLog() {
        return path.endsWith("/");
    }

    boolean takesBody() {
        return headers().contains("content-type");
    }

    boolean accepts(String requestMethod) {
        return method.equals(requestMethod) || (method.equals("GET") && requestMethod.equals("HEAD"));
    }

    /** Returns whether a request of this route can have an argument. */
    boolean knows(String argument) {
        return parameters().contains(argument)
                || headers().contains(argument)
                || (this == WEB_HOOK && argument.startsWith(WebHook.HEADER));
    }

    boolean isChange() {
        return !method.equals("GET");
    }

    String template() {
        return namesLog() ? path + "{log}" : path;
    }

    /** Returns the name of the call in refusals and in the audit log. */
    @Override
    public String toString() {
        return method + " " + template();
    }
}
