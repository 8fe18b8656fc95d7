package io.walnut.node.config;

import java.nio.file.Path;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A valid configuration, with the text and the origin of each value.
 *
 * @param values all keys in the order of the documentation, including those that have their default
 */
public record EffectiveConfig(NodeConfig config, Map<String, Found> values) {
    /** The parameters are those of {@link NodeConfig#load}. */
    public static EffectiveConfig load(@Nullable Path file, Map<String, String> environment, Map<String, String> flags)
            throws ConfigException {
        Map<String, Found> given = ConfigSources.merge(file, environment, flags);
        NodeConfig config = NodeConfig.of(given);
        // Its default is the port in this node's peer address.
        given.putIfAbsent(Settings.PEER_PORT.key(), byDefault(config.ports().peer()));
        // A file with all keys counts as a new configuration, which would refuse what an old one allows.
        given.putIfAbsent(
                Settings.ALLOW_PLAINTEXT.key(), byDefault(config.security().exposed()));
        Map<String, Found> values = new LinkedHashMap<>();
        for (Setting<?> setting : Settings.ALL) {
            values.put(setting.key(), given.getOrDefault(setting.key(), byDefault(setting.fallback())));
            if (setting.key().equals(Settings.CLUSTER_ID.key())) {
                values.put(Settings.PEERS_KEY, peers(config, given));
            }
        }
        return new EffectiveConfig(config, Collections.unmodifiableMap(values));
    }

    private static Found byDefault(@Nullable Object value) {
        return new Found(String.valueOf(value), new Origin.Default());
    }

    private static Found peers(NodeConfig config, Map<String, Found> given) {
        return new Found(
                config.peers().stream()
                        .map(peer -> peer.id() + "=" + peer.peer()
                                + (peer.client().host().equals(peer.peer().host())
                                        ? ":" + peer.client().port()
                                        : " (clients: " + peer.client() + ")"))
                        .collect(Collectors.joining(",")),
                given.entrySet().stream()
                        .filter(value -> value.getKey().startsWith(Settings.PEERS_KEY))
                        .findFirst()
                        .orElseThrow()
                        .getValue()
                        .origin());
    }
}
