package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class QueuesOnFullDisksTest {
    @Test
    void declaringAQueueAgainWritesNothing(@TempDir Path directory) throws Exception {
        try (var member = new ServedMember(ServedMember.options(directory, 1).getFirst()).awaitLeading()) {
            member.leader.submit(new Command.Upgrade(StateVersion.latest())).join();
            member.leader.create("jobs", Map.of(), false).join();
            QueueOperations queues = member.service.queues();
            queues.configure(CALL, "jobs", "q", QueueOperations.Changes.NONE, OffsetSpec.START);
            member.leader.freeSpace().groupFull("the disks are full");

            for (int i = 0; i < 3_000; i++) { // more than the reserve has room for
                assertThat(queues.configure(CALL, "jobs", "q", QueueOperations.Changes.NONE, OffsetSpec.START))
                        .hasSize(1);
            }
        }
    }
}
