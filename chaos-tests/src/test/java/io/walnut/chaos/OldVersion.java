package io.walnut.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** An earlier release. It is built from the history, unless {@code walnut.old-checkouts} names a directory with its {@code release-COMMIT}. */
public enum OldVersion {
    RELEASE_0_1("0.1.0", "cd3651e", 1),
    RELEASE_0_2("0.2.0", "8bae402", 2),
    RELEASE_0_3("0.3.0", "e82acef", 3),
    RELEASE_0_4("0.4.0", "8b35db3", 4),
    RELEASE_0_5("0.5.0", "19bc3761", 5);

    public static final OldVersion PREVIOUS = RELEASE_0_5;

    public final String version;
    public final int stateVersion;
    private final String commit;

    OldVersion(String version, String commit, int stateVersion) {
        this.stateVersion = stateVersion;
        this.version = version;
        this.commit = commit;
    }

    /** Returns the directory with its {@code lib/}. */
    public synchronized Path home() throws Exception {
        Path checkout = Path.of(System.getProperty("walnut.old-checkouts", "target"), "release-" + commit)
                .toAbsolutePath();
        // The first three releases all call themselves 0.1.0.
        Path home = checkout.resolve("deploy/target/walnut-" + (stateVersion <= 3 ? "0.1.0" : version) + "-SNAPSHOT");
        if (!Files.exists(checkout)) {
            run("git", "clone", "--quiet", "--no-checkout", "..", checkout.toString());
            run("git", "-C", checkout.toString(), "checkout", "--quiet", commit);
        }
        if (!Files.exists(home.resolve("lib"))) {
            run(checkout.resolve("walnut").toString(), "--version");
        }
        return home;
    }

    /** Runs a command of this release. */
    public void walnut(String... arguments) throws Exception {
        run(Stream.concat(Stream.of(home().resolve("bin/walnut").toString()), Stream.of(arguments))
                .toArray(String[]::new));
    }

    private static void run(String... command) throws Exception {
        Path output = Path.of("target", "old-version.log");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(15, TimeUnit.MINUTES) && process.exitValue() == 0)
                    .as("%s succeeds: %s", List.of(command), Files.readString(output))
                    .isTrue();
        } finally {
            process.destroyForcibly();
        }
    }
}
