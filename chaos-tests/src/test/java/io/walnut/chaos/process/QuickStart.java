package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.chaos.sim.ClassListWarmUp;
import io.walnut.cli.local.LocalCluster;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Runs the nodes and commands of a test class from a copy of the distribution that has a class archive, which halves the work of
 * starting a JVM. The copy is made once per test run. {@code walnut aot-cache} would take longer, and leaves out the classes of the
 * client.
 */
public final class QuickStart implements BeforeAllCallback, AfterAllCallback {
    static final String HOME = "walnut.home";
    private static final String CLASS_PATH = System.getProperty("java.class.path");
    private static final String JAVA =
            Path.of(System.getProperty("java.home"), "bin", "java").toString();

    private record Copy(Path home) implements AutoCloseable {
        String jars() throws IOException {
            return classPath(home);
        }

        @Override
        public void close() throws IOException {
            MoreFiles.deleteRecursively(home, RecursiveDeleteOption.ALLOW_INSECURE);
        }
    }

    @Override
    public void beforeAll(ExtensionContext context) throws Exception {
        // Before the phase "package" the distribution may be out of date. An agent that plants bugs must see classes
        // load.
        if (!LocalCluster.class
                        .getProtectionDomain()
                        .getCodeSource()
                        .getLocation()
                        .getPath()
                        .endsWith(".jar")
                || ManagementFactory.getRuntimeMXBean()
                        .getInputArguments()
                        .toString()
                        .contains("-javaagent")) {
            return;
        }
        ExtensionContext.Store store = context.getRoot().getStore(ExtensionContext.Namespace.GLOBAL);
        Copy copy = store.get(Copy.class, Copy.class);
        if (copy == null) {
            copy = new Copy(Files.createTempDirectory("walnut-").toRealPath());
            store.put(Copy.class, copy);
            prepare(copy);
        }
        // LocalCluster reads both. An archive fits any class path that begins with its own.
        System.setProperty(HOME, copy.home().toString());
        System.setProperty("java.class.path", copy.jars() + File.pathSeparator + CLASS_PATH);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        System.clearProperty(HOME);
        System.setProperty("java.class.path", CLASS_PATH);
    }

    private static void prepare(Copy copy) throws Exception {
        Path home = copy.home();
        run(home, "cp", "-R", Program.launcher().resolveSibling("..").normalize() + "/.", ".");
        run(
                home,
                JAVA,
                "-XX:TieredStopAtLevel=1",
                "-XX:DumpLoadedClassList=classes",
                "-cp",
                CLASS_PATH,
                ClassListWarmUp.class.getName());
        run(
                home,
                JAVA,
                "-Xshare:dump",
                "--enable-native-access=ALL-UNNAMED",
                "-XX:SharedClassListFile=classes",
                "-XX:SharedArchiveFile=lib/walnut.aot",
                "-cp",
                copy.jars());
        run(home.resolve("lib"), "env", "LC_ALL=C", "sh", "-c", "cksum *.jar >walnut.aot.jars");
    }

    /** Returns the jars of a distribution in the order of its launcher. */
    static String classPath(Path home) throws IOException {
        try (Stream<Path> files = Files.list(home.resolve("lib"))) {
            return files.map(Path::toString)
                    .filter(name -> name.endsWith(".jar"))
                    .sorted()
                    .collect(Collectors.joining(File.pathSeparator));
        }
    }

    private static void run(Path directory, String... command) throws Exception {
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES) && process.exitValue() == 0)
                    .as("%s succeeds: %s", command[0], Files.readString(output))
                    .isTrue();
        } finally {
            process.destroyForcibly();
        }
    }
}
