package io.walnut.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.ListLogsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.Member;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In a JVM of its own, which has the default cache, and a hosts file in place of the system's resolver. */
@Tag("full")
class UncachedResolverTest {
    private static final String NAME = "walnut-1.example";

    @Test
    void theFirstConnectionAfterAMoveGoesToTheNewAddress(@TempDir Path directory) throws Exception {
        assertThat(run(directory, "move")).contains("reached 127.0.0.7", "cached 127.0.0.7", "reached 127.0.0.8");
    }

    @Test
    void aLeaderWhoseOwnAddressFailsIsReachedThroughTheService(@TempDir Path directory) throws Exception {
        assertThat(run(directory, "service")).contains("reached 127.0.0.7", "the leader lists []");
    }

    private String run(Path directory, String scenario) throws IOException {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-Djdk.net.hosts.file=" + directory.resolve("hosts"),
                        "-cp",
                        System.getProperty("java.class.path"),
                        getClass().getName(),
                        scenario)
                .redirectErrorStream(true)
                .start();
        try {
            return new String(process.getInputStream().readAllBytes(), UTF_8);
        } finally {
            process.destroyForcibly();
        }
    }

    public static void main(String[] args) throws Exception {
        if (args[0].equals("move")) {
            move();
        } else {
            service();
        }
    }

    /** The name acts as a load balancer, which sends later connections to the leader. */
    private static void service() throws Exception {
        Server follower = startAt("127.0.0.7", 0);
        Server leader = follower;
        try (Walnut walnut = Walnut.connect(NAME + ":" + follower.getPort())) {
            System.out.println("reached " + walnut.status().nodeId());
            leader = startAt("127.0.0.8", follower.getPort());
            System.out.println("the leader lists " + walnut.list());
        } finally {
            follower.shutdownNow();
            leader.shutdownNow();
        }
    }

    private static void move() throws Exception {
        Server server = startAt("127.0.0.7", 0);
        int port = server.getPort();
        String endpoint = NAME + ":" + port;
        ManagedChannel channel = Dialer.PLAINTEXT.open(endpoint);
        try (Transport transport = new Transport(any -> channel)) {
            System.out.println("first " + InetAddress.getAllByName(NAME)[0]);
            System.out.println("reached "
                    + MemberDiscovery.status(transport, endpoint).join().getNodeId());
            server.shutdown().awaitTermination();
            await("the connection has ended", () -> channel.getState(false) == ConnectivityState.IDLE);
            Thread.sleep(500); // lookups at about the same time share their answer

            server = startAt("127.0.0.8", port);
            System.out.println("cached " + InetAddress.getAllByName(NAME)[0].getHostAddress());
            System.out.println("reached "
                    + MemberDiscovery.status(transport, endpoint).join().getNodeId());
        } finally {
            server.shutdownNow();
        }
    }

    private static Server startAt(String address, int port) throws IOException {
        // Unlike DNS and /etc/hosts, the JDK's hosts file is case-sensitive.
        Files.write(
                Path.of(System.getProperty("jdk.net.hosts.file")),
                IntStream.range(0, 1024)
                        .mapToObj(n -> address + " " + UncachedResolver.spelling(NAME, n))
                        .toList());
        return NettyServerBuilder.forAddress(new InetSocketAddress(address, port))
                .addService(new LogServiceGrpc.LogServiceImplBase() {
                    @Override
                    public void listLogs(ListLogsRequest request, StreamObserver<ListLogsResponse> client) {
                        if (address.equals("127.0.0.7")) {
                            client.onError(FakeCluster.error(ErrorDetail.newBuilder()
                                    .setCode(ErrorCode.ERROR_CODE_NOT_LEADER)
                                    .setRetryable(true)
                                    .setLeaderAddress("127.0.0.9:2")
                                    .build()));
                        } else {
                            client.onNext(ListLogsResponse.getDefaultInstance());
                            client.onCompleted();
                        }
                    }
                })
                .addService(new ClusterServiceGrpc.ClusterServiceImplBase() {
                    @Override
                    public void status(StatusRequest request, StreamObserver<StatusResponse> client) {
                        client.onNext(StatusResponse.newBuilder()
                                .setNodeId(address)
                                .addMembers(Member.newBuilder().setId(address).setClientAddress("127.0.0.9:1"))
                                .build());
                        client.onCompleted();
                    }
                })
                .build()
                .start();
    }
}
