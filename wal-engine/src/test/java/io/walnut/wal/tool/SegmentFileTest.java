package io.walnut.wal.tool;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentFileTest {
    private Path segment;

    @BeforeEach
    void write(@TempDir Path log, @TempDir Path links) throws IOException {
        try (Wal wal = Wal.open(log, WalOptions.defaults())) {
            for (int lsn = 0; lsn < 3; lsn++) {
                wal.append(Batch.of(7, ISO_8859_1.encode("record-" + lsn)));
            }
            segment = wal.checkpoint(links).segments().getFirst().path();
        }
    }

    @Test
    void theRecordsAroundADamagedOneAreFound() throws IOException {
        Files.writeString(segment, Files.readString(segment, ISO_8859_1).replace("record-1", "record-!"), ISO_8859_1);

        try (SegmentFile.Reader reader = SegmentFile.open(segment)) {
            assertThat(reader.find(0)).hasValue(new WalRecord(0, 7, ISO_8859_1.encode("record-0")));
            assertThat(reader.find(1)).isEmpty();
            assertThat(reader.find(2)).hasValue(new WalRecord(2, 7, ISO_8859_1.encode("record-2")));
            assertThat(reader.find(3)).isEmpty();
        }
        assertThatThrownBy(() -> SegmentFile.verify(segment)).isInstanceOf(WalCorruptException.class);
    }

    @Test
    void aRecordOutlivesItsReader() throws IOException {
        SegmentFile.Reader reader = SegmentFile.open(segment);
        WalRecord record = reader.find(1).orElseThrow();
        reader.close();
        reader.close();

        assertThat(ISO_8859_1.decode(record.payload()).toString()).isEqualTo("record-1");
        assertThatThrownBy(() -> reader.find(1)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void aFileWithoutItsTrailerIsRefused() throws IOException {
        Files.writeString(segment, Files.readString(segment, ISO_8859_1).substring(0, 8192), ISO_8859_1);

        assertThatThrownBy(() -> SegmentFile.open(segment)).isInstanceOf(WalCorruptException.class);
    }
}
