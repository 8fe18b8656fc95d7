package io.walnut.chaos.run;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;

/** Identifies the tested version and the machine. */
public final class TestedBuild {
    private TestedBuild() {}

    /** Returns the version of Walnut. */
    public static String version() {
        return io.walnut.node.support.BuildVersion.version();
    }

    /**
     * Returns the commit that Walnut was built from, with {@code -dirty} if the files had uncommitted changes; {@code unknown} if
     * it was built outside of a git checkout.
     */
    public static String commit() {
        try (InputStream in = TestedBuild.class.getResourceAsStream("/META-INF/walnut/commit")) {
            String commit = in == null ? "" : new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
            return commit.isEmpty() ? "unknown" : commit;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static String jdk() {
        return System.getProperty("java.vendor") + " " + System.getProperty("java.runtime.version");
    }

    public static String kernel() {
        return System.getProperty("os.name") + " " + System.getProperty("os.version") + " "
                + System.getProperty("os.arch");
    }
}
