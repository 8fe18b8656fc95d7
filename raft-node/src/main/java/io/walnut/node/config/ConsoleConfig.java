package io.walnut.node.config;

import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the HTTP port offers besides probes and metrics.
 *
 * @param hosts further names, in lower case, by which browsers may reach a node without TLS
 */
public record ConsoleConfig(Shows shows, Set<String> hosts) {
    /** What the console and its API show. Each value includes those before it. */
    public enum Shows {
        NONE,
        /** Members, traffic, alarms and segments, but no name of a log. */
        CLUSTER,
        /** Also logs and their records. */
        ALL
    }

    public ConsoleConfig {
        hosts = Set.copyOf(hosts);
    }

    static ConsoleConfig of(Map<String, Found> values) throws ConfigException {
        // Without TLS nothing protects the records, and the port may have been published for its metrics alone.
        Shows auto = SecurityConfig.of(values).tls().isPresent() ? Shows.ALL : Shows.CLUSTER;
        return new ConsoleConfig(
                NodeConfig.get(values, Settings.CONSOLE).orElse(auto), NodeConfig.get(values, Settings.HTTP_HOSTS));
    }

    /** Returns empty for {@code auto}. */
    static Optional<Shows> parseShows(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "auto" -> Optional.empty();
            case "none" -> Optional.of(Shows.NONE);
            case "cluster" -> Optional.of(Shows.CLUSTER);
            case "all" -> Optional.of(Shows.ALL);
            default -> throw new IllegalArgumentException("expected auto, none, cluster or all");
        };
    }

    static Set<String> parseHosts(String text) {
        Set<String> hosts = Stream.of(text.split(",", -1))
                .map(host -> host.strip().toLowerCase(Locale.ROOT))
                .collect(Collectors.toSet());
        if (!hosts.stream().allMatch(host -> host.matches("[a-z0-9._-]{1,253}"))) {
            throw new IllegalArgumentException("expected host names without ports, separated by commas, or none");
        }
        return hosts.equals(Set.of("none")) ? Set.of() : hosts;
    }
}
