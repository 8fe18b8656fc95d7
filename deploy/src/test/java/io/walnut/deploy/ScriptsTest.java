package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The scripts of the chart and the image, with stand-ins for the programs that they call. */
@Tag("full")
class ScriptsTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource({
        "3, 5, w-0 w-1 w-2, add --no-wait w-3=h3:1:2; add --no-wait w-4=h4:1:2",
        "5, 3, w-0 w-1 w-2 w-3 w-4 other, remove --if-member w-4; remove --if-member w-3",
        "5, 5, w-0 w-1 w-2 w-3, add --no-wait w-4=h4:1:2",
        "3, 3, w-0 w-1 w-2 w-30 new-3, ''"
    })
    void resizingChangesOnlyWhatDiffers(int installed, int wanted, String members, String orders) throws Exception {
        Shell.install(directory.resolve("walnut"), """
                [ $2 = members ] || echo "${*:2:3}" >>"$0.orders"
                printf '{"node":"%%s"}\\n' %s
                """.formatted(members));
        Path given = Files.createFile(directory.resolve("walnut.orders"));

        var _ = resize(installed, wanted).orThrow();

        assertThat(String.join("; ", Files.readAllLines(given))).isEqualTo(orders);
    }

    @ParameterizedTest
    @CsvSource({"5, 3, 1", "3, 5, 1", "3, 3, 0", "0, 3, 0"})
    void aClusterThatIsDownBlocksOnlyAChangeOfItsSize(int installed, int wanted, int exitCode) throws Exception {
        Shell.install(directory.resolve("walnut"), "exit 4");
        Shell.install(directory.resolve("sleep"), "");

        assertThat(resize(installed, wanted).exitCode()).isEqualTo(exitCode);
    }

    /** @param pods for each installed pod, + if it is ready, - if it is not, and ? if it does not answer */
    @ParameterizedTest
    @CsvSource({
        "+++, 3, ''",
        "?++, 3, w-0",
        "+-+, 3, w-1",
        "-?+++, 5, 'w-0, w-1'",
        "++?, 3, ''",
        "+++-?, 5, ''",
        "--?, 3, ''",
        "-, 1, ''",
        "+++?+, 3, ''",
        "?++++, 3, w-0",
        "?++, 5, w-0"
    })
    void aRolloutIsRefusedIfItWouldRestartAReadyPodBeforeAnUnreadyOne(String pods, int wanted, String unready)
            throws Exception {
        Shell.install(directory.resolve("walnut"), "echo '" + status(pods) + "'");

        Shell.Ended ended = rollout(pods.length(), wanted, "old");

        assertThat(ended.exitCode()).as(ended.err()).isEqualTo(unready.isEmpty() ? 0 : 1);
        if (!unready.isEmpty()) {
            assertThat(ended.err()).contains("Not ready: " + unready + ". ", "acceptRisk=change-");
        }
    }

    @ParameterizedTest
    @CsvSource({"3, new, 0", "3, '', 1", "0, '', 0"})
    void anUnreadyPodBlocksOnlyAChangeThatMayRestartPods(int installed, String template, int exitCode)
            throws Exception {
        Shell.install(directory.resolve("walnut"), "echo '" + status("?++") + "'");

        assertThat(rollout(installed, 3, template).exitCode()).isEqualTo(exitCode);
    }

    @ParameterizedTest
    @CsvSource({"?--, ?++, 1", "-++, +++, 0", "'', '', 1", "???, ???, 1"})
    void aPassingStateDoesNotDecideAboutARollout(String first, String later, int exitCode) throws Exception {
        Shell.install(directory.resolve("walnut"), """
                if mkdir "$0.asked" 2>/dev/null; then echo '%s'; exit 4; fi
                echo '%s'
                """.formatted(status(first), status(later)));

        assertThat(rollout(3, 3, "old").exitCode()).isEqualTo(exitCode);
    }

    @ParameterizedTest
    @CsvSource({"3, '', unlisted", "3, true, always", "1, true, always", "1, '', founds always"})
    void aPodMayFoundAClusterOnlyUntilOneExists(int pods, String founded, String runs) throws Exception {
        Shell.install(directory.resolve("walnut"), """
                [[ $* = *bind-host=127.0.0.1 ]] || exec echo $WALNUT_CLUSTER_JOIN
                trap exit\\ 0 TERM
                echo founds | tee "$0.ready"
                for _ in {1..600}; do sleep 0.1; done
                """);
        Shell.install(directory.resolve("walnut-ready"), "[ -s \"${0%-ready}.ready\" ]");
        Map<String, String> environment = Map.of(
                "FOUNDED",
                founded,
                "WALNUT_PEERS",
                peers(pods),
                "WALNUT_NODE_ID",
                "w-0",
                "WALNUT_DATA_DIR",
                directory + "/data");

        assertThat(run(environment, "helm/walnut/scripts/start.sh").orThrow()).isEqualToNormalizingWhitespace(runs);
    }

    @ParameterizedTest
    @CsvSource({"+++, 0", "?+++?, 0", "?-?, 0", "???, 0", "?++, 1"})
    void aRollbackIsRefusedOnlyIfItWouldStopAWorkingCluster(String pods, int exitCode) throws Exception {
        Shell.install(directory.resolve("walnut"), "echo asked >&2; echo '" + status(pods) + "'");

        Shell.Ended ended = rollout(pods.length(), pods.length(), "old", "true");

        assertThat(ended.exitCode()).isEqualTo(exitCode);
        assertThat(ended.err()).containsOnlyOnce("asked");
    }

    @ParameterizedTest
    @CsvSource({"a b c a b, 3, 0", "a b a c b, 3, 1", "a a a a a, 3, 0", "a b c a b, 1, 0"})
    void scalingInDoesNotPutAMajorityIntoOneZone(String zones, int wanted, int exitCode) throws Exception {
        Shell.install(directory.resolve("walnut"), """
                for zone in %s; do printf '{"node":"w-%%d","zone":"%%s"}\\n' $((i++)) $zone; done
                """.formatted(zones));

        assertThat(rollout(5, wanted, "new").exitCode()).isEqualTo(exitCode);
    }

    @Test
    void theImageGetsThePinnedBaseAndTheTagOfTheChart() throws Exception {
        Path docker = Files.createDirectories(directory.resolve("deploy/docker"));
        for (String file : List.of("build-image.sh", "Dockerfile")) {
            Files.copy(Path.of("docker", file), docker.resolve(file));
        }
        Shell.install(directory.resolve("deploy/target/walnut-1.2.3+abc/bin/walnut"), "");
        Shell.install(directory.resolve("docker"), "[ $1 != build ] || echo \"$*\" >&2");

        assertThat(run(Map.of(), docker + "/build-image.sh").err())
                .containsPattern("BASE=eclipse-temurin:25\\.\\d+\\.\\d+_\\d+-jdk")
                .contains("AOT_CACHE=true", "-t walnut:local -t walnut:1.2.3_abc ");
    }

    private Shell.Ended resize(int installed, int wanted) throws Exception {
        return run(
                Map.of("NAME", "w", "INSTALLED", peers(installed), "WANTED", peers(wanted)),
                "helm/walnut/scripts/resize.sh");
    }

    private Shell.Ended rollout(int installed, int wanted, String installedTemplate) throws Exception {
        return rollout(installed, wanted, installedTemplate, "");
    }

    private Shell.Ended rollout(int installed, int wanted, String installedTemplate, String rollback) throws Exception {
        Shell.install(directory.resolve("sleep"), "");
        return run(
                Map.of(
                        "NAME",
                        "w",
                        "INSTALLED",
                        peers(installed),
                        "WANTED",
                        peers(wanted),
                        "INSTALLED_TEMPLATE",
                        installedTemplate,
                        "WANTED_TEMPLATE",
                        "new",
                        "ROLLBACK",
                        rollback),
                "helm/walnut/scripts/rollout.sh");
    }

    /** The fields of {@code cluster status} that the script reads. PackagedNodeTest checks them against a real node. */
    private static String status(String pods) {
        Map<Character, String> errors =
                Map.of('+', "null", '-', "\"no leader\",\"version\":\"1\"", '?', "\"no answer\"");
        return IntStream.range(0, pods.length())
                .mapToObj(i -> "{\"node\":\"w-%d\",\"error\":%s}".formatted(i, errors.get(pods.charAt(i))))
                .collect(Collectors.joining("\n"));
    }

    private static String peers(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> "w-" + i + "=h" + i + ":1:2")
                .collect(Collectors.joining(","));
    }

    private Shell.Ended run(Map<String, String> variables, String script) throws Exception {
        Map<String, String> environment = new HashMap<>(variables);
        environment.put("PATH", directory + ":" + System.getenv("PATH"));
        return Shell.run(environment, "", List.of("bash", script));
    }
}
