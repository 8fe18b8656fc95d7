package io.walnut.chaos.workload;

import io.walnut.chaos.history.Ids;
import io.walnut.client.Record;
import java.util.List;
import java.util.Random;

/** Creates the batches that one client appends. Each record has a unique id. Not thread-safe. */
final class BatchGenerator {
    private static final int LARGEST_BATCH = 5;
    private static final int LARGEST_RECORD = 2_000;

    /** A batch whose records have consecutive ids. */
    record Batch(long firstId, List<Record> records) {
        Batch {
            records = List.copyOf(records);
        }

        int count() {
            return records.size();
        }

        Record[] array() {
            return records.toArray(new Record[0]);
        }
    }

    private final int client;
    private final Random random;
    private long sequence;

    /** Creates the batches of a client whose number no other client has. */
    BatchGenerator(int client, Random random) {
        this.client = client;
        this.random = random;
    }

    /** Returns a new batch of one to five records. */
    Batch next() {
        return next(
                1 + random.nextInt(LARGEST_BATCH),
                Payload.SMALLEST_BYTES + random.nextInt(LARGEST_RECORD - Payload.SMALLEST_BYTES));
    }

    /** Returns a new batch of so many records of this size. */
    Batch next(int count, int bytes) {
        Record[] records = new Record[count];
        long firstId = Ids.of(client, sequence);
        sequence += records.length;
        for (int i = 0; i < records.length; i++) {
            records[i] = Record.of(Payload.of(firstId + i, bytes));
        }
        return new Batch(firstId, List.of(records));
    }
}
