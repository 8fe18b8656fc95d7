package io.walnut.node.kafka;

import java.io.IOException;
import java.io.InputStream;
import java.util.Properties;

/** The port uses internal classes of Kafka's libraries. A service that runs a node in its own process may bring another version of them. */
final class KafkaLibraries {
    static final String VERSION = "4.4.0";

    private KafkaLibraries() {}

    /** Returns the version of {@code kafka-clients} on the class path. */
    static String found() throws IOException {
        var properties = new Properties();
        try (InputStream in = KafkaLibraries.class.getResourceAsStream("/kafka/kafka-version.properties")) {
            if (in != null) {
                properties.load(in);
            }
        }
        return properties.getProperty("version", "unknown");
    }

    static IOException mismatch(String found, LinkageError cause) {
        return new IOException(
                "found kafka-clients " + found + " on the class path, expected " + VERSION
                        + " for the Kafka port; use that version, or remove io.walnut:walnut-kafka",
                cause);
    }
}
