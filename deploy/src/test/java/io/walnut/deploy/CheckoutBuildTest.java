package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When and how {@code ./walnut} builds: a program of two classes, the real JDK, and a script in the place of Maven. */
@Tag("full")
class CheckoutBuildTest {
    private static final String GREETING = "client/src/main/java/p/Greeting.java";

    @TempDir
    Path root;

    @BeforeEach
    void createCheckout() throws IOException {
        FakeCheckout.create(root);
        greeting("one");
        write("raft-node/cli/src/main/java/io/walnut/node/Main.java", """
                package io.walnut.node;
                class Main {
                    public static void main(String[] args) { System.out.print(p.Greeting.text()); }
                }
                """);
        Shell.install(root.resolve("tools/mvn"), """
                set -e
                echo run >>maven-runs
                home=deploy/target/walnut-1 classes=deploy/target/classes
                rm -rf $classes
                "$JAVA_HOME/bin/javac" -J-XX:TieredStopAtLevel=1 --release 17 -d $classes $(find . -name '*.java')
                mkdir -p $home/lib
                cp -R deploy/src/distribution/bin $home
                "$JAVA_HOME/bin/jar" -cf $home/lib/walnut-client-1.jar -C $classes p
                "$JAVA_HOME/bin/jar" -cf $home/lib/walnut-cli-1.jar -C $classes io
                """);
    }

    private void write(String file, String text) throws IOException {
        Files.createDirectories(root.resolve(file).getParent());
        Files.writeString(root.resolve(file), text);
    }

    private void greeting(String text) throws IOException {
        write(GREETING, """
                package p;
                public class Greeting {
                    public static String text() { return "%s"; }
                }
                """.formatted(text));
    }

    private Shell.Ended run(String line) throws Exception {
        Shell.Ended ended = Shell.run(
                Map.of("JAVA_HOME", System.getProperty("java.home"), "PATH", root + "/tools:" + System.getenv("PATH")),
                "",
                List.of("bash", "-c", "cd \"$0\" || exit; " + line, root.toString()));
        if (ended.exitCode() == 0) {
            // The next change is then newer than the build, however coarse the file system's times are.
            try (Stream<Path> files = Files.walk(root)) {
                for (Path file : files.toList()) {
                    Files.setLastModifiedTime(file, FileTime.fromMillis(1_000_000_000_000L));
                }
            }
        }
        return ended;
    }

    private void assertRuns(String output, int mavenRuns) throws Exception {
        assertThat(run("./walnut").orThrow()).isEqualTo(output);
        assertThat(Files.readAllLines(root.resolve("maven-runs"))).hasSize(mavenRuns);
    }

    @Test
    void mavenRunsOnlyAfterAChange() throws Exception {
        assertRuns("one", 1);
        assertThat(run("./walnut").err()).doesNotContain("walnut:");

        write(GREETING, "not Java");
        Shell.Ended broken = run("./walnut");
        assertThat(broken.exitCode()).isEqualTo(2);
        assertThat(broken.err()).contains("Greeting.java:1");

        greeting("two");
        assertRuns("two", 3);
    }

    @Test
    void aDeletedSourceAndADistributionOfAnotherVersionAreRemoved() throws Exception {
        write("client/src/main/java/p/Unused.java", "package p; class Unused {}");
        assertRuns("one", 1);

        Files.delete(root.resolve("client/src/main/java/p/Unused.java"));
        assertRuns("one", 2);

        Shell.install(root.resolve("deploy/target/walnut-0/bin/walnut"), "echo old");
        assertRuns("one", 3);
        assertThat(root.resolve("deploy/target/walnut-0")).doesNotExist();
    }

    @Test
    void commandsThatStartTogetherBuildOnceEvenAfterAKilledBuild() throws Exception {
        String lockOfAnEndedProcess = "mkdir target; ln -s $(sh -c 'echo $$') target/build.lock; ";

        assertThat(run(lockOfAnEndedProcess + "./walnut & ./walnut & ./walnut; wait")
                        .orThrow())
                .isEqualTo("one".repeat(3));
        assertRuns("one", 1);
    }
}
