package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.service.Consistency;
import io.walnut.node.web.RequestText;
import io.walnut.wal.logs.LogName;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;

/**
 * What a request asks for, apart from its body.
 *
 * @param log empty if the route names none
 * @param arguments the parameters of the query and the headers of the route, with one character for each byte
 */
record RestRequest(RestRoute route, String log, Map<String, String> arguments) {
    /** A client that sends one of these relies on it, so it must not be ignored. */
    private static final Pattern CONDITION =
            Pattern.compile("(x-)?walnut-.*|if-match|if-none-match|x-idempotency[-_]key|idempotency_key");

    /** Refuses unknown parameters and conditions, so that a misspelt one does not go unnoticed. */
    static RestRequest of(RestRoute route, RequestTarget target, RestExchange exchange) throws ProblemException {
        Map<String, String> arguments = new HashMap<>(target.parameters());
        for (String name : arguments.keySet()) {
            if (!route.parameters().contains(name)) {
                throw unknown("parameter", name, route.parameters());
            }
        }
        List<String> known = route.headers();
        for (String header : exchange.headerNames()) {
            String name = header.toLowerCase(Locale.ROOT);
            if (known.contains(name)) {
                arguments.put(name, Objects.requireNonNull(exchange.header(name)));
            } else if (route.isChange() && CONDITION.matcher(name).matches()) {
                throw unknown("header", header, known);
            }
        }
        String log = target.path().substring(route.path.length());
        Optional<String> problem = route.namesLog() ? LogName.problem(log) : Optional.empty();
        if (problem.isPresent()) {
            throw invalid(problem.get());
        }
        return new RestRequest(route, log, Map.copyOf(arguments));
    }

    static ProblemException unknown(String kind, String name, List<String> known) {
        return invalid(RequestText.unknown(kind, name, known));
    }

    boolean has(String name) {
        return arguments.containsKey(name);
    }

    /** Returns an empty string if the argument is missing. */
    String text(String name) {
        return arguments.getOrDefault(name, "");
    }

    String required(String name) throws ProblemException {
        if (!has(name)) {
            throw invalid("the parameter '" + name + "' is missing; add it to the query of the URL");
        }
        return text(name);
    }

    byte[] bytes(String name) throws ProblemException {
        return required(name).getBytes(ISO_8859_1);
    }

    OptionalLong number(String name) throws ProblemException {
        return has(name) ? OptionalLong.of(parseNumber(name, text(name), 0, Long.MAX_VALUE)) : OptionalLong.empty();
    }

    int limit(int ifMissing, int max) throws ProblemException {
        return has("limit") ? (int) parseNumber("limit", text("limit"), 1, max) : ifMissing;
    }

    static long parseNumber(String name, String text, long min, long max) throws ProblemException {
        return RequestText.number(text, min, max)
                .orElseThrow(() ->
                        invalid(name + " is " + quoted(text) + "; expected a whole number from " + min + " to " + max));
    }

    Consistency consistency() throws ProblemException {
        return switch (arguments.getOrDefault("consistency", "linearizable")) {
            case "linearizable" -> Consistency.LINEARIZABLE;
            case "committed" -> Consistency.COMMITTED;
            default -> throw unknown("consistency", text("consistency"), List.of("linearizable", "committed"));
        };
    }
}
