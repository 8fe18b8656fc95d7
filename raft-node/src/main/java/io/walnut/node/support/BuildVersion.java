package io.walnut.node.support;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Properties;

/** The version of this build. */
public final class BuildVersion {
    private static final String PROPERTIES = "/META-INF/maven/io.walnut/walnut-raft-node/pom.properties";

    private BuildVersion() {}

    /** Version of this program; {@code development} if it runs from class files instead of its jar. */
    public static String version() {
        try (InputStream in = BuildVersion.class.getResourceAsStream(PROPERTIES)) {
            if (in == null) {
                return "development";
            }
            Properties properties = new Properties();
            properties.load(in);
            return properties.getProperty("version", "development");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
