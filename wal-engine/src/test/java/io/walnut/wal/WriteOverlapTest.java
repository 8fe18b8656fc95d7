package io.walnut.wal;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Small writes that begin while earlier ones are in flight. */
@Timeout(60)
class WriteOverlapTest {
    private final FaultyStorage disk = new FaultyStorage();
    private final AtomicInteger held = new AtomicInteger();
    private final Semaphore gate = new Semaphore(0);
    private volatile boolean holding;

    private final ForwardingStorage storage = new ForwardingStorage(disk) {
        @Override
        protected StorageFile wrap(String name, StorageFile file) {
            return new ForwardingFile(file) {
                @Override
                public void sync() throws IOException {
                    if (holding) {
                        held.incrementAndGet();
                        gate.acquireUninterruptibly();
                    }
                    super.sync();
                }
            };
        }
    };

    @Test
    void waitingThreadsWriteBesideEachOtherUpToTheLimit() throws Exception {
        try (Wal wal = Wal.open(
                        storage,
                        Logs.inline().withSizes(1 << 20, 8 << 10, 1 << 20).withWritesInFlight(3));
                var threads = Executors.newCachedThreadPool()) {
            wal.overlapWritesAfter(Duration.ofNanos(1));
            wal.append(Logs.batch("first"));
            holding = true;
            List<Future<Long>> appends = new ArrayList<>();
            try {
                for (int i = 1; i <= 5; i++) {
                    int number = i;
                    appends.add(threads.submit(() -> wal.append(Logs.batch("record " + number))));
                    await("append " + number, () -> wal.endLsn() == number + 1 && held.get() == Math.min(number, 3));
                }
                assertThat(wal.durableLsn()).isEqualTo(1);
            } finally {
                holding = false;
                gate.release(100);
            }
            for (Future<Long> append : appends) {
                append.get();
            }
        }
        try (Wal reopened =
                Wal.open(FaultyStorage.of(disk.contents()), Logs.inline().withSizes(1 << 20, 8 << 10, 1 << 20))) {
            assertThat(Logs.contents(reopened))
                    .containsExactly("first", "record 1", "record 2", "record 3", "record 4", "record 5");
        }
    }
}
