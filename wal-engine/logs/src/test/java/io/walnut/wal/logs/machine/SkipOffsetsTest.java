package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.SkipOffsets;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SkipOffsetsTest {
    private static final long FAR = 1L << 40;

    private final IndexWithFiles logs;

    SkipOffsetsTest() throws IOException {
        logs = new IndexWithFiles(2);
        logs.apply(new Command.Create(0, "a"));
    }

    @Test
    void gapsOfAnySizeSurviveRestarts() throws Exception {
        List<Long> offsets = new ArrayList<>();
        for (long end = 0; offsets.size() < 8; end += FAR + 1) {
            logs.apply(new SkipOffsets(1, end, end + FAR, 0, 0));
            logs.restart();
            logs.apply(
                    new Command.Append(5, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1)))));
            offsets.add(end + FAR);
            logs.maintain();
        }
        assertThat(logs.state.batches().fileCount()).isPositive();
        logs.apply(new Command.Trim("a", 1, 7));
        logs.restart();
        assertThat(logs.state.batches().locate(1, 7, 100))
                .extracting(BatchLocation::baseOffset)
                .isEqualTo(offsets);
        assertThat(logs.state
                        .batches()
                        .span(1, 7, 1)
                        .orElseThrow()
                        .compaction()
                        .removed()
                        .skip(7))
                .isEqualTo(FAR);
    }

    @Test
    void aSkipNeedsTheEndAndTheEpochOfItsLog() {
        assertThat(logs.refusal(new SkipOffsets(1, 0, 5, 0, 9))).isNull();
        assertThat(logs.refusal(new SkipOffsets(2, 5, 6, 9, 9))).isEqualTo(Reason.LOG_NOT_FOUND);
        assertThat(logs.refusal(new SkipOffsets(1, 5, 6, 10, 10))).isEqualTo(Reason.FENCED);
        assertThat(logs.refusal(new SkipOffsets(1, 0, 6, 9, 9))).isEqualTo(Reason.OFFSET_MISMATCH);
        assertThat(logs.refusal(new SkipOffsets(1, 5, 4, 9, 9))).isEqualTo(Reason.MALFORMED);
        assertThat(logs.refusal(new SkipOffsets(1, 5, Long.MAX_VALUE, 9, 9))).isEqualTo(Reason.MALFORMED);
        logs.apply(new Command.Seal("a", 1));
        assertThat(logs.refusal(new SkipOffsets(1, 5, 6, 9, 9))).isEqualTo(Reason.LOG_SEALED);
        assertThat(logs.refusal(new SkipOffsets(1, 5, 5, 9, 2))).isNull();
        assertThat(logs.state.logs().writerEpoch(1)).isEqualTo(2);
        assertThat(logs.state.logs().describe(1).orElseThrow().endOffset()).isEqualTo(5);
    }
}
