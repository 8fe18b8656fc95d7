package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class TransportTest {
    private static final int REMOTE = 2;
    private static final int TIMER = 5;
    private static final int LOOKS = 50;

    /** A node that takes connections and never says a word, as one that loses power just then. */
    @Test
    @EnabledOnOs(OS.LINUX)
    @Tag("full") // reads /proc
    @Tag("full")
    void aConnectionToANodeThatNeverSpeaksIsAskedForWithinSeconds() throws Exception {
        try (ServerSocket mute = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            ManagedChannel channel = Dialer.PLAINTEXT.open("127.0.0.1:" + mute.getLocalPort());
            try {
                channel.getState(true);
                try (Socket taken = mute.accept()) {
                    assertThat(taken.isConnected()).isTrue();
                    assertThat(keepAlive(mute.getLocalPort()))
                            .as("hundredths of a second until it is asked for")
                            .isBetween(0L, 600L);
                }
            } finally {
                channel.shutdownNow();
            }
        }
    }

    /** As when a node sends its first bytes just when it has been found to be silent. */
    @Test
    void aChannelThatWasShutDownIsReplaced() {
        Transport transport = new Transport(Dialer.PLAINTEXT::open);
        try {
            ((ManagedChannel) transport.channel("127.0.0.1:1")).shutdownNow();
            assertThat(((ManagedChannel) transport.channel("127.0.0.1:1")).isShutdown())
                    .isFalse();
        } finally {
            transport.close();
        }
    }

    /** gRPC reports this differently from a shutdown while it connects. */
    @Test
    void aShutdownDuringNameResolutionIsRecognised() {
        ManagedChannel channel = NettyChannelBuilder.forTarget("dns:///127.0.0.1:1")
                .offloadExecutor(resolution -> {}) // never runs it, so nothing is connected to
                .usePlaintext()
                .build();
        Future<StatusResponse> call =
                ClusterServiceGrpc.newFutureStub(channel).status(StatusRequest.getDefaultInstance());

        channel.shutdownNow();

        assertThatThrownBy(call::get)
                .matches(failure -> ClientErrors.isShutdown(Status.fromThrowable(failure)))
                .hasMessageContaining("forcefully");
    }

    /** Of the socket that is connected to this port; another timer runs first, until what was sent is acknowledged. */
    private static long keepAlive(int port) throws Exception {
        String remote = String.format(Locale.ROOT, ":%04X", port);
        for (int i = 0; i < LOOKS; i++) {
            for (String line : Files.readAllLines(Path.of("/proc/net/tcp6"))) {
                String[] fields = line.strip().split("\\s+", -1);
                if (fields[REMOTE].endsWith(remote) && fields[TIMER].startsWith("02:")) {
                    return Long.parseLong(fields[TIMER].substring("02:".length()), 16);
                }
            }
            Thread.sleep(20);
        }
        throw new AssertionError("no socket to port " + port + " with a keep-alive timer");
    }
}
