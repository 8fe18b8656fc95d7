package io.walnut.cli.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.certs.DevAuthority;
import io.walnut.cli.output.Finding;
import io.walnut.cli.support.CommandRun;
import io.walnut.node.config.NodeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ConfigCommandTest {
    private final Path directory;
    private final Path tls;
    private final Path file;

    ConfigCommandTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        tls = DevAuthority.at(directory.resolve("ca")).issue(directory.resolve("tls"), "peer:n1", List.of("h1"));
        Files.writeString(directory.resolve("access.yaml"), "rights: [{who: anyone, verbs: [metrics]}]\n");
        file = Files.writeString(directory.resolve("walnut.yaml"), """
                node: {id: n1, data-dir: "DIR/data"}
                cluster: {id: shop, peers: "n1=h1:7421:7420,n2=h2:7421:7420,n3=h3:7421:7420"}
                tls: {dir: "DIR/tls"}
                access: {file: "DIR/access.yaml"}
                """.replace("DIR", directory.toString()));
    }

    private CommandRun validate(String... more) {
        return CommandRun.of("config validate --output=json --config=" + file, (Object[]) more);
    }

    @Test
    void showNamesTheOriginOfEachValue() throws IOException {
        CommandRun run = CommandRun.of("config show --output=json --set=http.port=80 --config", file);

        assertThat(run.json()
                        .valueStream()
                        .map(row -> row.path("key").asText() + "="
                                + row.path("value").asText() + " from "
                                + row.path("origin").asText()))
                .contains(
                        "node.id=n1 from " + file + " line 1 column 12",
                        "cluster.peers=n1=h1:7421:7420,n2=h2:7421:7420,n3=h3:7421:7420 from " + file
                                + " line 2 column 28",
                        "http.port=80 from flag --set http.port",
                        "wal.segment-size=64MiB from default");
    }

    @Test
    void aKeyOrTokenThatIsNamedByMistakeIsNotPrinted() throws IOException {
        String key = Files.readAllLines(tls.resolve("tls.key")).get(1);
        String token = "walnut_" + "5a".repeat(32);
        for (String command : List.of("config show", "config validate")) {
            for (CommandRun run : List.of(
                    CommandRun.of(command, "--config", tls.resolve("tls.key")),
                    CommandRun.of(command, "--config", Files.writeString(directory.resolve("token"), token)),
                    CommandRun.of(command, "--config", file, "--set", "audit.file=" + token))) {
                assertThat(run.out() + run.err()).isNotEmpty().doesNotContain(key, token);
            }
        }
    }

    @Test
    void aGoodConfigurationPassesAndNothingIsCreated() throws IOException {
        CommandRun run = validate();

        assertThat(run.exitCode()).isZero();
        assertThat(run.verdicts())
                .containsExactly("values ok", "members ok", "data directory ok", "tls ok", "access file ok");
        assertThat(directory.resolve("data")).doesNotExist();
    }

    @Test
    void allMistakesInFilesAreReportedAtOnce() throws IOException {
        Files.writeString(directory.resolve("access.yaml"), "rights: [{who: anyone, verbs: [fly]}]\n");

        CommandRun run = validate("--set=node.id=n2", "--set=node.data-dir=" + file.resolve("below"));

        assertThat(run.exitCode()).isEqualTo(2);
        assertThat(run.verdicts()).contains("data directory fail", "tls fail", "access file fail");
        assertThat(run.out()).contains("is a file", "'peer:n2'", "'fly'");
    }

    @Test
    void theObjectStoreAndItsKeysAreChecked() throws IOException {
        String location = "--set=tier.location=" + directory;
        assertThat(validate(location).verdicts()).contains("object store ok");
        assertThat(validate(location + "/unmounted").verdicts()).contains("object store warn");
        CommandRun run = validate(location, "--set=tier.encryption.key-file=" + file);
        assertThat(run.verdicts()).contains("object store fail");
        assertThat(run.out()).contains("is not a key file");
    }

    @Test
    void theDirectoryOfAnotherClusterFails() throws IOException {
        Files.createDirectories(directory.resolve("data/raft/" + UUID.randomUUID()));

        assertThat(validate().verdicts()).contains("data directory fail");
    }

    @Test
    void aWrongValueFailsWithItsPlace() throws IOException {
        CommandRun run = validate("--set=wal.segment-size=1");

        assertThat(run.exitCode()).isEqualTo(2);
        assertThat(run.verdicts()).containsExactly("values fail");
        assertThat(run.out()).contains("flag --set wal.segment-size");
    }

    @Test
    void risksAreWarningsThatLeaveTheExitCodeAtZero() throws Exception {
        Files.setPosixFilePermissions(tls.resolve("tls.key"), PosixFilePermissions.fromString("rw-r--r--"));

        CommandRun run = validate("--set=cluster.peers=n1=other:7421:7420", "--set=access.file=none");

        assertThat(run.exitCode()).isZero();
        assertThat(run.verdicts()).contains("members warn", "tls warn", "access file warn");
        assertThat(run.out()).contains("is not for other", "mode to 0600");
        assertThat(validate("--set=tls.dir=none", "--set=access.file=none", "--set=tls.allow-plaintext=true")
                        .verdicts())
                .contains("tls warn");
    }

    @Test
    void aNodeWithDataThatWouldFoundAClusterAgainIsAWarning() throws Exception {
        assertThat(validate().verdicts()).contains("members ok");
        Files.createDirectories(directory.resolve("data/raft"));

        assertThat(validate().verdicts()).contains("members warn");
        assertThat(validate("--set=cluster.join=always").verdicts()).contains("members ok");
    }

    @Test
    void aCertificateWarnsInItsLastWeekAndFailsAfterIt() throws Exception {
        NodeConfig config = NodeConfig.load(file, Map.of(), Map.of());

        assertThat(ConfigChecks.of(config, Instant.now().plus(Duration.ofDays(362)))
                        .verdict())
                .isEqualTo(Finding.Verdict.WARN);
        assertThat(ConfigChecks.of(config, Instant.now().plus(Duration.ofDays(370)))
                        .verdict())
                .isEqualTo(Finding.Verdict.FAIL);
    }
}
