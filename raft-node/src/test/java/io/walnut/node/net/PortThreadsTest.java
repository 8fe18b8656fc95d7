package io.walnut.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class PortThreadsTest {
    @Test
    void closesItsSocketsEvenIfAThreadIsRunningATask() throws Exception {
        var threads = new PortThreads("test", 1);
        var accepted = new CompletableFuture<Channel>();
        InetAddress host = InetAddress.getLoopbackAddress();
        Channel listener = threads.listen("test", new InetSocketAddress(host, 0), accepted::complete);
        try (var _ = new Socket(host, ((InetSocketAddress) listener.localAddress()).getPort())) {
            Channel connection = accepted.get();
            var running = new CountDownLatch(1);
            threads.group().execute(() -> {
                running.countDown();
                while (!threads.group().isShuttingDown()) {
                    Thread.onSpinWait();
                }
            });
            running.await();

            threads.close();

            assertThat(threads.group().awaitTermination(30, TimeUnit.SECONDS)).isTrue();
            assertThat(listener.isOpen()).isFalse();
            assertThat(connection.isOpen()).isFalse();
        }
    }
}
