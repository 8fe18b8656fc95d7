package io.walnut.node.kafka.topic;

import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.command.LogSeries;
import java.util.TreeMap;
import org.apache.kafka.common.errors.InvalidConfigurationException;

/** Checks that Kafka's settings fit into the attributes of a log. */
public final class StoredConfigs {

    private StoredConfigs() {}

    /** Returns its argument, or throws an {@link InvalidConfigurationException} if the settings cannot be stored. */
    public static LogAttributes.Kafka check(LogAttributes.Kafka settings) {
        new TreeMap<>(settings.configs()).forEach((name, value) -> {
            if (value.chars().anyMatch(c -> c < ' ' || c > '~')) {
                throw new InvalidConfigurationException(
                        "the value of " + name + " may contain only printable ASCII characters");
            }
        });
        int bytes = LogAttributes.NONE.withKafka(settings).encode().length();
        if (bytes > LogSeries.MAX_ATTRIBUTE_BYTES) {
            throw new InvalidConfigurationException("the settings take " + bytes + " bytes; expected at most "
                    + LogSeries.MAX_ATTRIBUTE_BYTES + ", so remove some");
        }
        return settings;
    }
}
