package io.walnut.node.kafka.topic;

import io.walnut.wal.logs.command.LogSeries;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.errors.InvalidConfigurationException;

/** Stores Kafka's settings in the attributes of a log, as lines of the form {@code name=value} that are sorted by name. */
public final class StoredConfigs {
    public static final String REPLICATION_FACTOR = "walnut.replication-factor";

    private StoredConfigs() {}

    /** Returns the replication factor that was declared for a topic, or 0. */
    public static int replicationFactor(String attributes) {
        return Integer.parseInt(decode(attributes).getOrDefault(REPLICATION_FACTOR, "0"));
    }

    /** Throws an {@link InvalidConfigurationException} if the settings cannot be stored. */
    public static String encode(Map<String, String> configs) {
        StringBuilder text = new StringBuilder();
        new TreeMap<>(configs).forEach((name, value) -> {
            if (value.chars().anyMatch(c -> c < ' ' || c > '~')) {
                throw new InvalidConfigurationException(
                        "the value of " + name + " may contain only printable ASCII characters");
            }
            text.append(name).append('=').append(value).append('\n');
        });
        if (text.length() > LogSeries.MAX_ATTRIBUTE_BYTES) {
            throw new InvalidConfigurationException("the settings take " + text.length() + " bytes; expected at most "
                    + LogSeries.MAX_ATTRIBUTE_BYTES + ", so remove some");
        }
        return text.toString();
    }

    /** Returns a new map, which the caller may change. */
    public static Map<String, String> decode(String attributes) {
        Map<String, String> configs = new TreeMap<>();
        attributes.lines().forEach(line -> {
            int separator = line.indexOf('=');
            configs.put(line.substring(0, separator), line.substring(separator + 1));
        });
        return configs;
    }
}
