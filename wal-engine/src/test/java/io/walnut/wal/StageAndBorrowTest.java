package io.walnut.wal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StageAndBorrowTest {
    private static final WalOptions OPTIONS =
            WalOptions.defaults().withSizes(2 << 20, 256 << 10, 1 << 20).withPastPageCache(false);

    @TempDir
    Path directory;

    private static ByteBuffer payload(long lsn) {
        return ByteBuffer.wrap(
                ("record " + lsn).repeat(lsn % 100 == 0 ? 10_000 : 1).getBytes(UTF_8));
    }

    @Test
    void stagedRecordsInReservedSegmentsAreAllThereAfterReopening() throws IOException {
        try (Wal wal = Wal.open(directory, OPTIONS)) {
            for (long lsn = 0; lsn < 2_000; lsn++) {
                assertThat(wal.stage(Batch.of(0, payload(lsn)))).isEqualTo(lsn);
                if (lsn % 2 == 0) {
                    wal.awaitDurable(lsn);
                }
            }
        }
        try (Wal wal = Wal.open(directory, OPTIONS)) {
            for (long lsn = 0; lsn < 2_000; lsn++) {
                assertThat(wal.read(lsn).payload()).isEqualTo(payload(lsn));
            }
        }
    }

    @Test
    void aBorrowedRecordOutlivesATrim() throws IOException {
        List<Runnable> release = new ArrayList<>();
        try (Wal wal = Wal.open(directory, OPTIONS)) {
            wal.append(Batch.of(0, payload(0)));
            assertThat(wal.borrow(0, release::add)).isEqualTo(payload(0));
            assertThat(release).isEmpty();
            wal.roll();
            ByteBuffer view = wal.borrow(0, release::add);
            wal.append(Batch.of(0, payload(1)));
            wal.trimBefore(1);
            wal.roll();
            assertThat(view.isDirect()).isTrue();
            assertThat(view).isEqualTo(payload(0));
            assertThat(release).hasSize(1);
            release.forEach(Runnable::run);
        }
    }
}
