package io.walnut.node.config;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The port for records over HTTP.
 *
 * @param port 0 if the port is off
 * @param origins the origins whose pages may use the port, as browsers send them
 */
public record RestConfig(int port, Set<String> origins) {
    private static final Pattern ORIGIN = Pattern.compile("https?://(\\[[0-9a-f:.]+]|[a-z0-9._-]+)(:[0-9]{1,5})?");

    public RestConfig {
        origins = Set.copyOf(origins);
    }

    static RestConfig of(Map<String, Found> values) throws ConfigException {
        return new RestConfig(
                NodeConfig.get(values, Settings.REST_PORT), NodeConfig.get(values, Settings.REST_ORIGINS));
    }

    static Set<String> parseOrigins(String text) {
        return text.strip().equals("none")
                ? Set.of()
                : Stream.of(text.split(",", -1)).map(RestConfig::parseOrigin).collect(Collectors.toSet());
    }

    private static String parseOrigin(String text) {
        String origin = text.strip().toLowerCase(Locale.ROOT).replaceFirst("/$", "");
        if (!ORIGIN.matcher(origin).matches()) {
            throw new IllegalArgumentException(
                    "expected origins such as https://shop.example.com, without paths or wildcards and separated by commas, or none");
        }
        // Browsers leave out the default port.
        return origin.replaceFirst(origin.startsWith("https:") ? ":443$" : ":80$", "");
    }

    void requireDistinctPort(NodeConfig.Ports others, KafkaConfig kafka) throws ConfigException {
        if (port != 0
                && List.of(others.client(), others.peer(), others.http(), kafka.port(), kafka.externalPort())
                        .contains(port)) {
            throw new ConfigException("rest.port is " + port
                    + ", which is another port of this node; expected a port of its own, usually 7425");
        }
    }
}
