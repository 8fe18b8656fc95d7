package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PendingWritesTest {
    private static final int WRITES = 20;

    @Test
    void aTruncationCompletesExactlyTheFuturesFromItsIndexOn() {
        for (int from = 0; from < WRITES; from++) {
            PendingWrites writes = new PendingWrites();
            List<CompletableFuture<Long>> futures =
                    LongStream.range(0, WRITES).mapToObj(writes::add).toList();

            writes.completeFrom(from);

            for (int index = 0; index < WRITES; index++) {
                assertThat(futures.get(index).getNow(-1L))
                        .as("entry %d after a truncation from %d", index, from)
                        .isEqualTo(index < from ? -1 : index);
            }
        }
    }
}
