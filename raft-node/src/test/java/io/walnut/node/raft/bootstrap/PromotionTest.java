package io.walnut.node.raft.bootstrap;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.transport.Peer;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PromotionTest {
    @Test
    void theFirstMembersOfANewClusterCarryAPostponementOfTheUpgrade(@TempDir Path directory) throws Exception {
        var options = RaftOptions.of("n1", new UUID(1, 1), List.of(new Peer("n1", "127.0.0.1", 1)), directory)
                .withSegmentBytes(16 << 20);
        try (Wal wal = Wal.open(directory.resolve("wal"), options.wal())) {
            var first = LogEntryProto.newBuilder()
                    .setTerm(1)
                    .setMetadataEntry(MetadataProto.getDefaultInstance())
                    .build();
            wal.awaitDurable(wal.enqueue(Batch.of(EntryTag.of(first), ByteBuffer.wrap(first.toByteArray()))));
            Promotion.appendMembers(wal, options, "", SkippedEntries.NONE, 1234);
            assertThat(UpgradeSchedule.in(LogEntryProto.parseFrom(wal.read(1).payload())))
                    .isEqualTo(UpgradeSchedule.NONE.postponedUntil(1234));
        }
    }
}
