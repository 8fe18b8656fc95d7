package io.walnut.deploy.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Builds the example service from the archive, and runs it under faults with a PostgreSQL of its own. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class OrdersExampleTest {
    private static final Path PG_VIRTUALENV = Path.of("/usr/bin/pg_virtualenv");
    private static final int INCONCLUSIVE = 5;

    private record Result(int status, String output) {}

    @TempDir
    Path directory;

    private Path home;
    private Path example;

    @BeforeEach
    void unpack() throws Exception {
        assertThat(run("tar", "xzf", System.getProperty("walnut.archive")).status())
                .isZero();
        home = directory.resolve("walnut-" + System.getProperty("walnut.version"));
        example = home.resolve("client/examples/orders");
    }

    @Test
    void everythingArrivesOnceWhileNodesAndTheServiceAreKilled() throws Exception {
        Result result = buildAndRun("kill", 1.7, 45);

        assertThat(result.status()).as(result.output()).isZero();
        assertThat(result.output()).contains("your program: the check exited with 0");
    }

    @Test
    void withoutIdempotencyKeysTheReportShowsDuplicates() throws Exception {
        Path outbox = example.resolve("src/main/java/com/example/orders/Outbox.java");
        // The pause keeps the relay between an append and its commit for nearly all of the time, at any speed of the
        // machine.
        Files.writeString(
                outbox,
                Files.readString(outbox)
                        .replace(
                                ", AppendCondition.idempotencyKey(row.id()));",
                                "); if (row == rows.get(0)) { java.util.concurrent.locks.LockSupport.parkNanos(500_000_000); }"));

        Result result = buildAndRun("none", 1.6, 40);

        assertThat(result.status()).as(result.output()).isEqualTo(7);
        try (Stream<Path> files = Files.walk(example.resolve("store"))) {
            assertThat(files.filter(file -> file.endsWith("index.html")))
                    .singleElement()
                    .satisfies(report -> assertThat(report).content().contains("more than once", "customer-"));
        }
    }

    @Test
    void theRecipesQuoteTheExample() throws Exception {
        var sources = new StringBuilder();
        try (Stream<Path> files = Files.walk(example.resolve("src"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                sources.append(Files.readString(file).replaceAll("\\s+", " "));
            }
        }
        List<String> quotes = Pattern.compile("(?s)```(?:java|sql)\n(.*?)```")
                .matcher(Files.readString(home.resolve("docs/develop/recipes.md")))
                .results()
                .map(block -> block.group(1).replaceAll("\\s+", " ").strip())
                .toList();

        assertThat(quotes)
                .isNotEmpty()
                .filteredOn(quote -> sources.indexOf(quote) < 0)
                .isEmpty();
    }

    private Result buildAndRun(String faults, double minutes, int killEvery) throws Exception {
        assumeTrue(
                Files.exists(PG_VIRTUALENV) || Boolean.getBoolean("walnut.require-tools"),
                "needs Debian's package postgresql");
        Path localRepository = LocalRepository.withoutWalnut(directory);
        Result build = run(example.resolve("build"), "-Dmaven.repo.local=" + localRepository);
        run("rm", "-r", localRepository); // JUnit would print a warning for each link
        assertThat(build.status()).as(build.output()).isZero();
        Result result = chaos(faults, minutes, killEvery);
        if (result.status() != INCONCLUSIVE) {
            return result;
        }
        // The recipe says to give the shop more time.
        run("rm", "-r", example.resolve("store"));
        return chaos(faults, 2 * minutes, 2 * killEvery);
    }

    private Result chaos(String faults, double minutes, int killEvery) throws Exception {
        // The gate ends a build that stays silent for longer than one run can take.
        System.out.println("running the example for " + minutes + " minutes, with the faults: " + faults);
        return run(
                PG_VIRTUALENV,
                "-t",
                example.resolve("chaos"),
                "--faults=" + faults,
                "--minutes=" + minutes,
                "--kill-every=" + killEvery,
                "--seed=1");
    }

    private Result run(Object... arguments) throws Exception {
        Path output = Files.createTempFile(directory, "output", "");
        var command =
                new ProcessBuilder(Stream.of(arguments).map(Object::toString).toList());
        command.environment().put("JAVA_HOME", System.getProperty("java.home"));
        command.environment().put("PATH", System.getProperty("maven.home") + "/bin:" + System.getenv("PATH"));
        // Five JVMs share few processors. With their optimizing compilers, the service could be killed before it has
        // started.
        for (String variable : List.of("WALNUT_JAVA_OPTS", "WALNUT_CLIENT_JAVA_OPTS", "WALNUT_NODE_JAVA_OPTS")) {
            command.environment().put(variable, "-XX:TieredStopAtLevel=1");
        }
        try (var socket = new ServerSocket(0)) {
            command.environment().put("SERVER_PORT", "" + socket.getLocalPort());
        }
        Process process = command.directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            return new Result(process.waitFor(), Files.readString(output));
        } finally {
            process.descendants().forEach(ProcessHandle::destroy);
            process.destroy();
        }
    }
}
