package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Where both launchers look for Java, on a machine whose system directories are moved below a temporary directory. */
@Tag("full")
class JavaSearchTest {
    private static final String DISTRIBUTION = "checkout/deploy/src/distribution/bin/walnut";
    private static final String CHECKOUT = "checkout/walnut";

    private Path machine;

    @BeforeEach
    void install(@TempDir Path directory) throws Exception {
        machine = directory.toRealPath();
        FakeCheckout.create(machine.resolve("checkout"));
        Path launcher = machine.resolve(DISTRIBUTION);
        Files.writeString(
                launcher,
                Files.readString(launcher)
                        .replaceAll(
                                "(?<=[ (])/(usr|opt|Library)/", Matcher.quoteReplacement("'" + machine + "'") + "$0"));
        // The PATH has only these programs, and so no Java and no package manager.
        Shell.run(Map.of(), "", List.of("bash", "-c", """
                        mkdir "$0" && for tool in bash cat dirname find grep ln mkdir readlink rm sed sort tee; do
                          ln -s "$(command -v $tool)" "$0"
                        done
                        """, machine + "/path")).orThrow();
        Shell.install(machine.resolve("path/uname"), "echo Linux");
        Shell.install(machine.resolve("path/mvn"), "echo \"Maven on $JAVA_HOME.\"; exit 1");
    }

    private Path runtime(String place, int version) throws IOException {
        Path home = machine.resolve(place);
        Shell.install(
                home.resolve("bin/java"),
                "[[ $1 = -XshowSettings* ]] && echo '    java.home = " + home + "' >&2 || echo \"$0\"");
        Files.writeString(home.resolve("release"), "JAVA_VERSION=\"" + version + ".0.1\"\n");
        return home;
    }

    private Path jdk(String place, int version) throws IOException {
        Shell.install(machine.resolve(place + "/bin/javac"), "echo javac " + version + ".0.1");
        return runtime(place, version);
    }

    private Shell.Ended run(String launcher) throws Exception {
        return Shell.run(
                Map.of(
                        "PATH", machine + "/path",
                        "HOME", machine + "/a user",
                        "JAVA_HOME", machine + "/java home",
                        "SDKMAN_DIR", ""),
                "",
                List.of(machine.resolve(launcher).toString()));
    }

    private void assertBothFind(Path home) throws Exception {
        assertThat(Path.of(run(DISTRIBUTION).orThrow().strip()).toRealPath()).isEqualTo(home.resolve("bin/java"));
        assertThat(run(CHECKOUT).err()).contains("Maven on " + home + ".");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "java home",
                "a user/.sdkman/candidates/java/25.0.1-tem",
                "a user/.jdks/temurin-25",
                "a user/.asdf/installs/java/temurin-25",
                "a user/.local/share/mise/installs/java/25",
                "a user/Library/Java/JavaVirtualMachines/temurin-25/Contents/Home",
                "Library/Java/JavaVirtualMachines/temurin-25.jdk/Contents/Home",
                "opt/homebrew/opt/openjdk@25",
                "opt/jdk-25",
                "usr/lib/jvm/java-25-openjdk"
            })
    void aJdkIsFoundInTheUsualPlaces(String place) throws Exception {
        jdk("usr/lib/jvm/java-17-openjdk", 17);

        assertBothFind(jdk(place, 25));
    }

    @Test
    void aJdkIsFoundThroughLinksOnThePath() throws Exception {
        Path home = jdk("elsewhere", 25);
        Files.createSymbolicLink(machine.resolve("alternative"), home.resolve("bin/java"));
        Files.createSymbolicLink(machine.resolve("path/java"), Path.of("../alternative"));

        assertBothFind(home);
    }

    @Test
    void macOsIsAskedForAJdk() throws Exception {
        Path home = jdk("elsewhere", 25);
        Shell.install(machine.resolve("usr/libexec/java_home"), "[ \"$*\" = '-v 25' ] && echo '" + home + "'");

        assertBothFind(home);
    }

    @Test
    void theBuildPassesOverARuntimeAndALaterJdk() throws Exception {
        runtime("java home", 25);
        jdk("usr/lib/jvm/a", 26);
        Path home = jdk("usr/lib/jvm/b", 25);

        assertThat(run(CHECKOUT).err()).contains("Maven on " + home + ".");
    }

    @ParameterizedTest
    @CsvSource({
        "Darwin, brew, brew install --cask temurin@25",
        "Linux, apt-get, sudo apt-get install openjdk-25-jdk-headless",
        "Linux, dnf, sudo dnf install java-25-openjdk-devel",
        "Linux, zypper, sudo zypper install java-25-openjdk-devel",
        "Linux, pacman, sudo pacman -S jdk25-openjdk",
        "Linux, apk, sudo apk add openjdk25-jdk",
        "Linux, unknown, sdk install java"
    })
    void withoutAJdkTheInstallCommandIsPrinted(String system, String packageManager, String command) throws Exception {
        jdk("java home", 21);
        Shell.install(machine.resolve("path/uname"), "echo " + system);
        Shell.install(machine.resolve("path/" + packageManager), "exit 1");

        for (String launcher : List.of(DISTRIBUTION, CHECKOUT)) {
            Shell.Ended ended = run(launcher);
            assertThat(ended.err()).contains("\n  " + command).doesNotContain("Maven");
            assertThat(ended.exitCode()).isEqualTo(2);
        }
    }
}
