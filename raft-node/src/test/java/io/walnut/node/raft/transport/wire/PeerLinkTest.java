package io.walnut.node.raft.transport.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollChannelOption;
import io.walnut.node.net.ConnectionGate;
import io.walnut.node.security.AccessControl;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** A link and a port, over real sockets. */
class PeerLinkTest {
    private static final Duration LIMIT = Duration.ofSeconds(30);
    private static final AppendEntriesRequestProto REQUEST = FrameTest.entries(new byte[10]);

    private final ConnectionGate gate = PeerPort.newGate(AccessControl.plaintext("n2"));
    private final Loop control = new Loop("control");
    private final Loop data = new Loop("data");
    private final Loop caller = new Loop("caller");
    private final BlockingQueue<CompletableFuture<MessageLite>> held = new LinkedBlockingQueue<>();
    private final CompletableFuture<String> disconnected = new CompletableFuture<>();
    private volatile PeerCall.Handler handler = call -> CompletableFuture.completedFuture(call.request());
    private final AtomicInteger portState = new AtomicInteger(3);
    private volatile PeerVersions callerVersions = new PeerVersions(() -> 3);
    private volatile PeerPort port;

    @BeforeEach
    void open() throws IOException {
        port = new PeerPort(
                "n2",
                gate,
                new PeerVersions(portState::get),
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                control,
                data,
                call -> handler.handle(call),
                disconnected::complete);
    }

    @AfterEach
    void close() {
        List.of(caller, data, control).forEach(Loop::close);
    }

    private PeerLink link(Lane lane) {
        return new PeerLink(caller, gate, callerVersions, Runnable::run, lane, "n1", "n2", () -> port.address());
    }

    private static CompletableFuture<MessageLite> call(PeerLink link) {
        return link.call(REQUEST, MessageLite.class, LIMIT);
    }

    private void holdAnswers() {
        handler = _ -> {
            CompletableFuture<MessageLite> answer = new CompletableFuture<>();
            held.add(answer);
            return answer;
        };
    }

    private CompletableFuture<MessageLite> nextHeld() throws InterruptedException {
        return Objects.requireNonNull(held.poll(30, TimeUnit.SECONDS));
    }

    private Socket socket() throws IOException {
        Socket socket = new Socket(port.address().getAddress(), port.address().getPort());
        socket.setSoTimeout(30_000);
        return socket;
    }

    @Test
    void anOlderProgramIsNotHeardFromTheSwitchOfTheStateOn() {
        callerVersions = new PeerVersions(() -> 3, 1);
        PeerLink link = link(Lane.CONTROL);
        assertThat(call(link)).succeedsWithin(LIMIT);

        portState.set(4);

        assertThat(call(link)).as("on the open connection").failsWithin(LIMIT);
        assertThat(call(link))
                .failsWithin(LIMIT)
                .withThrowableThat()
                .withMessageContainingAll("node n1", "release 0.4.0 or later");
    }

    @Test
    void anOlderProgramIsSentNothingFromTheSwitchOfTheStateOn() {
        var callerState = new AtomicInteger(3);
        int next = callerVersions.newest() + 1;
        callerVersions = new PeerVersions(callerState::get, next);
        PeerLink link = link(Lane.DATA);
        assertThat(call(link)).succeedsWithin(LIMIT);
        holdAnswers();

        callerState.set(next);

        for (String connection : List.of("open", "new")) {
            assertThat(call(link))
                    .as(connection)
                    .failsWithin(LIMIT)
                    .withThrowableThat()
                    .withMessageContaining("node n2 does not support");
        }
        assertThat(held).isEmpty();
    }

    @Test
    void dataIsAnsweredInOrder() throws Exception {
        holdAnswers();
        PeerLink link = link(Lane.DATA);
        var first = call(link);
        var firstCameFirst = call(link).thenApply(_ -> first.isDone());
        var answer = nextHeld();
        nextHeld().complete(REQUEST);
        CompletableFuture.runAsync(() -> {}, data).join();
        answer.complete(REQUEST);
        assertThat(firstCameFirst).succeedsWithin(LIMIT).isEqualTo(true);
    }

    @Test
    void controlCallsWaitNeitherForEachOtherNorForADiskThatHangs() throws Exception {
        CompletableFuture<String> disk = new CompletableFuture<>();
        data.execute(disk::join);
        var entries = link(Lane.DATA).call(FrameTest.entries(new byte[20 << 20]), MessageLite.class, LIMIT);
        holdAnswers();
        PeerLink link = link(Lane.CONTROL);
        var first = call(link);
        var second = call(link);
        var _ = nextHeld();
        nextHeld().complete(REQUEST);
        assertThat(second).succeedsWithin(LIMIT);
        assertThat(first).isNotDone();
        disk.complete("answers");
        nextHeld().complete(REQUEST);
        assertThat(entries).succeedsWithin(LIMIT);
    }

    @Test
    void aHandlerThatHangsKeepsOneThreadHoweverOftenTheMemberReconnects() throws Exception {
        CompletableFuture<MessageLite> disk = new CompletableFuture<>();
        AtomicInteger waiting = new AtomicInteger();
        handler = _ -> {
            waiting.incrementAndGet();
            return CompletableFuture.completedFuture(disk.join());
        };
        PeerLink link = link(Lane.CONTROL);
        for (int i = 0; i < 3; i++) {
            assertThat(link.call(REQUEST, MessageLite.class, Duration.ofMillis(1)))
                    .failsWithin(LIMIT);
        }
        assertThat(waiting).hasValue(1);
        disk.complete(REQUEST);
        assertThat(call(link)).succeedsWithin(LIMIT);
    }

    @Test
    void aLoopThatIsClosedDuringATaskStillClosesItsSockets() throws Exception {
        holdAnswers();
        var waiting = link(Lane.DATA).call(REQUEST, MessageLite.class, Duration.ofHours(1));
        var _ = nextHeld();
        CompletableFuture<String> begun = new CompletableFuture<>();
        data.execute(() -> {
            begun.complete("a sync");
            while (!data.events.isShuttingDown()) {
                Thread.onSpinWait();
            }
        });
        begun.get();
        data.close();
        assertThatThrownBy(() -> waiting.get(10, TimeUnit.SECONDS)).hasCauseInstanceOf(IOException.class);
    }

    @Test
    void aRefusalCarriesItsReason() {
        handler = _ -> CompletableFuture.failedFuture(new IOException("no free space"));
        assertThat(call(link(Lane.DATA))).failsWithin(LIMIT).withThrowableThat().withMessageContaining("no free space");
    }

    @Test
    void aSilentConnectionIsClosedAndTheNextCallOpensAnother() throws Exception {
        PeerLink link = link(Lane.CONTROL);
        call(link).get();
        holdAnswers();
        assertThat(link.call(REQUEST, MessageLite.class, Duration.ofMillis(1)))
                .failsWithin(LIMIT)
                .withThrowableThat()
                .withCauseInstanceOf(SocketTimeoutException.class);
        assertThat(disconnected).succeedsWithin(LIMIT).isEqualTo("n1");
        handler = call -> CompletableFuture.completedFuture(call.request());
        assertThat(call(link)).succeedsWithin(LIMIT);
    }

    @Test
    void theFirstCallAfterManyFailuresReachesAMemberAtItsNewAddress() throws Exception {
        AtomicReference<InetSocketAddress> address = new AtomicReference<>();
        PeerLink link =
                new PeerLink(caller, gate, callerVersions, Runnable::run, Lane.CONTROL, "n1", "n2", address::get);
        try (Socket notListening = new Socket()) {
            notListening.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            address.set((InetSocketAddress) notListening.getLocalSocketAddress());
            for (int i = 0; i < 20; i++) {
                assertThat(call(link))
                        .failsWithin(LIMIT)
                        .withThrowableThat()
                        .withCauseInstanceOf(ConnectException.class);
            }
        }
        address.set(InetSocketAddress.createUnresolved("n2.invalid", 1));
        assertThat(call(link))
                .failsWithin(LIMIT)
                .withThrowableThat()
                .withMessageContaining("cannot resolve n2.invalid");
        address.set(port.address());
        assertThat(call(link)).succeedsWithin(LIMIT);
    }

    @Test
    void unansweredCallsAreLimited() {
        holdAnswers();
        PeerLink link = link(Lane.DATA);
        var calls =
                IntStream.range(0, PeerLink.MAX_CALLS).mapToObj(_ -> call(link)).toList();
        assertThat(call(link))
                .failsWithin(LIMIT)
                .withThrowableThat()
                .withMessageContaining("has not answered 1024 calls");
        assertThat(calls).noneMatch(CompletableFuture::isDone);
    }

    @Test
    void anotherNodeAtTheAddressRefuses() {
        assertThat(call(new PeerLink(
                        caller, gate, callerVersions, Runnable::run, Lane.DATA, "n1", "n3", port::address)))
                .failsWithin(LIMIT)
                .withThrowableThat()
                .withMessageContaining("expected node n3 at the address of node n2");
    }

    @Test
    void aNodeOfTheFirstReleaseIsToldWhatToDo() throws IOException {
        try (Socket old = socket()) {
            old.getOutputStream().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(UTF_8));
            assertThat(new String(old.getInputStream().readAllBytes(), UTF_8))
                    .contains("found gRPC", "upgraded together");
        }
    }

    @Test
    void connectionsThatSayNothingKeepNoMemberOut() throws IOException {
        List<Socket> silent = new ArrayList<>();
        try {
            for (int i = 0; i < ConnectionGate.MAX_UNAUTHENTICATED; i++) {
                silent.add(socket());
            }
            assertThat(call(link(Lane.CONTROL))).succeedsWithin(LIMIT);
            assertThat(silent.getFirst().getInputStream().read()).isEqualTo(-1);
        } finally {
            for (Socket socket : silent) {
                socket.close();
            }
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    @Tag("full")
    void theSystemLimitsSilence() throws Exception {
        var config = Sockets.connect(caller, port.address(), _ -> new SimpleChannelInboundHandler<Frame>() {
                    @Override
                    protected void channelRead0(ChannelHandlerContext context, Frame frame) {}
                })
                .sync()
                .channel()
                .config();
        assertThat(config.getOption(EpollChannelOption.TCP_USER_TIMEOUT)).isEqualTo(3_000);
        assertThat(config.getOption(ChannelOption.SO_KEEPALIVE)).isTrue();
        assertThat(config.getOption(EpollChannelOption.TCP_KEEPIDLE)).isEqualTo(1);
    }
}
