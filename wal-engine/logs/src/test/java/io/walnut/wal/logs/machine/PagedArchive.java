package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.NullUnmarked;

/** A state that gets packs without their records, and pages its extents as a leader does. */
@NullUnmarked
abstract class PagedArchive {
    LogStateMachine state = new LogStateMachine();
    long nowMs = 1_800_000_000_000L;
    private long lsn;

    abstract void store(long lsn, ByteBuffer command) throws IOException;

    abstract ByteBuffer read(long lsn) throws IOException;

    Result apply(Command command) throws IOException {
        ByteBuffer bytes = command.encode();
        if (command instanceof Command.ChangePages) {
            store(lsn, bytes.duplicate());
        }
        return apply(lsn++, bytes, command);
    }

    Result apply(long at, ByteBuffer bytes, Command command) {
        return state.apply(at, bytes);
    }

    /** Creates logs with the ids from 1 on. Each has one batch with so many records that its extents never reach the end. */
    void create(int logs) throws IOException {
        apply(new Command.Upgrade(StateVersion.ARCHIVE_PAGES));
        for (long id = 1; id <= logs; id++) {
            apply(new Command.Configure(nowMs, "log-" + id, 0, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_BYTES, 1L)));
            apply(new Command.Append(
                    nowMs, List.of(new Command.AppendItem(id, 0, 0, 0, Integer.MAX_VALUE, 0, ByteBuffer.allocate(1)))));
        }
    }

    ExtentReader reader() {
        return new ExtentReader(state, this::read);
    }

    void page(PagePlanner planner) throws IOException {
        for (Optional<Command> next = planner.next(reader(), nowMs);
                next.isPresent();
                next = planner.next(reader(), nowMs)) {
            apply(next.get());
        }
        assertThat(planner.failure()).isEmpty();
    }

    List<Extent> extents(long logId) throws IOException {
        List<Extent> all = new ArrayList<>();
        for (List<Extent> some = reader().from(logId, 0);
                !some.isEmpty();
                some = reader().from(logId, all.getLast().toOffset())) {
            all.addAll(some);
        }
        return all;
    }
}
