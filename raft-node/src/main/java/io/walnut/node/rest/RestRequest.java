package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.text.Printable.quoted;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.json.InvalidJsonException;
import io.walnut.json.RecordParser;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.read.ReadFilter;
import io.walnut.node.web.RequestText;
import io.walnut.text.BooleanText;
import io.walnut.wal.logs.LogName;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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
            } else if (route.isChange()
                    && route != RestRoute.WEB_HOOK
                    && CONDITION.matcher(name).matches()) {
                throw name.equals("if-none-match") && known.contains("if-match")
                        ? invalid(
                                "found the header If-None-Match; to demand that a key is absent, send the ETag of its 404 in If-Match")
                        : unknown("header", header, known);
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

    /** Returns a copy with further arguments, and without the access token. */
    RestRequest with(Map<String, String> more) {
        Map<String, String> all = new HashMap<>(arguments);
        all.putAll(more);
        all.remove("access_token");
        return new RestRequest(route, log, Map.copyOf(all));
    }

    TopicName topic() {
        return TopicName.of(log);
    }

    /** Throws if the request has more than one of these parameters. */
    void requireAtMostOne(String... names) throws ProblemException {
        List<String> given = Stream.of(names).filter(this::has).toList();
        if (given.size() > 1) {
            throw invalid("the parameters " + String.join(" and ", given) + " exclude each other; give only one");
        }
    }

    OffsetSpec time(String name) throws ProblemException {
        // An unescaped plus sign arrives as a space.
        String text = required(name).replaceFirst(" (\\d\\d:?\\d\\d)$", "+$1");
        try {
            return new OffsetSpec.Time(RecordParser.time(name, text).toEpochMilli());
        } catch (InvalidJsonException e) {
            throw invalid(String.valueOf(e.getMessage()));
        }
    }

    static OffsetSpec position(String name, String text) throws ProblemException {
        return new OffsetSpec.Resume(
                TopicPosition.parse(text)
                        .orElseThrow(
                                () -> invalid(
                                        name + " is " + quoted(text)
                                                + "; expected a position from an earlier response, such as 1:42. To start at an offset, use the parameter 'from'")));
    }

    /** Returns the filter of a read, or null if it has none. */
    @Nullable
    ReadFilter filter() throws ProblemException {
        List<ReadFilter.RequiredHeader> headers = List.of();
        if (has("header")) {
            String[] sides = text("header").split("=", 2);
            if (sides.length < 2) {
                throw invalid("header is " + quoted(text("header")) + "; expected NAME=VALUE");
            }
            headers = List.of(new ReadFilter.RequiredHeader(
                    new String(sides[0].getBytes(ISO_8859_1), UTF_8), ISO_8859_1.encode(sides[1])));
        }
        return has("key") || has("key_prefix") || has("header")
                ? new ReadFilter(
                        has("key") ? ByteBuffer.wrap(bytes("key")) : null,
                        has("key_prefix") ? ByteBuffer.wrap(bytes("key_prefix")) : null,
                        headers)
                : null;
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

    Optional<Boolean> flag(String name) throws ProblemException {
        Optional<Boolean> value = BooleanText.parse(text(name));
        if (has(name) && value.isEmpty()) {
            throw invalid(name + " is " + quoted(text(name)) + "; expected true or false");
        }
        return value;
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
