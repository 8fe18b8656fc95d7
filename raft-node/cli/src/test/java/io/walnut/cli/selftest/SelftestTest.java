package io.walnut.cli.selftest;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.cli.output.Finding.Verdict;
import io.walnut.cli.support.CommandRun;
import io.walnut.client.HostPort;
import io.walnut.node.net.FreePorts;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SelftestTest {
    private static final HostPort ANY_PORT = new HostPort("127.0.0.1", 0);

    @Test
    void theDiskIsMeasuredAndNothingIsLeft(@TempDir Path directory) throws IOException {
        CommandRun run = CommandRun.of("selftest disk --duration=20ms --output=json", directory);

        assertThat(run.verdicts()).hasSize(6).contains("files ok", "hard links ok");
        assertThat(run.json().findPath("syncs").asLong()).isPositive();
        assertThat(run.json().findPath("bytes_per_s").asLong()).isPositive();
        assertThat(run.exitCode()).isEqualTo(run.json().path("ok").asBoolean() ? 0 : 8);
        assertThat(directory).isEmptyDirectory();
    }

    @ParameterizedTest
    @CsvSource({
        "ext4, rw, OK",
        "xfs, noatime, OK",
        "ext4, nobarrier, FAIL",
        "tmpfs, rw, FAIL",
        "overlay, rw, FAIL",
        "nfs4, rw, FAIL",
        "zfs, rw, WARN",
        "vfat, rw, WARN"
    })
    void fileSystemsAreJudged(String type, String option, Verdict expected) {
        assertThat(DiskVerdicts.fileSystem(type, List.of(option)).verdict()).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"2, 5, WARN", "200, 900, OK", "2000, 30000, WARN", "40000, 50000, FAIL"})
    void syncsMayBeTooSlowOrTooFast(long p50Us, long p99Us, Verdict expected) {
        assertThat(DiskVerdicts.syncs(1_000, p50Us, p99Us, p99Us).verdict()).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"300, 1000, FAIL", "1000, 2000, WARN", "50000, 1000000, WARN", "50000, 100000, OK"})
    void roomIsJudged(long freeMib, long totalMib, Verdict expected) {
        assertThat(DiskVerdicts.freeSpace(freeMib << 20, totalMib << 20).verdict())
                .isEqualTo(expected);
    }

    @Test
    void aListenerRevealsBandwidthAndAWrongClock() throws IOException {
        InstantSource behind = InstantSource.offset(InstantSource.system(), Duration.ofHours(-1));
        try (NetListener listener = NetListener.start(ANY_PORT, behind)) {
            CommandRun run = CommandRun.of("selftest net --duration=20ms --output=json 127.0.0.1:" + listener.port());

            assertThat(run.exitCode()).isEqualTo(8);
            assertThat(run.json().findPath("bytes_per_s").asLong()).isPositive();
            JsonNode clock = run.json().findParent("clock_ahead_us");
            assertThat(clock.path("verdict").asText()).isEqualTo("fail");
            assertThat(clock.path("clock_ahead_us").asLong()).isBetween(-3_660_000_000L, -3_540_000_000L);
        }
    }

    @Test
    void anotherProgramIsSentNothingAndAClosedPortFails() throws IOException {
        try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            int closed = FreePorts.onLoopback(1).getFirst();

            CommandRun run = CommandRun.of(
                    "selftest net --output=json --set=node.id=n1 --set=node.data-dir=unused --set=cluster.id=c",
                    "--set=cluster.peers=n1=127.0.0.1:24001:24000,n2=127.0.0.1:%d:%d"
                            .formatted(other.getLocalPort(), closed));

            assertThat(run.verdicts())
                    .containsExactly(
                            "n2 peer 127.0.0.1:" + other.getLocalPort() + " warn",
                            "n2 client 127.0.0.1:" + closed + " fail");
            try (Socket probe = other.accept()) {
                assertThat(probe.getInputStream().readAllBytes()).isEmpty();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"-1", "4194305", "2147483647"})
    void aListenerHangsUpOnAWrongLength(int length) throws IOException {
        try (NetListener listener = NetListener.start(ANY_PORT, InstantSource.system());
                Socket socket = new Socket(InetAddress.getLoopbackAddress(), listener.port())) {
            socket.setSoTimeout(8_000); // before the listener closes an idle connection
            new DataOutputStream(socket.getOutputStream()).writeInt(length);

            assertThat(new String(socket.getInputStream().readAllBytes(), US_ASCII))
                    .isEqualTo(NetListener.GREETING);
        }
    }

    @Test
    void workThatHangsIsGivenUp() {
        assertThatThrownBy(() -> TimeLimit.call(Duration.ofMillis(10), () -> {
                    new CountDownLatch(1).await();
                    return "";
                }))
                .hasMessageContaining("no answer");
    }

    @ParameterizedTest
    @CsvSource({
        "selftest disk no/such/directory, does not exist",
        "selftest disk . --duration=2h, at most 1h",
        "selftest net --listen, --listen needs",
        "selftest net 127.0.0.1:0, is not an address",
        "selftest net 127.0.0.1:24000 --config=x, give only one",
        "selftest net --config=no-such.yaml, does not exist"
    })
    void mistakesAreUsageErrors(String command, String message) {
        CommandRun run = CommandRun.of(command);

        assertThat(run.exitCode()).isEqualTo(2);
        assertThat(run.err()).contains(message).hasLineCount(1);
    }
}
