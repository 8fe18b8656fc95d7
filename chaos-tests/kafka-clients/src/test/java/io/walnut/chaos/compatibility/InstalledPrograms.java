package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The large programs that {@code .ci/tools} installs outside the build. Their jobs are in {@code src/test/programs}. */
final class InstalledPrograms {
    static final String ADVICE = "run '. .ci/tools; install_kafka_programs' in the root of the checkout";

    private InstalledPrograms() {}

    /** Returns the directory of a program, or reports a missing prerequisite. */
    static Path home(String program) {
        Path home =
                Path.of("../../target/kafka-programs", program).toAbsolutePath().normalize();
        Prerequisites.require(Files.isDirectory(home), home + " is missing; " + ADVICE);
        return home;
    }

    /**
     * Compiles a job against the jars of its program, and returns the command that runs it. The JDK's launcher for source files would
     * hide the job's classes from the program's class loaders.
     */
    static List<String> compile(String program, String mainClass, Path classes, String... options) throws IOException {
        String jars;
        try (Stream<Path> files = Files.list(home(program))) {
            jars = files.map(Path::toString).sorted().collect(Collectors.joining(File.pathSeparator));
        }
        String source =
                Path.of("src/test/programs", program, mainClass + ".java").toString();
        int exitCode = ToolProvider.findFirst("javac")
                .orElseThrow()
                .run(System.out, System.err, "-proc:none", "-cp", jars, "-d", classes.toString(), source);
        assertThat(exitCode).as("exit code of javac for %s", source).isZero();
        return ChildProcess.javaWith(classes + File.pathSeparator + jars, mainClass, options);
    }

    /** Writes a file of properties, and returns its path. */
    static String writeSettings(Path file, Map<String, ?> settings) throws IOException {
        var properties = new Properties();
        properties.putAll(settings);
        try (OutputStream out = Files.newOutputStream(file)) {
            properties.store(out, null);
        }
        return file.toString();
    }
}
