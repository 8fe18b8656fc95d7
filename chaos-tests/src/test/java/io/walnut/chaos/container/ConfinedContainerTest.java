package io.walnut.chaos.container;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Commands;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The image with the restrictions of docs/operate/install.md and the Compose file, seen from inside. */
@Tag("container")
class ConfinedContainerTest {
    @Test
    void aNodeRunsWithoutRightsAndWithinItsMemory() throws Exception {
        DockerEngine.require();
        String id = Commands.run(
                "docker",
                "run",
                "--detach",
                "--network=none",
                "--label=walnut.test=containers",
                "--read-only",
                "--tmpfs=/tmp:exec,size=64m",
                "--cap-drop=ALL",
                "--security-opt=no-new-privileges",
                "--memory=600m",
                "--health-interval=1s",
                "--env=WALNUT_NODE_ID=n1",
                "--env=WALNUT_CLUSTER_ID=confined",
                "--env=WALNUT_PEERS=n1=127.0.0.1:7421:7420",
                "--env=WALNUT_TLS_ALLOW_PLAINTEXT=true",
                DockerEngine.IMAGE);
        try {
            await(
                    "the container is healthy",
                    Duration.ofMinutes(2),
                    () -> Commands.run("docker", "inspect", "--format={{.State.Health.Status}}", id)
                            .equals("healthy"));

            assertThat(inside(id, "cat /proc/1/status"))
                    .contains("Uid:\t7420\t7420", "CapEff:\t0000000000000000", "CapBnd:\t0000000000000000");
            assertThat(inside(
                                    id,
                                    "find / -path /proc -prune -o -path /dev -prune -o -type d -writable -print -prune 2>/dev/null; true")
                            .lines())
                    .containsExactlyInAnyOrder("/tmp", "/var/lib/walnut");
            assertThat(inside(id, "touch /var/tmp/x 2>&1; true")).contains("Read-only file system");
            assertThat(inside(id, "cat /proc/1/cmdline")).contains("-Xmx300m");
            assertThat(inside(id, "grep ' r-xp .* /tmp/' /proc/1/maps")).contains("netty");
        } finally {
            Commands.run("docker", "rm", "--force", "--volumes", id);
        }
    }

    private static String inside(String container, String line) throws IOException {
        return Commands.run("docker", "exec", container, "sh", "-c", line);
    }
}
