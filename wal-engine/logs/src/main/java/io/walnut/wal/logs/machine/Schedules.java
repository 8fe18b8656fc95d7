package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.List;

/** For each background job, the logs that may be due for it. */
final class Schedules {
    final DueLogs retention;
    final DueLogs compaction;
    final DueLogs deadLetters;
    final DueLogs archiving;
    final DueLogs paging;
    private final List<DueLogs> all;

    Schedules(LogsById byId) {
        retention = new DueLogs(byId);
        compaction = new DueLogs(byId);
        deadLetters = new DueLogs(byId);
        archiving = new DueLogs(byId);
        paging = new DueLogs(byId);
        all = List.of(retention, compaction, deadLetters, archiving, paging);
    }

    void changed(LogState log) {
        if (log.hasExtras()) { // otherwise it has no settings
            for (DueLogs due : all) {
                due.changed(log.id);
            }
        }
    }

    void allChanged() {
        all.forEach(DueLogs::allChanged);
    }
}
