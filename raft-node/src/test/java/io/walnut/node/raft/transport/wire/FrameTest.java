package io.walnut.node.raft.transport.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelOutboundHandlerAdapter;
import io.grpc.netty.shaded.io.netty.channel.ChannelPromise;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.entry.RefCount;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

class FrameTest {
    private static final PeerVersions VERSIONS = new PeerVersions(() -> 1);
    private static final Frame GREETING = new Greeting(Lane.DATA, "n1", "n2").frame(VERSIONS);

    static byte[] bytes(Frame... frames) throws IOException {
        var all = new ByteArrayOutputStream();
        EmbeddedChannel socket = new EmbeddedChannel();
        for (Frame frame : frames) {
            frame.sendTo(socket);
        }
        socket.checkException();
        for (ByteBuf part = socket.readOutbound(); part != null; part = socket.readOutbound()) {
            all.write(ByteBufUtil.getBytes(part));
            part.release();
        }
        return all.toByteArray();
    }

    /** Returns the frame with its entries parsed into the body, as a node that parses everything sees it. */
    private static Frame whole(Frame frame) throws IOException {
        if (!(frame.body() instanceof AppendEntriesRequestProto request)) {
            return frame;
        }
        var whole = request.toBuilder();
        for (Entry entry : frame.entries()) {
            whole.addEntries(LogEntryProto.parseFrom(entry.bytes()));
        }
        return new Frame(frame.callId(), whole.build());
    }

    private static EmbeddedChannel receiver(FrameDecoder decoder, List<Frame> received) {
        return new EmbeddedChannel(decoder, new SimpleChannelInboundHandler<Frame>() {
            @Override
            protected void channelRead0(ChannelHandlerContext context, Frame frame) throws IOException {
                received.add(whole(frame));
            }
        });
    }

    private static Frame randomFrame(Random random) throws IOException {
        if (random.nextBoolean()) {
            return new Frame(
                    random.nextLong(),
                    Frame.KINDS.get(random.nextInt(Frame.KINDS.size())).parseFrom(new byte[0]));
        }
        List<Entry> entries = new ArrayList<>();
        for (int i = random.nextInt(5); i > 0; i--) {
            byte[] command = new byte[random.nextInt(1 << random.nextInt(18))];
            random.nextBytes(command);
            entries.add(
                    Entry.at(ByteBuffer.wrap(entries(command).getEntries(0).toByteArray()), new RefCount(() -> {})));
        }
        var request = AppendEntriesRequestProto.newBuilder()
                .setLeaderTerm(random.nextLong())
                .setLeaderCommit(random.nextLong());
        Frame frame = new Frame(random.nextLong(), request.build(), entries);
        return random.nextBoolean() ? frame : whole(frame);
    }

    static AppendEntriesRequestProto entries(byte[] command) {
        return AppendEntriesRequestProto.newBuilder()
                .addEntries(LogEntryProto.newBuilder()
                        .setStateMachineLogEntry(
                                StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(command))))
                .build();
    }

    @Test
    void framesArriveWholeHoweverTheirBytesAreSplit() throws IOException {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            List<Frame> frames = new ArrayList<>(List.of(GREETING));
            List<Frame> expected = new ArrayList<>(frames);
            for (int i = 0; i < 10; i++) {
                frames.add(randomFrame(random));
                expected.add(whole(frames.getLast()));
            }
            ByteBuf all = Unpooled.wrappedBuffer(bytes(frames.toArray(Frame[]::new)));
            List<Frame> received = new ArrayList<>();
            FrameDecoder decoder = new FrameDecoder();
            EmbeddedChannel channel = receiver(decoder, received);
            while (all.isReadable()) {
                int arrived = Math.min(all.readableBytes(), 1 + random.nextInt(1 << random.nextInt(17)));
                // TLS brings buffers of its own.
                channel.writeInbound(seed % 2 == 0 ? all.readRetainedSlice(arrived) : read(decoder, all, arrived));
            }
            assertThat(received).as("seed " + seed).containsExactlyElementsOf(expected);
        }
    }

    /** Does what a socket does. */
    @SuppressWarnings("deprecation") // Netty's own interface
    private static ByteBuf read(FrameDecoder decoder, ByteBuf source, int most) {
        ByteBuf target = decoder.buffers().newHandle().allocate(ByteBufAllocator.DEFAULT);
        return target.writeBytes(source, Math.min(most, target.writableBytes()));
    }

    @Test
    void aSmallFrameTakesOneRead() throws IOException {
        FrameDecoder decoder = new FrameDecoder();
        List<Frame> received = new ArrayList<>();
        EmbeddedChannel channel = receiver(decoder, received);
        channel.writeInbound(Unpooled.wrappedBuffer(bytes(GREETING)));
        Frame small = new Frame(1, entries(new byte[4096]));
        ByteBuf sent = Unpooled.wrappedBuffer(bytes(small));

        channel.writeInbound(read(decoder, sent, sent.readableBytes()));

        assertThat(received).containsExactly(GREETING, small);
    }

    @Test
    void aLargeEntryIsPassedOnWhereTheSocketPutIt() throws IOException {
        FrameDecoder decoder = new FrameDecoder();
        List<Entry> kept = new ArrayList<>();
        EmbeddedChannel channel = new EmbeddedChannel(decoder, new SimpleChannelInboundHandler<Frame>() {
            @Override
            protected void channelRead0(ChannelHandlerContext context, Frame frame) {
                frame.entries().forEach(entry -> kept.add(entry.retain()));
            }
        });
        channel.writeInbound(Unpooled.wrappedBuffer(bytes(GREETING)));
        ByteBuf sent = Unpooled.wrappedBuffer(bytes(new Frame(1, entries(new byte[20_000]))));
        channel.writeInbound(read(decoder, sent, sent.readableBytes()));
        ByteBuf body = read(decoder, sent, sent.readableBytes());
        channel.writeInbound(body);

        Entry entry = kept.getFirst();
        body.setByte(body.writerIndex() - 1, 42);
        assertThat(entry.bytes().get(entry.size() - 1)).isEqualTo((byte) 42);
        assertThat(body.refCnt()).isOne();
        entry.close();
        assertThat(body.refCnt()).isZero();
    }

    @Test
    void aLargeEntryIsSentFromWhereItIsAndHeldUntilTheSocketHasTakenIt() {
        AtomicInteger freed = new AtomicInteger();
        byte[] bytes = entries(new byte[32 << 10]).getEntries(0).toByteArray();
        List<ByteBuf> parts = new ArrayList<>();
        List<ChannelPromise> writes = new ArrayList<>();
        EmbeddedChannel slow = new EmbeddedChannel(new ChannelOutboundHandlerAdapter() {
            @Override
            public void write(ChannelHandlerContext context, Object part, ChannelPromise written) {
                parts.add((ByteBuf) part);
                writes.add(written);
            }
        });
        try (Entry entry = Entry.at(ByteBuffer.wrap(bytes), new RefCount(freed::incrementAndGet))) {
            new Frame(1, AppendEntriesRequestProto.getDefaultInstance(), List.of(entry)).sendTo(slow);
        }
        bytes[bytes.length - 1] = 42;
        assertThat(parts.getLast().getByte(bytes.length - 1)).isEqualTo((byte) 42);
        assertThat(freed).hasValue(0);

        assertThat(writes.getLast().tryFailure(new IOException("broken"))).isTrue();
        assertThat(freed).hasValue(1);
        assertThat(slow.isOpen()).isFalse();
        parts.forEach(ByteBuf::release);
    }

    @Test
    void everyFlippedBitIsNoticedAtOnceAndNothingFollowsIt() throws IOException {
        byte[] good = bytes(new Frame(7, entries("a command".getBytes(UTF_8))));
        for (int bit = 0; bit < good.length * 8; bit++) {
            byte[] bad = good.clone();
            bad[bit / 8] ^= (byte) (1 << (bit % 8));
            EmbeddedChannel channel = new EmbeddedChannel(new FrameDecoder());
            channel.writeInbound(Unpooled.wrappedBuffer(bytes(GREETING)));
            assertThatThrownBy(() -> channel.writeInbound(Unpooled.wrappedBuffer(bad)))
                    .hasMessageContaining("checksum is wrong");
            channel.writeInbound(Unpooled.wrappedBuffer(good));
            assertThat(channel.inboundMessages()).containsExactly(GREETING);
        }
    }

    @Test
    void aLargeFirstFrameIsRefusedByItsHeader() throws IOException {
        byte[] large = bytes(new Frame(0, entries(new byte[FrameDecoder.MAX_GREETING_BYTES])));
        assertThatThrownBy(() -> new EmbeddedChannel(new FrameDecoder())
                        .writeInbound(Unpooled.wrappedBuffer(large, 0, Frame.HEADER_BYTES)))
                .hasMessageContaining("expected at most 4096");
    }

    @Test
    void aLaterReleaseIsAcceptedIfItAlsoSpeaksThisVersion() throws IOException {
        assertThat(Greeting.accept(Frame.ofText(0, "walnut-peer\n1\n3\nDATA\nn1\nn2\nmore\nlines"), "n2", VERSIONS)
                        .greeting()
                        .frame(VERSIONS))
                .isEqualTo(GREETING);
        assertThatThrownBy(() -> Greeting.accept(Frame.ofText(0, "walnut-peer\n98\n99\nDATA\nn1\nn2"), "n2", VERSIONS))
                .hasMessageContainingAll("version 98", "node n2", "upgrade");
        assertThatThrownBy(() -> Greeting.accept(Frame.ofText(0, "walnut-peer\n1\n1\nDATA\nn\r1\nn2"), "n2", VERSIONS))
                .hasMessageContaining("not the greeting");
    }
}
