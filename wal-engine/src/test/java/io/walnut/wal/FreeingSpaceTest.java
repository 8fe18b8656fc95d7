package io.walnut.wal;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FreeingSpaceTest {
    /** The file system frees a deleted file in the call that removes its last name or closes its last descriptor. */
    @Test
    void appendsContinueWhileATrimFreesItsSegments(@TempDir Path directory) throws Exception {
        var freeing = new CountDownLatch(1);
        var freed = new Semaphore(0);
        var storage = new ForwardingStorage(FileChannelStorage.at(directory)) {
            @Override
            protected StorageFile wrap(String name, StorageFile file) {
                return new ForwardingFile(file) {
                    @Override
                    public void close() throws IOException {
                        if (Segment.id(name) >= 0 && !exists(name) && freeing.getCount() > 0) {
                            freeing.countDown();
                            freed.acquireUninterruptibly();
                        }
                        super.close();
                    }
                };
            }
        };
        WalOptions options =
                WalOptions.defaults().withSizes(1 << 20, 256 << 10, 1 << 20).withSpareSegments(0);
        try (Wal wal = Wal.open(storage, options);
                ExecutorService threads = Executors.newCachedThreadPool()) {
            try {
                for (int i = 0; i < 3; i++) {
                    wal.append(Batch.of(0, ByteBuffer.allocate(100)));
                    wal.roll();
                }
                Future<?> trim = threads.submit(() -> {
                    wal.trimBefore(2);
                    return null;
                });
                assertThat(freeing.await(30, SECONDS))
                        .as("a deleted file is closed")
                        .isTrue();

                Future<Long> append = threads.submit(() -> wal.append(Batch.of(0, ByteBuffer.allocate(100))));
                assertThat(append.get(30, SECONDS)).isEqualTo(3);
                assertThat(trim).as("the trim returns when the space is free").isNotDone();
                freed.release();
                trim.get(30, SECONDS);
            } finally {
                freeing.countDown();
                freed.release();
            }
        }
    }
}
