package io.walnut.chaos.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** A program that a test runs. Its output is kept in {@code target/programs}. Closing kills it. */
public final class ChildProcess implements AutoCloseable {
    /** The limit for every wait in these tests. It is far above what a busy machine needs. */
    public static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final int REPORTED_CHARACTERS = 4000;

    private final String name;
    private final Path output;
    private final Path errors;
    private final Process process;
    private final Thread shutdownHook;

    ChildProcess(String name, List<String> program, String... arguments) throws IOException {
        this(name, Map.of(), program, arguments);
    }

    ChildProcess(String name, Map<String, String> environment, List<String> program, String... arguments)
            throws IOException {
        this.name = name;
        Path directory = Files.createDirectories(Path.of("target/programs"));
        this.output = directory.resolve(name + ".out");
        this.errors = directory.resolve(name + ".err");
        var builder = new ProcessBuilder(
                        Stream.concat(program.stream(), Stream.of(arguments)).toList())
                .redirectOutput(output.toFile())
                .redirectError(errors.toFile());
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        builder.environment().putAll(environment);
        this.process = builder.start();
        this.shutdownHook = new Thread(process::destroyForcibly);
        Runtime.getRuntime().addShutdownHook(shutdownHook);
    }

    /** Returns the command that runs a class with the class path of the tests. */
    static List<String> java(String mainClass) {
        return javaWith(System.getProperty("java.class.path"), mainClass);
    }

    /** Like {@link #java(String)}, but replaces Kafka's jars with those that the build has copied to a directory in {@code target}. */
    static List<String> java(String kafkaJars, String mainClass) {
        Stream<String> others = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(entry -> !new File(entry).getName().matches("(kafka|connect)[-_].*\\.jar"));
        return javaWith(
                Stream.concat(Stream.of("target/" + kafkaJars + "/*"), others)
                        .collect(Collectors.joining(File.pathSeparator)),
                mainClass);
    }

    /** Returns the command that runs a class with the given class path and further options of the JVM. */
    static List<String> javaWith(String classPath, String mainClass, String... options) {
        return Stream.of(
                        List.of(
                                Path.of(System.getProperty("java.home"), "bin", "java")
                                        .toString(),
                                "-Xmx512m",
                                "-XX:TieredStopAtLevel=1",
                                "-XX:+UseSerialGC",
                                "-Droot.level=INFO"),
                        List.of(options),
                        List.of("-cp", classPath, mainClass))
                .flatMap(List::stream)
                .toList();
    }

    /** Reports a missing prerequisite unless a command succeeds. */
    static void require(String advice, String... command) throws InterruptedException {
        try {
            Process probe = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            if (probe.waitFor() != 0) {
                Prerequisites.missing(String.join(" ", command) + " failed; " + advice);
            }
        } catch (IOException e) {
            Prerequisites.missing(e.getMessage() + "; " + advice);
        }
    }

    /** Runs a program, which must succeed, and returns the lines of its standard output. */
    static List<String> run(String name, List<String> program, String... arguments) throws Exception {
        try (var child = new ChildProcess(name, program, arguments)) {
            child.awaitSuccess();
            return child.output();
        }
    }

    void awaitSuccess() throws Exception {
        awaitExit();
        assertThat(process.exitValue()).as("exit code of %s", describe()).isZero();
    }

    /** Returns the lines of the standard output so far. */
    List<String> output() throws IOException {
        return Files.readAllLines(output);
    }

    /** Starts a wait that fails early if the program ends. */
    ConditionFactory await(String what) {
        return Awaitility.await(what + " (see " + errors + ")")
                .atMost(TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .failFast(() -> {
                    if (!process.isAlive()) {
                        throw new AssertionError("early exit of " + describe());
                    }
                });
    }

    /** Sends SIGTERM, and waits until the program has ended. */
    void stop() throws IOException, InterruptedException {
        process.destroy();
        awaitExit();
    }

    private void awaitExit() throws IOException, InterruptedException {
        assertThat(process.waitFor(TIMEOUT)).as("timely exit of %s", describe()).isTrue();
    }

    String log() throws IOException {
        return new String(Files.readAllBytes(output), UTF_8) + new String(Files.readAllBytes(errors), UTF_8);
    }

    private String describe() throws IOException {
        String log = log();
        return name + ", which printed:\n" + log.substring(Math.max(0, log.length() - REPORTED_CHARACTERS));
    }

    /** Sends SIGKILL, and waits until the program has ended. */
    void kill() {
        process.destroyForcibly().onExit().join();
    }

    @Override
    public void close() {
        kill();
        Runtime.getRuntime().removeShutdownHook(shutdownHook);
    }
}
