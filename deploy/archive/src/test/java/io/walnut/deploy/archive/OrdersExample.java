package io.walnut.deploy.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The example service in a freshly unpacked archive. */
final class OrdersExample {
    static final Path PG_VIRTUALENV = Path.of("/usr/bin/pg_virtualenv");

    /** Saves the second build of the unchanged example. */
    private static @Nullable Path unchangedJar;

    record Result(int status, String output) {}

    final Path home;
    final Path project;
    final Path jar;
    private final Path directory;

    OrdersExample(Path directory) throws Exception {
        this.directory = directory;
        home = directory.resolve("walnut-" + System.getProperty("walnut.version"));
        project = home.resolve("client/examples/orders");
        jar = project.resolve("target/orders.jar");
        succeed("tar", "xzf", System.getProperty("walnut.archive"));
    }

    /** Skips the test if the example cannot run on this machine. */
    void build() throws Exception {
        assumeTrue(
                Files.exists(PG_VIRTUALENV) || Boolean.getBoolean("walnut.require-tools"),
                "needs Debian's package postgresql");
        Path localRepository = LocalRepository.withoutWalnut(directory);
        Result build = run(project.resolve("build"), "-Dmaven.repo.local=" + localRepository);
        run("rm", "-r", localRepository); // JUnit would print a warning for each link
        assertThat(build.status()).as(build.output()).isZero();
    }

    /** Like {@link #build}, for a test that has not changed the sources. */
    void buildUnchanged() throws Exception {
        if (unchangedJar != null) {
            Files.createDirectories(project.resolve("target"));
            Files.copy(unchangedJar, jar);
            return;
        }
        build();
        Path kept = Files.createTempFile("orders", ".jar");
        kept.toFile().deleteOnExit();
        unchangedJar = Files.copy(jar, kept, StandardCopyOption.REPLACE_EXISTING);
    }

    /** Returns the output of a program that must exit with 0. */
    String succeed(Object... arguments) throws Exception {
        Result result = run(arguments);
        assertThat(result.status()).as(result.output()).isZero();
        return result.output();
    }

    Result run(Object... arguments) throws Exception {
        Path output = Files.createTempFile(directory, "output", "");
        Process process = command(arguments).redirectOutput(output.toFile()).start();
        try {
            return new Result(process.waitFor(), Files.readString(output));
        } finally {
            process.descendants().forEach(ProcessHandle::destroy);
            process.destroy();
        }
    }

    ProcessBuilder command(Object... arguments) throws IOException {
        var command =
                new ProcessBuilder(Stream.of(arguments).map(Object::toString).toList());
        command.environment().put("JAVA_HOME", System.getProperty("java.home"));
        command.environment().put("PATH", System.getProperty("maven.home") + "/bin:" + System.getenv("PATH"));
        // Five JVMs share few processors. With their optimizing compilers, the service could be killed before it has
        // started.
        for (String variable : List.of("WALNUT_JAVA_OPTS", "WALNUT_CLIENT_JAVA_OPTS", "WALNUT_NODE_JAVA_OPTS")) {
            command.environment().put(variable, "-XX:TieredStopAtLevel=1");
        }
        command.environment().put("SERVER_PORT", "" + freePorts()[0]);
        return command.directory(directory.toFile()).redirectErrorStream(true);
    }

    /** Returns as many different ports as a node needs. */
    static int[] freePorts() throws IOException {
        try (var first = new ServerSocket(0);
                var second = new ServerSocket(0);
                var third = new ServerSocket(0)) {
            return new int[] {first.getLocalPort(), second.getLocalPort(), third.getLocalPort()};
        }
    }
}
