package io.walnut.node.raft.entry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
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
                assertThat(Entry.at(entry.bytes(), new RefCount(() -> {})).parse())
                        .isEqualTo(expected);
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
}
