package io.walnut.node.raft.transport.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

class FrameTest {
    private static final Frame GREETING = new Greeting(Lane.DATA, "n1", "n2").frame();

    static byte[] bytes(Frame... frames) throws IOException {
        var all = new ByteArrayOutputStream();
        for (Frame frame : frames) {
            ByteBuf encoded = frame.encode(ByteBufAllocator.DEFAULT);
            all.write(ByteBufUtil.getBytes(encoded));
            assertThat(encoded.release()).isTrue();
        }
        return all.toByteArray();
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
            for (int i = 0; i < 10; i++) {
                byte[] command = new byte[random.nextInt(1 << random.nextInt(15))];
                random.nextBytes(command);
                frames.add(new Frame(
                        random.nextLong(),
                        random.nextBoolean()
                                ? entries(command)
                                : Frame.KINDS
                                        .get(random.nextInt(Frame.KINDS.size()))
                                        .parseFrom(new byte[0])));
            }
            ByteBuf all = Unpooled.wrappedBuffer(bytes(frames.toArray(Frame[]::new)));
            EmbeddedChannel channel = new EmbeddedChannel(new FrameDecoder());
            while (all.isReadable()) {
                channel.writeInbound(all.readRetainedSlice(
                        Math.min(all.readableBytes(), 1 + random.nextInt(1 << random.nextInt(13)))));
            }
            assertThat(channel.inboundMessages()).as("seed " + seed).containsExactlyElementsOf(frames);
        }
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
        assertThat(Greeting.accept(Frame.ofText(0, "walnut-peer\n1\n3\nDATA\nn1\nn2\nmore\nlines"), "n2")
                        .frame())
                .isEqualTo(GREETING);
        assertThatThrownBy(() -> Greeting.accept(Frame.ofText(0, "walnut-peer\n2\n3\nDATA\nn1\nn2"), "n2"))
                .hasMessageContainingAll("versions 2 to 3", "version 1", "upgrade");
        assertThatThrownBy(() -> Greeting.accept(Frame.ofText(0, "walnut-peer\n1\n1\nDATA\nn\r1\nn2"), "n2"))
                .hasMessageContaining("not the greeting");
    }
}
