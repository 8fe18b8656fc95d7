package io.walnut.deploy.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleFinder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ArchiveTest {
    private static final Path CHECKOUT = Path.of("../..");
    private static final Path ARCHIVE = Path.of(property("walnut.archive"));
    private static final String VERSION = property("walnut.version");
    private static final Path JAVA_25 = Path.of(property("java.home"));

    @TempDir
    static Path directory;

    private static Path home;

    @BeforeAll
    static void unpack() throws Exception {
        run(JAVA_25, "tar", "xzf", ARCHIVE);
        home = directory.resolve("walnut-" + VERSION);
    }

    @Test
    void theProgramTheChartAndTheSbomHaveTheVersionOfTheRelease() throws Exception {
        assertThat(run(JAVA_25, home.resolve("bin/walnut"), "--version")).isEqualTo("walnut " + VERSION + "\n");
        assertThat(filesIn(home.resolve("lib")))
                .filteredOn(name -> name.startsWith("walnut"))
                .containsExactlyInAnyOrder(
                        "walnut-chaos-tests-" + VERSION + ".jar",
                        "walnut-cli-" + VERSION + ".jar",
                        "walnut-client-" + VERSION + ".jar",
                        "walnut-kafka-" + VERSION + ".jar",
                        "walnut-raft-node-" + VERSION + ".jar",
                        "walnut-wal-" + VERSION + ".jar",
                        "walnut-wal-engine-" + VERSION + ".jar");
        assertThat(Files.readAllLines(home.resolve("deploy/helm/walnut/Chart.yaml")))
                .contains("version: " + VERSION, "appVersion: " + VERSION);
        assertThat(home.resolve("sbom.cdx.json")).content().contains("io.walnut/walnut-raft-node@" + VERSION);
    }

    @Test
    void theChaosCommandRunsAProgram() throws Exception {
        Path walnut = home.resolve("bin/walnut");
        assertThat(run(JAVA_25, walnut, "chaos", "list")).contains("kill-leader");
        assertThat(run(
                        JAVA_25,
                        walnut,
                        "chaos",
                        "run",
                        "--nodes=1",
                        "--minutes=0.01",
                        "--faults=none",
                        "--check=" + walnut + " log describe mine",
                        "--",
                        walnut,
                        "log",
                        "create",
                        "mine"))
                .contains("your program: the check exited with 0");
    }

    @Test
    void unusedLibrariesAreLeftOut() throws Exception {
        assertThat(filesIn(home.resolve("lib")))
                .noneMatch(name ->
                        name.matches("(commons-|proto-google-common-protos|opentelemetry-sdk-(logs|metrics)).*"))
                .noneMatch(name -> name.matches("(kafka-raft|kafka-storage-api|caffeine|jopt-simple|scala-).*"))
                .noneMatch(name -> name.matches("(apache5?-client|httpclient|httpcore|netty-).*"));
    }

    /** Ratis needs Dropwizard's library, and Kafka needs Yammer's. Only the versions tell their files apart. */
    @Test
    void anotherUserCanReadTheJarsAndTheChart() throws Exception {
        assertThat(run(JAVA_25, "tar", "tvzf", ARCHIVE).lines())
                .filteredOn(line -> line.matches(".*/(lib/.*\\.jar|Chart.yaml)"))
                .isNotEmpty()
                .allMatch(line -> line.startsWith("-rw-r--r--"));
    }

    @Test
    void bothLibrariesNamedMetricsCoreAreIncluded() throws Exception {
        assertThat(filesIn(home.resolve("lib")))
                .filteredOn(name -> name.startsWith("metrics-core-"))
                .hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"walnut-client", "walnut-kafka", "walnut-raft-node", "walnut-wal", "walnut-wal-engine"})
    void noLibraryHasCommandsBenchmarksOrALoggingConfiguration(String artifact) throws Exception {
        assertThat(entries(home.resolve("lib/" + artifact + "-" + VERSION + ".jar")))
                .isNotEmpty()
                .noneMatch(name -> name.contains("/cli/") || name.contains("/bench/") || name.contains("logback"));
    }

    @Test
    void theChecksumFileMatchesTheArchive() throws Exception {
        byte[] digest = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(ARCHIVE));

        assertThat(Path.of(ARCHIVE + ".sha256"))
                .hasContent(HexFormat.of().formatHex(digest) + "  " + ARCHIVE.getFileName());
    }

    @Test
    void theProtocolAndTheExamplesAreIncluded() throws Exception {
        assertThat(filesIn(home.resolve("client/src/main/proto")))
                .contains("walnut/v1/log_service.proto")
                .isEqualTo(filesIn(CHECKOUT.resolve("client/src/main/proto")));
        assertThat(filesIn(home.resolve("client/examples")))
                .contains("node/example.js", "orders/pom.xml", "python/example.py")
                .noneMatch(name -> name.contains("node_modules") || name.contains("target/"));
        assertThat(home.resolve("client/examples/orders/chaos")).isExecutable();
    }

    @ParameterizedTest
    @CsvSource({
        "walnut-chaos-tests, io/walnut/chaos/sim/SimCluster",
        "walnut-client, io/walnut/client/Walnut",
        "walnut-raft-node, io/walnut/node/EmbeddedWalnut",
        "walnut-spring-boot-starter, io/walnut/spring/WalnutCustomizer",
        "walnut-testcontainers, io/walnut/testcontainers/WalnutContainer",
        "walnut-wal, io/walnut/wal/Wal",
        "walnut-wal-engine, io/walnut/wal/store/LogStore"
    })
    void eachLibraryHasClassesSourcesAndJavadoc(String artifact, String type) throws Exception {
        assertThat(entries(artifact(artifact, ".jar"))).contains(type + ".class");
        assertThat(entries(artifact(artifact, "-sources.jar"))).contains(type + ".java");
        assertThat(entries(artifact(artifact, "-javadoc.jar"))).contains(type + ".html");
    }

    @Test
    void theModuleOfTheEngineExportsAllItsPackagesAndBringsTheWal() {
        var finder = ModuleFinder.of(artifact("walnut-wal-engine", ".jar"), artifact("walnut-wal", ".jar"));
        ModuleDescriptor engine = finder.find("io.walnut.wal").orElseThrow().descriptor();

        assertThat(engine.exports())
                .extracting(ModuleDescriptor.Exports::source)
                .hasSameElementsAs(engine.packages());
        assertThat(engine.requires())
                .filteredOn(each -> each.modifiers().contains(ModuleDescriptor.Requires.Modifier.TRANSITIVE))
                .singleElement()
                .satisfies(wal -> assertThat(finder.find(wal.name())).isPresent());
    }

    @Test
    void thePomsNeedNoParentAndNoProperty() throws Exception {
        Path repository = home.resolve("maven-repository");

        assertThat(filesIn(repository))
                .filteredOn(name -> name.endsWith(".pom"))
                .hasSize(10)
                .allSatisfy(name -> assertThat(repository.resolve(name))
                        .content()
                        .contains("<version>" + VERSION + "</version>")
                        .doesNotContain("${", "<parent>"));
    }

    @Test
    void aServiceBuildsAgainstTheArchiveOnJava17AndAppendsARecord() throws Exception {
        Path jdk17 = jdk17();
        Path java17 = jdk17.resolve("bin/java");
        Path service = directory.resolve("service");
        Path localRepository = LocalRepository.withoutWalnut(directory);
        run(jdk17, "cp", "-R", Path.of("src/test/service").toAbsolutePath(), service);
        run(
                jdk17,
                Path.of(property("maven.home"), "bin/mvn"),
                "--batch-mode",
                "--strict-checksums",
                "--file=" + service.resolve("pom.xml"),
                "-Dmaven.repo.local=" + localRepository,
                "-Dwalnut.home=" + home,
                "-Dwalnut.version=" + VERSION,
                "test-compile",
                "dependency:copy-dependencies");
        run(jdk17, "rm", "-r", localRepository); // JUnit would print a warning for each link
        assertThat(filesIn(service.resolve("target/dependency")))
                .as("Guava, which gRPC asks for in a version that the build bans")
                .filteredOn(name -> name.startsWith("guava-"))
                .hasSize(1)
                .isSubsetOf(filesIn(home.resolve("lib")));

        SingleNode node = SingleNode.start(home, directory.resolve("data"));
        String endpoint = node.endpoint();
        try {
            run(
                    jdk17,
                    java17,
                    "-cp",
                    service + "/target/classes:" + service + "/target/dependency/*",
                    "com.example.GreetingService",
                    "--walnut.endpoints=" + endpoint,
                    "--walnut.deadline=3m");

            String records = run(
                    JAVA_25,
                    JAVA_25.resolve("bin/java"),
                    "-cp",
                    home + "/lib/*",
                    "io.walnut.cli.WalnutCli",
                    "--endpoints=" + endpoint,
                    "read",
                    "greetings");
            assertThat(records).isEqualTo("Hello from Java 17\n");

            Path program = Files.writeString(directory.resolve("CountRecords.java"), """
                    class CountRecords {
                        public static void main(String[] args) {
                            try (var walnut = io.walnut.client.Walnut.connect(args[0])) {
                                System.out.print(walnut.describe("greetings").endOffset());
                            }
                        }
                    }
                    """);
            assertThat(run(jdk17, java17, "-cp", home + "/lib/*", program, endpoint))
                    .isEqualTo("1");
        } finally {
            node.process().destroyForcibly().waitFor();
        }
    }

    private static Path jdk17() throws IOException {
        List<Path> candidates = new ArrayList<>();
        String named = System.getProperty("walnut.jdk17");
        if (named != null) {
            candidates.add(Path.of(named));
        } else if (Files.isDirectory(Path.of("/usr/lib/jvm"))) {
            try (Stream<Path> installed = Files.list(Path.of("/usr/lib/jvm"))) {
                installed.sorted().forEach(candidates::add);
            }
        }
        for (Path jdk : candidates) {
            if (Files.exists(jdk.resolve("bin/javac"))
                    && Files.readString(jdk.resolve("release")).contains("JAVA_VERSION=\"17")) {
                return jdk;
            }
        }
        String missing = "no JDK 17 among " + candidates + "; install one, or name it with -Dwalnut.jdk17=DIRECTORY";
        if (named != null || Boolean.getBoolean("walnut.require-tools")) {
            throw new AssertionError(missing);
        }
        return abort(missing);
    }

    /** Returns the standard output of a program, which must succeed. */
    private static String run(Path javaHome, Object... arguments) throws Exception {
        Path out = Files.createTempFile(directory, "out", "");
        Path err = Files.createTempFile(directory, "err", "");
        ProcessBuilder command = command(javaHome, arguments);
        Process process =
                command.redirectOutput(out.toFile()).redirectError(err.toFile()).start();
        try {
            if (!process.waitFor(4, TimeUnit.MINUTES) || process.exitValue() != 0) {
                throw new AssertionError(
                        command.command() + " failed or did not end\n" + Files.readString(out) + Files.readString(err));
            }
            return Files.readString(out);
        } finally {
            process.destroyForcibly();
        }
    }

    private static ProcessBuilder command(Path javaHome, Object... arguments) {
        var command =
                new ProcessBuilder(Stream.of(arguments).map(Object::toString).toList());
        command.environment().put("JAVA_HOME", javaHome.toString());
        // The options of the outer Maven may be ones that Java 17 does not know.
        command.environment().put("MAVEN_OPTS", "-XX:TieredStopAtLevel=1");
        return command.directory(directory.toFile());
    }

    private static Path artifact(String id, String suffix) {
        return home.resolve("maven-repository/io/walnut", id, VERSION, id + "-" + VERSION + suffix);
    }

    private static List<String> entries(Path jar) throws IOException {
        try (var zip = new ZipFile(jar.toFile())) {
            return zip.stream().map(ZipEntry::getName).toList();
        }
    }

    private static List<String> filesIn(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(Files::isRegularFile)
                    .map(file -> root.relativize(file).toString())
                    .sorted()
                    .toList();
        }
    }

    private static String property(String name) {
        return Objects.requireNonNull(System.getProperty(name), name + " is not set; run `mvn verify -Prelease`");
    }
}
