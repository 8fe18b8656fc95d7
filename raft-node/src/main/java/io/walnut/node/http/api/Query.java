package io.walnut.node.http.api;

import static io.walnut.node.http.api.ApiException.invalid;
import static io.walnut.node.http.api.ApiException.quoted;

import io.walnut.wal.logs.LogName;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The parameters of a request. */
record Query(Map<String, String> values) {
    /** Refuses unknown and repeated parameters, so that a misspelt one does not go unnoticed. */
    static Query parse(String text, List<String> known) throws ApiException {
        Map<String, String> values = new HashMap<>();
        for (String pair : text.split("&", -1)) {
            if (pair.isEmpty()) {
                continue;
            }
            String[] parts = pair.split("=", 2);
            String name = decode(parts[0]);
            if (!known.contains(name)) {
                throw invalid("found the parameter " + quoted(name) + ", expected "
                        + (known.isEmpty() ? "none" : "one of " + String.join(", ", known)));
            }
            if (values.put(name, parts.length == 2 ? decode(parts[1]) : "") != null) {
                throw invalid("found the parameter " + quoted(name) + " twice, expected it once");
            }
        }
        return new Query(values);
    }

    private static String decode(String text) throws ApiException {
        try {
            return URLDecoder.decode(text, StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            throw invalid("found " + quoted(text) + " in the query, expected two hexadecimal digits after each '%'");
        }
    }

    /** Returns an empty string if the parameter is missing. */
    String text(String name) {
        return values.getOrDefault(name, "");
    }

    /** Returns the parameter {@code log}, which must be a valid name. */
    String log() throws ApiException {
        if (!values.containsKey("log")) {
            throw invalid("the parameter 'log' is missing; expected the name of a log");
        }
        Optional<String> problem = LogName.problem(text("log"));
        if (problem.isPresent()) {
            throw invalid(problem.get());
        }
        return text("log");
    }

    long number(String name, long min, long max, long ifMissing) throws ApiException {
        String text = values.get(name);
        if (text == null) {
            return ifMissing;
        }
        String problem = name + " is " + quoted(text) + "; expected a number from " + min + " to " + max;
        try {
            long value = Long.parseLong(text);
            if (value < min || value > max) {
                throw invalid(problem);
            }
            return value;
        } catch (NumberFormatException e) {
            throw invalid(problem);
        }
    }
}
