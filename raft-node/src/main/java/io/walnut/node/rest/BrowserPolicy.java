package io.walnut.node.rest;

import static io.walnut.text.Printable.quoted;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.web.Origins;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Decides which web pages may use the port. A browser sends a form or a simple POST to any address without asking first, with the
 * user's network access and client certificate. CORS only hides the response, so the node itself must refuse such a request.
 */
record BrowserPolicy(Set<String> allowedOrigins, Origins hosts) {
    /** Throws unless the request comes from a program or an allowed page, and lets such a page read the response. */
    void check(RestExchange exchange) throws ProblemException {
        String origin = exchange.header("origin");
        String site = exchange.header("sec-fetch-site");
        // A sender of CloudEvents puts its bare DNS name in the Origin header. A browser always includes a scheme, or
        // sends "null".
        boolean sender = origin != null
                && exchange.target().startsWith(RestRoute.WEB_HOOK.path)
                && origin.matches("[\\w-]+\\.[\\w.-]+");
        if (origin != null && !sender) {
            if (!allowedOrigins.contains(origin)) {
                throw foreign("the request comes from a page of " + quoted(origin)
                        + "; to allow that origin, add it to rest.origins");
            }
            exchange.setExtraHeaders(Map.of(
                    "access-control-allow-origin",
                    origin,
                    "access-control-allow-credentials",
                    "true",
                    "access-control-expose-headers",
                    "etag, retry-after",
                    "vary",
                    "origin"));
        } else if (site != null && !site.equals("same-origin") && !site.equals("none")) {
            throw foreign(
                    "the request comes from a page of another site, and has no Origin header; use fetch or EventSource in a page that rest.origins allows");
        }
        Optional<String> problem = hosts.hostProblem(exchange.header("host"));
        if (problem.isPresent()) {
            throw foreign(problem.get());
        }
    }

    /** Answers the question that a browser asks before it sends a request with other methods or headers than a form has. */
    static RestResponse preflight(RestExchange exchange, String methods) {
        return RestResponse.NO_CONTENT
                .with("allow", methods)
                .with("access-control-allow-methods", methods)
                .with(
                        "access-control-allow-headers",
                        Objects.requireNonNullElse(exchange.header("access-control-request-headers"), ""))
                .with("access-control-max-age", "600");
    }

    private static ProblemException foreign(String detail) {
        return new ProblemException(ProblemException.Kind.FOREIGN_ORIGIN, detail);
    }
}
