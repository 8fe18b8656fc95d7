package io.walnut.node.config;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.Map;
import java.util.Optional;

/**
 * Which appends are traced, and where their spans go.
 *
 * @param endpoint the full URL for OTLP over HTTP; empty if tracing is off
 * @param sampleRate appends per second that are traced among those without a trace context
 * @param maxRate most appends per second that are traced at the request of clients
 */
public record TracingConfig(Optional<URI> endpoint, int sampleRate, int maxRate) {
    private static final String EXPECTED =
            "expected none, or an http or https URL without credentials, such as http://localhost:4318";

    static TracingConfig of(Map<String, Found> values) throws ConfigException {
        return new TracingConfig(
                NodeConfig.get(values, Settings.TRACING_ENDPOINT),
                NodeConfig.get(values, Settings.TRACING_SAMPLE_RATE),
                NodeConfig.get(values, Settings.TRACING_MAX_RATE));
    }

    static Optional<URI> endpoint(String text) {
        if (text.equals("none")) {
            return Optional.empty();
        }
        URI url;
        try {
            url = new URI(text.strip());
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(EXPECTED, e);
        }
        // A query may hold a key, and the configuration is printed and logged.
        if (!("http".equals(url.getScheme()) || "https".equals(url.getScheme()))
                || url.getHost() == null
                || url.getPort() > 65_535
                || url.getRawUserInfo() != null
                || url.getRawQuery() != null) {
            throw new IllegalArgumentException(EXPECTED);
        }
        return Optional.of(url.getPath().length() <= 1 ? url.resolve("/v1/traces") : url);
    }
}
