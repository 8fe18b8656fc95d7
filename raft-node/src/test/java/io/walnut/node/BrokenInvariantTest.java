package io.walnut.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.machine.LogStateMachine;
import java.lang.reflect.Field;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class BrokenInvariantTest {
    private static final String METRIC = "walnut_state_broken_invariants";

    @Test
    void aNodeReportsABrokenInvariantAndContinues(@TempDir Path directory) throws Exception {
        var members = new Members(1);
        try (StorageCluster cluster = new StorageCluster(directory, members)) {
            cluster.start(1);
            cluster.awaitReady();
            cluster.walnut.createLog("a");
            cluster.append("a", 0, 10);
            assertThat(members.metric(1, METRIC)).hasValue(0);

            Field catalog = LogStateMachine.class.getDeclaredField("catalog");
            Field nextLogId = catalog.getType().getDeclaredField("nextLogId");
            catalog.setAccessible(true);
            nextLogId.setAccessible(true);
            nextLogId.setLong(catalog.get(cluster.member(1).logs().pages().state()), 1);
            cluster.append("a", 1, 10);
            cluster.append("a", 2, 10);

            assertThat(members.metric(1, METRIC)).hasValue(1);
            assertThat(cluster.walnut.describe("a").endOffset()).isEqualTo(3);
        }
    }
}
