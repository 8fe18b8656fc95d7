package io.walnut.node.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(OS.LINUX)
@Tag("full")
class HandshakesTest {
    private long nowNanos;
    private final Handshakes handshakes = new Handshakes("test", () -> nowNanos);

    private static int nice() {
        String stat = assertDoesNotThrow(() -> Files.readString(Path.of("/proc/thread-self/stat")));
        return Integer.parseInt(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[16]);
    }

    private int niceOfAHandshakeOf(String address) throws Exception {
        CompletableFuture<Integer> found = new CompletableFuture<>();
        handshakes.queueOf(address).add(address, () -> found.complete(nice()), false);
        return found.get(30, TimeUnit.SECONDS);
    }

    @Test
    void onlyAnAddressThatWastesManyHandshakesGivesWayAndOnlyForAMinute() throws Exception {
        int usual = nice();
        for (int i = 0; i < 100_000; i++) {
            handshakes.wastedBy("flood");
            if (i < 20) {
                handshakes.wastedBy("few");
            }
        }
        assertThat(niceOfAHandshakeOf("flood")).isEqualTo(19);
        assertThat(niceOfAHandshakeOf("few")).isEqualTo(usual);
        assertThat(nice()).isEqualTo(usual);

        nowNanos += Duration.ofSeconds(61).toNanos();
        assertThat(niceOfAHandshakeOf("flood")).isEqualTo(usual);
    }
}
