package io.walnut.chaos.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Walnut's container image, which the Docker engine of this machine builds from the distribution in {@code deploy/target}. */
public final class ContainerImage {
    public static final String NAME = "walnut:test";

    /** Must be set to "true": otherwise Testcontainers starts helper containers, whose images it pulls from a registry. */
    private static final List<String> VARIABLES =
            List.of("TESTCONTAINERS_RYUK_DISABLED", "TESTCONTAINERS_CHECKS_DISABLE");

    /** The first build on a machine also makes the base image. */
    private static final long BUILD_SECONDS = 240;

    private ContainerImage() {}

    /**
     * Returns what this machine lacks for clusters of containers; empty if it lacks nothing. Must be called before any class of
     * Testcontainers is used, because it sets the version of Docker's API.
     */
    public static Optional<String> missing() {
        if (ContainerImage.class.getResource("/org/testcontainers/DockerClientFactory.class") == null) {
            return Optional.of("the release archive has no Testcontainers; run ./walnut in a checkout");
        }
        if (!Commands.onPath("docker")) {
            return Optional.of("no 'docker' on the PATH; deploy/docker/ensure-engine.sh installs and starts an engine");
        }
        String version;
        try {
            version = Commands.run("docker", "version", "--format", "{{.Server.APIVersion}}");
        } catch (IOException e) {
            return Optional.of(
                    "no Docker engine answers (" + e.getMessage() + "); deploy/docker/ensure-engine.sh starts one");
        }
        for (String variable : VARIABLES) {
            if (!"true".equals(System.getenv(variable))) {
                return Optional.of("the environment variable " + variable
                        + " is not 'true'; ./walnut sets it. Testcontainers would"
                        + " pull images that the harness does not need, and not every machine reaches a registry");
            }
        }
        Path deploy = deploy();
        if (deploy == null) {
            return Optional.of("no deploy/docker/build-image.sh in "
                    + Path.of("").toAbsolutePath()
                    + " or above; run this in a checkout, or name one with -Dwalnut.checkout=DIR");
        }
        if (!hasDistribution(deploy)) {
            return Optional.of("no distribution in deploy/target to build the image from; run `mvn package`");
        }
        // By default Testcontainers asks for a version of the API that older engines refuse.
        System.setProperty("api.version", version);
        return Optional.empty();
    }

    /** Builds {@link #NAME} from the distribution; fast if it has not changed. */
    public static void build() throws IOException {
        Path deploy = deploy();
        if (deploy == null) {
            throw new IOException("no deploy/docker/build-image.sh in this directory or above");
        }
        String script = deploy.resolve("docker/build-image.sh").toString();
        Commands.run(List.of(script, "--no-aot-cache", NAME, "walnut-base:local"), "", BUILD_SECONDS);
    }

    private static boolean hasDistribution(Path deploy) {
        Path target = deploy.resolve("target");
        if (!Files.isDirectory(target)) {
            return false;
        }
        try (Stream<Path> files = Files.find(target, 4, (path, attributes) -> path.endsWith("bin/walnut"))) {
            return files.findAny().isPresent();
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the directory {@code deploy} of the checkout that this directory, or {@code walnut.checkout}, is in. */
    private static @Nullable Path deploy() {
        Path from = Path.of(System.getProperty("walnut.checkout", "")).toAbsolutePath();
        for (Path at = from; at != null; at = at.getParent()) {
            Path deploy = at.resolve("deploy");
            if (Files.exists(deploy.resolve("docker/build-image.sh"))) {
                return deploy;
            }
        }
        return null;
    }
}
