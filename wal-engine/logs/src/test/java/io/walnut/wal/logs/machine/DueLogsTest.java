package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.LogsByName;
import java.io.ByteArrayInputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class DueLogsTest {
    private static final int LOGS = 100 * LogsById.PAGE;

    private final LogsById byId = new LogsById(new Images());
    private final DueLogs due = new DueLogs(byId);
    private final Map<Long, Long> dueMs = new HashMap<>();
    private int examined;

    private List<Long> search(long nowMs) {
        examined = 0;
        return due.search(nowMs, Rewinds.NONE, log -> {
            examined++;
            return dueMs.getOrDefault(log.id, DueLogs.NEVER);
        });
    }

    @Test
    void aSearchExaminesOnlyThePagesOfLogsThatChangedOrAreDue() {
        for (long id = 0; id < LOGS; id++) {
            byId.put(new LogState(id, LogsByName.bytes("log-" + id), 0));
            dueMs.put(id, 1_000 + id);
        }
        assertThat(search(0)).isEmpty();
        assertThat(examined).isEqualTo(LOGS);

        assertThat(search(999)).isEmpty();
        assertThat(examined).isZero();

        dueMs.put(5_000L, 0L);
        due.changed(5_000);
        assertThat(search(1_001)).containsExactly(0L, 1L, 5_000L);
        assertThat(examined).isEqualTo(2 * LogsById.PAGE);

        assertThat(search(1_001)).as("nothing was done about them").containsExactly(0L, 1L, 5_000L);
    }

    @Test
    void anIndexThatHasSearchedBeforeFindsWhatANewOneFinds() throws Exception {
        long seed = Long.getLong("walnut.seed", 20_261_227);
        var random = new Random(seed);
        var model = new NaiveLogs();
        var state = new LogStateMachine();
        long nowMs = 0;
        int found = 0;
        for (int lsn = 0; lsn < 3_000; lsn++) {
            Command command = lsn == 0
                    ? new Command.Upgrade(StateVersion.latest())
                    : LogStateMachineModelTest.command(random, model);
            Result _ = model.apply(lsn, command);
            Result _ = state.apply(lsn, command.encode());
            for (int i = 0; i < 2; i++) {
                nowMs = random.nextInt(100) == 0 ? model.timeMs() : nowMs + random.nextInt(3_000);
                LogStateMachine fresh =
                        LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
                assertThat(state.retention().due(nowMs))
                        .as("seed %d, LSN %d", seed, lsn)
                        .isEqualTo(fresh.retention().due(nowMs));
                assertThat(state.compactions().due(nowMs))
                        .as("seed %d, LSN %d", seed, lsn)
                        .isEqualTo(fresh.compactions().due(nowMs));
                found += fresh.retention().due(nowMs).size();
            }
        }
        assertThat(found).isPositive();
    }

    @Test
    void aCompactionIsNotDueBeforeItsDueTime() {
        var random = new Random(Long.getLong("walnut.seed", 20_261_227));
        for (int i = 0; i < 20_000; i++) {
            long end = random.nextInt(40_000);
            var last = new Compaction(
                    Compaction.NONE.removed(),
                    random.nextBoolean() ? end : random.nextLong(end + 1),
                    random.nextInt(600_000),
                    random.nextBoolean() ? Compaction.NEVER : random.nextInt(600_000));
            long nowMs = random.nextInt(600_000);
            long laterMs = nowMs + random.nextInt(300_000);
            if (last.isDue(0, end, laterMs)) {
                assertThat(last.dueMs(0, end, nowMs))
                        .as("%s at %d", last, nowMs)
                        .isLessThanOrEqualTo(laterMs);
            } else if (!last.isDue(0, end, nowMs)) {
                assertThat(last.dueMs(0, end, nowMs))
                        .as("%s at %d", last, nowMs)
                        .isGreaterThan(nowMs);
            }
        }
    }
}
