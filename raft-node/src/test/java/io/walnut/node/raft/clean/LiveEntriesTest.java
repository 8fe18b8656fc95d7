package io.walnut.node.raft.clean;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class LiveEntriesTest {
    private static final long WINDOW = LiveEntries.WINDOW;
    private static final List<Long> LIVE = List.of(5L, WINDOW - 1, WINDOW, 7 * WINDOW + 3);
    private static final long FLOOR = 8 * WINDOW;

    private final LogsState state = new LogsState();

    LiveEntriesTest() {
        apply(0, new Command.Create(0, "log", LogSettings.KEEP_ALL));
        var item = new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1));
        LIVE.forEach(lsn -> apply(lsn, new Command.Append(0, List.of(item))));
    }

    private void apply(long lsn, Command command) {
        ByteBuffer _ = state.apply(lsn, command.encode());
    }

    @Test
    void entriesAreFoundAcrossWindowsAndAllFromTheFloorOnCount() {
        LiveEntries live = new LiveEntries(state, FLOOR, List.of());
        List<Long> found = new ArrayList<>();
        for (long index = live.next(0, FLOOR + 2); index < FLOOR + 2; index = live.next(index + 1, FLOOR + 2)) {
            found.add(index);
        }
        assertThat(found).containsExactly(5L, WINDOW - 1, WINDOW, 7 * WINDOW + 3, FLOOR, FLOOR + 1);
        assertThat(live.contains(5)).isTrue();
        assertThat(live.contains(6)).isFalse();
    }

    @Test
    void aStepDoesNotGrowWithTheNumberOfSegments() {
        Part full = new Part(new LsnRange(0, 250_000), 64 << 20, false);
        assertThat(LiveEntries.stepSize(Collections.nCopies(100_000, full))).isEqualTo(8);
    }
}
