package io.walnut.node.config;

import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Where objects are stored, and how they are encrypted.
 *
 * @param location a directory, or {@code s3://BUCKET/PREFIX}
 * @param keyFile the keys that encrypt the objects; empty for no encryption
 * @param readUnencrypted whether unencrypted objects are accepted although there is a key file
 */
public record ObjectStoreConfig(String location, S3Config s3, Optional<Path> keyFile, boolean readUnencrypted) {
    private static final String S3 = "s3://";
    private static final Pattern BUCKET_AND_PREFIX = Pattern.compile("s3://[a-z0-9][a-z0-9.-]+(/[\\w-][\\w.-]*)*/?");

    public boolean isS3() {
        return location.startsWith(S3);
    }

    /** Returns the store of tiered storage, or empty if that is off. */
    static Optional<ObjectStoreConfig> ofTier(Map<String, Found> values) throws ConfigException {
        S3Config s3 = S3Config.ofTier(values);
        Optional<Path> keyFile = NodeConfig.get(values, Settings.TIER_KEY_FILE);
        boolean readUnencrypted = NodeConfig.get(values, Settings.TIER_READ_UNENCRYPTED);
        return NodeConfig.get(values, Settings.TIER_LOCATION)
                .map(location -> new ObjectStoreConfig(location, s3, keyFile, readUnencrypted));
    }

    /** Returns the text, or throws an {@link IllegalArgumentException} that says what was expected. */
    public static String checkLocation(String text) {
        if (text.startsWith(S3)) {
            if (!BUCKET_AND_PREFIX.matcher(text).matches()) {
                throw new IllegalArgumentException(
                        "expected s3://BUCKET/PREFIX with letters, digits, '.', '_', '-' and '/'");
            }
        } else if (text.isBlank() || text.matches("\\w{2,}:/.*")) {
            throw new IllegalArgumentException("expected a directory or s3://BUCKET/PREFIX");
        }
        return text;
    }
}
