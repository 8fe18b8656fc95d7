package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.walnut.node.Main;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.Model.OptionSpec;

/** The launcher of the distribution, with scripts in the place of Java that print how they were called. */
@Tag("full")
class LauncherTest {
    private static final long SECONDS = 20;

    @TempDir
    Path directory;

    private Path launcher;

    @BeforeEach
    void install() throws IOException {
        launcher = directory.resolve("bin/walnut");
        Files.createDirectories(launcher.getParent());
        Files.copy(Path.of("src/distribution/bin/walnut"), launcher, StandardCopyOption.COPY_ATTRIBUTES);
    }

    /**
     * A home with a {@code java} that prints these lines for its version. Otherwise it prints its own path, its arguments and the
     * variables that a JVM reads. Like a JVM beside one that has the same JMX port, it fails when it is to open one.
     */
    private Path home(String name, String... version) throws IOException {
        Path java = directory.resolve(name).resolve("bin/java");
        Files.createDirectories(java.getParent());
        Files.writeString(java, """
                #!/usr/bin/env bash
                if [ "$1" = -version ]; then
                [[ "${JAVA_TOOL_OPTIONS:-}" != *jmxremote.port* ]] || exit 1
                cat >&2 <<'END'
                %s
                END
                exit 0
                fi
                echo "$0 $*"
                echo "JAVA_TOOL_OPTIONS=${JAVA_TOOL_OPTIONS:-} LC_ALL=${LC_ALL:-} umask=$(umask)"
                echo "CLASSPATH=${CLASSPATH:-}"
                """.formatted(String.join("\n", version)));
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwxr-xr-x"));
        return directory.resolve(name);
    }

    private String run(Path javaHome, Path onThePath) throws Exception {
        return output(paths(javaHome, onThePath), launcher + " cluster status");
    }

    private static Map<String, String> paths(Path javaHome, Path onThePath) {
        String path = onThePath.resolve("bin") + ":" + System.getenv("PATH");
        return Map.of("JAVA_HOME", javaHome.toString(), "PATH", path);
    }

    private record Ended(int exitCode, String output) {}

    private static String output(Map<String, String> environment, String line) throws Exception {
        Ended ended = run(environment, line);
        assertThat(ended.exitCode()).as(ended.output()).isZero();
        return ended.output();
    }

    /** Runs a line of a shell; the output is what it says on standard output and standard error. */
    private static Ended run(Map<String, String> environment, String line) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("bash", "-c", line).redirectErrorStream(true);
        builder.environment().keySet().removeIf(name -> name.startsWith("WALNUT_") || name.endsWith("JAVA_OPTIONS"));
        builder.environment().put("WALNUT_CLIENT_CACHE", "off");
        builder.environment().putAll(environment);
        Process process = builder.start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor(SECONDS, TimeUnit.SECONDS)).isTrue();
        return new Ended(process.exitValue(), output);
    }

    @Test
    void java25IsTaken() throws Exception {
        Path java = home("java25", "openjdk version \"25.0.1\" 2025-10-21 LTS", "OpenJDK Runtime Environment");

        assertThat(run(java, java)).startsWith(java + "/bin/java ").contains("io.walnut.node.Main cluster status");
    }

    @Test
    void java25IsTakenBehindWhatItPickedUpFromTheEnvironment() throws Exception {
        Path java = home(
                "java25",
                "Picked up JAVA_TOOL_OPTIONS: -Dversion=\"8\" -Xshare:auto",
                "NOTE: Picked up JDK_JAVA_OPTIONS: -Xint",
                "openjdk version \"25.0.1\" 2025-10-21 LTS");

        assertThat(run(java, home("none", "nothing"))).startsWith(java + "/bin/java ");
    }

    @Test
    void aRuntimeThatNamesItsVersionInAFileIsNotAsked() throws Exception {
        Path old = home("java21", "openjdk version \"25\"");
        Files.writeString(old.resolve("release"), "JAVA_VERSION=\"21.0.9\"\n");
        Path java = home("java25", "nothing");
        Files.writeString(java.resolve("release"), "IMPLEMENTOR=\"Some\"\nJAVA_VERSION=\"25.0.1\"\n");

        assertThat(run(old, java)).startsWith(java + "/bin/java ");
    }

    @Test
    void theCacheOfCommandsIsMadeInTheBackgroundAndOnlyUsedWithItsJars() throws Exception {
        Path java = home("java25", "nothing");
        Files.writeString(java.resolve("release"), "JAVA_VERSION=\"25.0.1\"\n");
        Files.writeString(
                java.resolve("bin/java"),
                "for o; do [[ $o != -XX:AOTCacheOutput=* ]] || touch \"${o#*=}\"; done\n",
                StandardOpenOption.APPEND);
        Path jar = Files.writeString(
                Files.createDirectory(directory.resolve("lib")).resolve("walnut-cli.jar"), "old");
        Map<String, String> environment = new HashMap<>(paths(java, java));
        environment.putAll(Map.of("HOME", directory.toString(), "XDG_CACHE_HOME", "", "WALNUT_CLIENT_CACHE", ""));
        String command = launcher + " log ls";
        String untilCached = "until " + command + " | grep -F -- -XX:AOTCache=" + directory
                + "/.cache/walnut/; do [ $SECONDS -lt 15 ] || exit 1; sleep 0.1; done";
        assumeThat(output(
                                environment,
                                "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null || true")
                        .lines())
                .as("a small container gets no cache")
                .noneMatch(limit -> limit.matches("\\d{1,10}") && Long.parseLong(limit) < 4L << 30);

        assertThat(output(environment, command)).doesNotContain("AOTCache");
        String first = output(environment, untilCached);
        assertThat(output(environment, launcher + " server")).doesNotContain("AOTCache");

        Files.writeString(jar, "new");
        assertThat(output(environment, command)).doesNotContain("AOTCache");
        assertThat(output(environment, untilCached)).isNotEqualTo(first);
    }

    @Test
    void aNodeUsesTheCacheOfItsUserOnlyWithItsJars() throws Exception {
        Path java = home("java25", "nothing");
        Files.writeString(java.resolve("release"), "JAVA_VERSION=\"25.0.1\"\n");
        Path jar = Files.writeString(
                Files.createDirectory(directory.resolve("lib")).resolve("walnut-cli.jar"), "old");
        Map<String, String> environment = new HashMap<>(paths(java, java));
        environment.putAll(Map.of("HOME", directory.toString(), "XDG_CACHE_HOME", "", "WALNUT_CLIENT_CACHE", ""));
        String server = launcher + " server";
        String first = output(environment, server);
        assertThat(first)
                .contains("-Dwalnut.node-cache=" + directory + "/.cache/walnut/nodes/")
                .doesNotContain("AOTCache");
        Path cache = Path.of(first.replaceFirst("(?s).*-Dwalnut.node-cache=(\\S+).*", "$1"));
        Files.createDirectories(cache.getParent());
        Files.writeString(cache, "damaged");
        output(environment, "printf classes | cksum >" + cache + ".sum");
        assertThat(output(environment, server))
                .contains("which is damaged", "-Dwalnut.node-cache=" + cache)
                .doesNotContain("AOTCache");
        assertThat(cache).doesNotExist();

        Files.writeString(cache, "classes");
        assertThat(output(environment, server)).contains("-XX:AOTCache=" + cache);
        assertThat(output(environment, "WALNUT_AOT_CACHE=off " + server)).doesNotContain(".aot");
        for (String options : List.of(
                "WALNUT_JAVA_OPTS=-Xshare:off",
                "JAVA_TOOL_OPTIONS=-XX:SharedArchiveFile=a",
                "JDK_JAVA_OPTIONS='\"@a b\"'")) {
            assertThat(output(environment, options + " " + server)).doesNotContain(".aot");
        }
        assertThat(output(environment, "WALNUT_NODE_JAVA_OPTS=-Xshare:off " + launcher + " up"))
                .doesNotContain(".aot");
        FileTime built = Files.getLastModifiedTime(jar);
        Files.setLastModifiedTime(jar, FileTime.fromMillis(built.toMillis() + 5_000));
        assertThat(output(environment, server)).doesNotContain("AOTCache", cache.toString());
        Files.setLastModifiedTime(Files.writeString(jar, "new"), built);
        assertThat(output(environment, server)).doesNotContain("AOTCache", cache.toString());
    }

    @Test
    void theTrainingGetsNoSettingsOfANode() throws Exception {
        Path java = home("java25", "nothing");
        Files.writeString(java.resolve("release"), "JAVA_VERSION=\"25.0.1\"\n");
        Files.writeString(java.resolve("bin/java"), "env\n", StandardOpenOption.APPEND);
        String command = "WALNUT_TIER_LOCATION=s3://real " + launcher;

        assertThat(output(paths(java, java), command + " server")).contains("s3://real");
        assertThat(output(paths(java, java), command + " aot-cache")).doesNotContain("s3://real");
    }

    @Test
    void anOlderJavaIsPassedOver() throws Exception {
        Path old =
                home("java21", "Picked up JAVA_TOOL_OPTIONS: version \"25\"", "openjdk version \"21.0.9\" 2025-10-21");
        Path java = home("java26", "openjdk version \"26\" 2026-03-17");

        assertThat(run(old, java)).startsWith(java + "/bin/java ");
    }

    /** A JVM that is started without one would take a file of its own for it. */
    @Test
    void closedStandardInputIsReportedToTheProgram() throws Exception {
        Path java = home("java25", "openjdk version \"25.0.1\" 2025-10-21 LTS");

        assertThat(run(paths(java, java), launcher + " append log <&-").output())
                .contains("-Dwalnut.stdin=closed ");
        assertThat(run(paths(java, java), launcher + " append log </dev/null").output())
                .contains("-Dwalnut.stdin=open ");
    }

    @ParameterizedTest
    @CsvSource({">&-, standard output", "2>&-, standard error"})
    void closedOutputEndsEveryCommandButTheServer(String redirection, String name) throws Exception {
        Path java = home("java25", "openjdk version \"25.0.1\" 2025-10-21 LTS");

        Ended ended = run(paths(java, java), launcher + " log ls " + redirection);
        assertThat(ended.exitCode()).isEqualTo(2);
        assertThat(ended.output())
                .isEqualTo("walnut: " + name + " is closed; redirect it to /dev/null to discard it\n");
        assertThat(run(paths(java, java), launcher + " server " + redirection).exitCode())
                .isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "server up demo promote restore takeover backup snapshot clone wal support-bundle, 0077",
        "aot-cache bench certs chaos queue, 0022"
    })
    void filesArePrivateUnlessTheyAreMeantForOtherUsers(String commands, String mask) throws Exception {
        Path java = home("java25", "openjdk version \"25.0.1\" 2025-10-21 LTS");

        for (String command : commands.split(" ", -1)) {
            assertThat(output(paths(java, java), "umask 022; " + launcher + " " + command))
                    .contains("umask=" + mask);
        }
    }

    /** Every form of every option that the program accepts in front of a command. */
    private static List<String> globalOptions() {
        List<String> forms = new ArrayList<>();
        for (OptionSpec option : Main.commandLine().getCommandSpec().options()) {
            for (String name : option.names()) {
                forms.addAll(option.arity().max() == 0 ? List.of(name) : List.of(name + " chaos", name + "=chaos"));
            }
        }
        assertThat(forms).contains("-v", "--context chaos");
        return forms;
    }

    @Test
    void theCommandIsFoundBehindOptions() throws Exception {
        for (String option : globalOptions()) {
            assertThat(runOn25(Map.of("WALNUT_HEAP", "8g"), option, "server"))
                    .contains("-Xmx8g", "-XX:+ExitOnOutOfMemoryError", "Main " + option + " server");
        }
        assertThat(runOn25(Map.of("WALNUT_HEAP", "8g"), "--context server read server"))
                .contains("-Xmx512m");
    }

    @Test
    void theLauncherOfACheckoutFindsTheCommandBehindOptions() throws Exception {
        Path checkout =
                Files.copy(Path.of("../walnut"), directory.resolve("walnut"), StandardCopyOption.COPY_ATTRIBUTES);
        for (String module : List.of("deploy", "chaos-tests")) {
            Shell.install(directory.resolve(module + "/target/walnut-1/bin/walnut"), "echo " + module);
            Files.createFile(directory.resolve(module + "/target/built"));
        }
        // Finds the distribution, but no source that is newer than the build.
        Shell.install(directory.resolve("tools/find"), "[ \"$2\" != -maxdepth ] || echo \"$1\"/walnut-1/bin/walnut");
        Map<String, String> path = Map.of("PATH", directory.resolve("tools") + ":" + System.getenv("PATH"));

        for (String option : globalOptions()) {
            assertThat(output(path, checkout + " " + option + " chaos"))
                    .as(option)
                    .isEqualTo("chaos-tests\n");
            assertThat(output(path, checkout + " " + option + " read chaos"))
                    .as(option)
                    .isEqualTo("deploy\n");
        }
    }

    @Test
    void theLauncherOfACheckoutSavesTheEnvironmentForQueueWorkBeforeItChangesIt() throws Exception {
        Path checkout =
                Files.copy(Path.of("../walnut"), directory.resolve("walnut"), StandardCopyOption.COPY_ATTRIBUTES);
        Path sources = Files.createDirectories(directory.resolve("deploy/src/distribution/bin"));
        Files.copy(launcher, sources.resolve("walnut"));
        Shell.install(directory.resolve("deploy/target/walnut-1/bin/walnut"), "env | grep ^WALNUT_CALLER_");
        Files.createFile(directory.resolve("deploy/target/built"));
        Shell.install(directory.resolve("tools/find"), "");
        String path = directory.resolve("tools") + ":" + System.getenv("PATH");

        assertThat(output(Map.of("PATH", path, "log", "mine"), checkout + " queue work a b -- true"))
                .contains("=log=mine\n")
                .doesNotContain("WALNUT_PROGRAM");
    }

    @Test
    void theClassPathIsSortedByBytes() throws Exception {
        Path lib = Files.createDirectory(directory.resolve("lib")).toRealPath();
        for (String jar : List.of("b.jar", "a b.jar", "c.jar", "Z.jar", "walnut.aot.jars")) {
            Files.createFile(lib.resolve(jar));
        }

        assertThat(runOn25(Map.of(), "read").replace(lib + "/", ""))
                .doesNotContain(" -cp ")
                .contains("CLASSPATH=Z.jar:a b.jar:b.jar:c.jar\n");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "touch -r a.jar time; echo 32MiB >a.jar; touch -r time a.jar",
                "mv a.jar a-2.jar",
                "touch c.jar",
                "rm B.jar",
                "rm walnut.aot.jars",
                "touch -t 200001010000 walnut.aot.jars"
            })
    void aCacheIsUsedOnlyWithTheJarsThatItWasMadeFrom(String change) throws Exception {
        String inLib = "cd " + Files.createDirectory(directory.resolve("lib")) + "; ";
        output(Map.of(), inLib + "echo 64MiB >a.jar; touch B.jar walnut.aot; cksum B.jar a.jar >walnut.aot.jars");
        assertThat(runOn25(Map.of(), "server"))
                .contains("-XX:AOTCache=", "-XX:-AOTAdapterCaching")
                .doesNotContain("Ignoring");
        assertThat(runOn25(Map.of("WALNUT_JAVA_OPTS", "-Xshare:off"), "server")).doesNotContain("AOTCache", "Ignoring");

        output(Map.of(), inLib + change);

        assertThat(runOn25(Map.of(), "server")).doesNotContain("AOTCache").contains("Run 'walnut aot-cache'");
        assertThat(runOn25(Map.of(), "read")).doesNotContain("AOTCache", "Ignoring");
    }

    private String runOn25(Map<String, String> environment, String... arguments) throws Exception {
        Path java = home("java25", "openjdk version \"25.0.1\" 2025-10-21 LTS");
        var all = new HashMap<>(environment);
        all.put("JAVA_HOME", java.toString());
        return output(all, launcher + " " + String.join(" ", arguments));
    }

    @Test
    void optionsOfTheServerReachOnlyTheServer() throws Exception {
        String forAll = "-javaagent:/jmx.jar=9404 -Dcom.sun.management.jmxremote.port=9010 -XX:+UseZGC"
                + " -Dtitle='two words' '-Dcom.sun.management.jmxremote.ssl=false' -Djava.io.tmpdir=/var/tmp";
        Map<String, String> environment =
                Map.of("WALNUT_JAVA_OPTS", "-Xlog:gc:gc.log -Da=b", "JAVA_TOOL_OPTIONS", forAll);

        assertThat(runOn25(environment, "server"))
                .contains("-Xlog:gc:gc.log")
                .contains("JAVA_TOOL_OPTIONS=" + forAll + " LC");
        assertThat(runOn25(environment, "wal", "verify", "log"))
                .doesNotContain("gc.log")
                .contains(" -Da=b ")
                .contains("JAVA_TOOL_OPTIONS=-Dtitle='two words' -Djava.io.tmpdir=/var/tmp  LC");
        assertThat(runOn25(Map.of("WALNUT_CLIENT_JAVA_OPTS", "-Xint"), "wal", "verify", "log"))
                .contains(" -Xint ");
    }

    /** The JVM refuses to start when two are named. */
    @Test
    void aCollectorThatTheUserNamesReplacesTheDefault() throws Exception {
        assertThat(runOn25(Map.of(), "server")).contains("-XX:+UseParallelGC");
        assertThat(runOn25(Map.of("WALNUT_JAVA_OPTS", "-XX:+UseG1GC"), "server"))
                .contains("-XX:+UseG1GC")
                .doesNotContain("UseParallelGC");
        assertThat(runOn25(Map.of("JAVA_TOOL_OPTIONS", "-XX:+UseZGC"), "server"))
                .doesNotContain("UseParallelGC");
    }

    @Test
    void fileNamesBeyondAsciiWorkInEveryLocale() throws Exception {
        assertThat(runOn25(Map.of("LC_ALL", "C"), "up")).contains("LC_ALL=C.UTF-8");
        assertThat(runOn25(Map.of("LC_ALL", "xx_XX.UTF-8"), "up"))
                .as("a locale that is not installed")
                .contains("LC_ALL=C.UTF-8");
    }
}
