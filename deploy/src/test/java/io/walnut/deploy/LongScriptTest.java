package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code .ci/long} in a repository of its own, in which a script stands in for Maven. */
@Tag("full")
class LongScriptTest {
    private static final String COMMIT = "git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t";

    @TempDir
    Path root;

    @BeforeEach
    void createRepository() throws Exception {
        Prerequisites.require(sh("command -v git && command -v python3").exitCode() == 0, "install git and python3");
        Files.copy(
                Path.of("../.ci/long"),
                Files.createDirectory(root.resolve(".ci")).resolve("long"));
        Files.writeString(root.resolve(".gitignore"), "target\n");
        Files.writeString(root.resolve(".ci/tools"), """
                install_jdk() { JAVA_HOME=none; }
                install_tools() { PATH=$PWD:$PATH; }
                install_slow_tools() { :; }
                """);
        Files.writeString(root.resolve("mvn"), """
                #!/bin/sh
                report() { mkdir -p m/target/r; echo "<testcase classname='a.SomeTest'>$1</testcase>" >m/target/r/TEST-a.xml; }
                case "$*" in *-Dpass) report ;; *-Dskip) report '<skipped/>' ;; *-Dfail) exit 1 ;; esac
                """);
        assertThat(sh("chmod +x mvn .ci/long && git init -q && " + COMMIT).exitCode())
                .isZero();
    }

    @Test
    void onlyASliceWhoseTestsHaveAllRunPasses() throws Exception {
        slices("""
                good slow SomeTest
                     -Dpass
                empty slow SomeTest
                skipped slow SomeTest -Dskip
                bad slow SomeTest -Dfail
                cluster kubernetes SomeTest
                offline run sh -c 'exit 3'
                """);
        Shell.Ended all = sh(".ci/long");
        assertThat(all.exitCode()).isOne();
        assertThat(all.out().replaceAll("[ |]+", " "))
                .contains(
                        "good passed",
                        "empty COULD NOT RUN",
                        "skipped COULD NOT RUN",
                        "bad FAILED",
                        "cluster COULD NOT RUN",
                        "offline COULD NOT RUN",
                        "1 of 6 slices");
        assertThat(sh(".ci/long good").exitCode()).isZero();
        assertThat(sh(".ci/long unknown").exitCode()).isEqualTo(2);
        assertThat(sh("echo false >>.ci/tools; .ci/long good").out()).contains("good: COULD NOT RUN", "build.log");
    }

    @Test
    void aRunContinuesOnlyOnTheSameCode() throws Exception {
        slices("first run true\nsecond run true\n");
        assertThat(sh(COMMIT + " && .ci/long first").out()).contains("1 of 2 slices");
        assertThat(sh(".ci/long").out())
                .contains("second: passed", "2 of 2 slices")
                .doesNotContain("first:");
        assertThat(sh("echo >>mvn; .ci/long --table").out()).contains("-changed-", "0 of 2 slices");
        assertThat(sh(COMMIT + " && .ci/long --table").out()).contains("0 of 2 slices");
    }

    @Test
    void aSliceWithASubjectIsLeftOutUntilThatChanges() throws Exception {
        slices("always run true\nbugs-1 run true\nfrozen run true\n");
        Files.writeString(root.resolve(".ci/subjects"), "bugs-* other\n  mvn\nfrozen .gitignore\n");
        assertThat(sh(COMMIT + " && .ci/long --since HEAD --list").out()).isEqualTo("always\n");
        assertThat(sh(".ci/long --changed HEAD").out()).isEmpty();

        assertThat(sh("echo >>mvn; .ci/long --changed HEAD").out()).isEqualTo("bugs-1\n");
        assertThat(sh(".ci/long --since HEAD").out()).contains("2 of 2 slices").doesNotContain("frozen");
        assertThat(sh(".ci/long --since nowhere").exitCode()).isEqualTo(2);
    }

    @Test
    void aSliceIsStoppedAtItsLimit() throws Exception {
        slices("endless run sleep 600\n");
        assertThat(sh("WALNUT_SLICE_SECONDS=0 .ci/long").out()).contains("endless: TIMED OUT");
    }

    private void slices(String text) throws Exception {
        Files.writeString(root.resolve(".ci/slices"), text);
    }

    private Shell.Ended sh(String script) throws Exception {
        return Shell.run(
                Map.of("WALNUT_TEST_KUBECONFIG", ""),
                "",
                List.of("sh", "-c", "cd \"$0\" || exit; " + script, root.toString()));
    }
}
