package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.node.StorageCluster.Hash;
import io.walnut.node.raft.Rot.Spot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test three nodes with one log. Records 0 to 19 are covered by a snapshot, records 20 to 39 are not. */
abstract class WithFortyRecords {
    static final String LOG = "a";

    @TempDir
    Path directory;

    StorageCluster cluster;
    Hash hash;

    @BeforeEach
    void fill() throws Exception {
        cluster = new StorageCluster(directory);
        cluster.walnut.createLog(LOG);
        for (int i = 0; i < 40; i++) {
            if (i == 20) {
                cluster.snapshot();
            }
            cluster.append(LOG, i, 60_000);
        }
        hash = cluster.hash();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    Spot record(int node, int number) throws IOException {
        return cluster.record(node, LOG, number);
    }

    void awaitLost() throws InterruptedException {
        await(
                "all know of the loss",
                () -> IntStream.of(1, 2, 3)
                        .allMatch(n -> cluster.member(n).storage().lostRanges() == 1));
    }

    List<Long> offsets(ReadOptions options) {
        List<Long> offsets = new ArrayList<>();
        try (LogReader reader = cluster.walnut.read(LOG, options)) {
            reader.forEach(record -> {
                assertThat(new String(record.value(), StandardCharsets.UTF_8))
                        .startsWith("<a:" + record.offset() + ">");
                offsets.add(record.offset());
            });
        }
        return offsets;
    }
}
