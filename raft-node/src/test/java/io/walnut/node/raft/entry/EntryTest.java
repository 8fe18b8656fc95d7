package io.walnut.node.raft.entry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

class EntryTest {
    private static LogEntryProto any(Random random) {
        var entry = LogEntryProto.newBuilder()
                .setTerm(random.nextLong() >>> random.nextInt(64))
                .setIndex(random.nextLong() >>> random.nextInt(64));
        byte[] command = new byte[random.nextInt(1 << random.nextInt(10))];
        random.nextBytes(command);
        return switch (random.nextInt(3)) {
            case 0 ->
                entry.setStateMachineLogEntry(
                                StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(command)))
                        .build();
            case 1 ->
                entry.setConfigurationEntry(RaftConfigurationProto.getDefaultInstance())
                        .build();
            default ->
                entry.setMetadataEntry(MetadataProto.newBuilder().setCommitIndex(random.nextLong()))
                        .build();
        };
    }

    @Test
    void termIndexAndKindAreThoseThatProtobufFinds() throws IOException {
        for (int seed = 0; seed < 2_000; seed++) {
            LogEntryProto expected = any(new Random(seed));
            try (Entry entry = Entry.of(expected)) {
                assertThat(List.of(entry.term(), entry.index(), entry.kind(), entry.bytes()))
                        .as("seed " + seed)
                        .containsExactly(
                                expected.getTerm(),
                                expected.getIndex(),
                                expected.getLogEntryBodyCase(),
                                ByteBuffer.wrap(expected.toByteArray()));
                Entry scanned = Entry.at(entry.bytes(), new RefCount(() -> {}));
                assertThat(List.of(scanned.term(), scanned.index(), scanned.kind(), scanned.command(), scanned.parse()))
                        .as("seed " + seed)
                        .containsExactly(
                                entry.term(),
                                entry.index(),
                                entry.kind(),
                                expected.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer(),
                                expected);
            }
        }
    }

    @Test
    void otherBytesAreTakenOrRefusedInOneWay() {
        int refused = 0;
        for (int seed = 0; seed < 5_000; seed++) {
            Random random = new Random(seed);
            byte[] whole = any(random).toByteArray();
            byte[] bytes = Arrays.copyOf(whole, 1 + random.nextInt(whole.length));
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            Throwable failure = catchThrowable(() -> Entry.at(ByteBuffer.wrap(bytes), new RefCount(() -> {})));
            if (failure != null) {
                assertThat(failure).as("seed " + seed).isExactlyInstanceOf(IllegalArgumentException.class);
                refused++;
            }
        }
        assertThat(refused).isPositive();
    }

    @Test
    void onlyCopiesAndParsedEntriesOutliveTheLastHolder() throws IOException {
        LogEntryProto expected = any(new Random(1));
        byte[] bytes = expected.toByteArray();
        Entry entry = Entry.at(ByteBuffer.wrap(bytes), new RefCount(() -> Arrays.fill(bytes, (byte) 0)));
        entry.retain().close();
        LogEntryProto parsed = entry.parse();
        Entry copy = Entry.copies(List.of(entry)).getFirst();
        entry.close();

        assertThat(bytes).containsOnly(0);
        assertThat(List.of(parsed, copy.parse())).containsOnly(expected);
        assertThat(entry.tryRetain()).isFalse();
        assertThatIllegalStateException().isThrownBy(entry::bytes);
        assertThatIllegalStateException().isThrownBy(entry::retain);
        assertThatIllegalStateException().isThrownBy(entry::close);
    }

    @Test
    void aCommandHasTheBytesThatRatisWouldWrite() {
        for (int seed = 0; seed < 2_000; seed++) {
            Random random = new Random(seed);
            long[] numbers = LongStream.generate(() -> random.nextLong() >>> random.nextInt(64))
                    .limit(3)
                    .toArray();
            byte[] command = new byte[1 + random.nextInt(1 << random.nextInt(16))];
            random.nextBytes(command);
            int cut = random.nextInt(command.length + 1);
            List<ByteBuffer> parts = List.of(
                    ByteBuffer.wrap(command, 0, cut),
                    ByteBuffer.wrap(command, cut, command.length - cut).asReadOnlyBuffer());
            ClientId client = ClientId.valueOf(new UUID(random.nextLong(), random.nextLong()));
            var body = LogProtoUtils.toStateMachineLogEntryProto(
                    client, numbers[2], StateMachineLogEntryProto.Type.WRITE, ByteString.copyFrom(command), null);
            try (Entry entry = Entry.ofCommand(numbers[0], numbers[1], client.toByteString(), numbers[2], parts)) {
                assertThat(entry.bytes())
                        .as("seed " + seed)
                        .isEqualTo(ByteBuffer.wrap(LogProtoUtils.toLogEntryProto(body, numbers[0], numbers[1])
                                .toByteArray()));
                assertThat(parts.getLast().position()).isEqualTo(cut);
            }
        }
    }

    @Test
    void anIdIsInterchangeableWithThatOfRatis() {
        Random random = new Random(1);
        for (int i = 0; i < 200; i++) {
            TermIndex theirs = TermIndex.valueOf(random.nextInt(3), random.nextInt(-1, 3));
            TermIndex other = TermIndex.valueOf(random.nextInt(3), random.nextInt(-1, 3));
            TermIndex ours = EntryId.of(theirs.toProto());
            assertThat(ours).hasSameHashCodeAs(theirs).hasToString(theirs.toString());
            assertThat(List.of(ours.equals(other), other.equals(ours))).containsOnly(theirs.equals(other));
            assertThat(ours.compareTo(other)).isEqualTo(theirs.compareTo(other));
        }
    }
}
