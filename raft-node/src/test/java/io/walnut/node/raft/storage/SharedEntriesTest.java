package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SharedEntriesTest {
    private static final int PREFIX_BYTES = 11;
    private static final int BATCH_BYTES = 1000;

    private static AppendItem item(long lsn, int slot) {
        byte[] bytes = new byte[BATCH_BYTES];
        new Random(100 * lsn + slot).nextBytes(bytes);
        return new AppendItem(slot + 1, 0, 0, 0, 2, slot, ByteBuffer.wrap(bytes));
    }

    private static ByteBuffer entry(long lsn) {
        ByteBuffer command = new Command.Append(
                        1,
                        IntStream.range(0, 20).mapToObj(slot -> item(lsn, slot)).toList())
                .encode();
        return ByteBuffer.allocate(PREFIX_BYTES + command.remaining())
                .position(PREFIX_BYTES)
                .put(command)
                .flip();
    }

    private static BatchLocation at(long lsn, int slot) {
        return new BatchLocation(lsn, slot, 0, 2, 1, BATCH_BYTES);
    }

    @Test
    void readsOnlyIntactBatchesOfTheEntriesThatItRemembers(@TempDir Path directory) throws Exception {
        var shared = new SharedEntries(1000); // enough for two entries
        try (Wal wal = Wal.open(directory, WalOptions.defaults().withPastPageCache(false))) {
            long first = wal.endLsn();
            wal.append(Batch.of(0, entry(first)).add(0, entry(first + 1)).add(0, entry(first + 2)));
            for (long lsn = first; lsn < first + 3; lsn++) {
                ByteBuffer entry = wal.borrow(lsn, _ -> {});
                shared.learn(
                        lsn, entry, entry.duplicate().position(PREFIX_BYTES).slice());
            }
            long last = first + 2;
            assertThat(shared.read(wal::readUnverified, 1, at(first, 0))).isNull();
            for (int slot = 0; slot < 20; slot++) {
                assertThat(shared.read(wal::readUnverified, slot + 1, at(last, slot)))
                        .isEqualTo(item(last, slot));
            }
            assertThat(shared.read(wal::readUnverified, 7, at(last, 0)))
                    .as("another log")
                    .isNull();

            wal.truncateAfter(last - 1);
            ByteBuffer altered = entry(last);
            altered.put(altered.limit() - 1, (byte) ~altered.get(altered.limit() - 1));
            wal.append(Batch.of(0, altered));
            assertThat(shared.read(wal::readUnverified, 20, at(last, 19))).isNull();
            assertThat(shared.read(wal::readUnverified, 19, at(last, 18))).isEqualTo(item(last, 18));
        }
    }
}
