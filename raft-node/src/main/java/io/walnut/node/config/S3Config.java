package io.walnut.node.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * How to reach an S3-compatible store. An empty value is taken from the usual {@code AWS_...} variable.
 *
 * @param pathStyle whether the bucket is named in the path of a URL, rather than in its host name
 * @param timeout the longest time for one attempt of a request
 */
public record S3Config(
        Optional<String> endpoint,
        Optional<String> region,
        boolean pathStyle,
        Optional<Path> caFile,
        CredentialSource credentials,
        Optional<Path> accessKeyFile,
        Optional<Path> secretKeyFile,
        Duration timeout) {

    /** Where credentials come from. No other source is tried if this one fails. */
    public enum CredentialSource {
        /** An access key in variables or files. */
        STATIC,
        /** A token in a file, which STS exchanges for credentials. */
        WEB_IDENTITY,
        /** The agent of ECS or of EKS Pod Identity. */
        CONTAINER,
        /** The metadata service of EC2. */
        INSTANCE;

        public static CredentialSource parse(String text) {
            return Stream.of(values())
                    .filter(source -> source.toString().equals(text.strip()))
                    .findFirst()
                    .orElseThrow(
                            () -> new IllegalArgumentException("expected static, web-identity, container or instance"));
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** Returns a configuration that takes all other values from variables. */
    public static S3Config of(CredentialSource credentials, boolean pathStyle, Duration timeout) {
        return new S3Config(
                Optional.empty(),
                Optional.empty(),
                pathStyle,
                Optional.empty(),
                credentials,
                Optional.empty(),
                Optional.empty(),
                timeout);
    }

    static S3Config ofTier(Map<String, Found> values) throws ConfigException {
        return new S3Config(
                NodeConfig.get(values, Settings.TIER_S3_ENDPOINT),
                NodeConfig.get(values, Settings.TIER_S3_REGION),
                NodeConfig.get(values, Settings.TIER_S3_PATH_STYLE),
                NodeConfig.get(values, Settings.TIER_S3_CA),
                NodeConfig.get(values, Settings.TIER_S3_CREDENTIALS),
                NodeConfig.get(values, Settings.TIER_S3_ACCESS_KEY_FILE),
                NodeConfig.get(values, Settings.TIER_S3_SECRET_KEY_FILE),
                NodeConfig.get(values, Settings.TIER_S3_TIMEOUT));
    }

    public static boolean isEndpoint(String text) {
        return text.matches("https?://([A-Za-z0-9.-]+|\\[[0-9a-fA-F:]+])(:\\d{1,5})?/?");
    }

    static String checkEndpoint(String text) {
        if (!isEndpoint(text)) {
            throw new IllegalArgumentException("expected none or https://HOST:PORT");
        }
        return text;
    }
}
