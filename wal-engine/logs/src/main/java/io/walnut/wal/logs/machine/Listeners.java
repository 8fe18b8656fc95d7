package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.index.Chunk;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Passes changes on to the listeners of the state. */
final class Listeners {
    final List<LogStateMachine.Listener> all = new CopyOnWriteArrayList<>();
    private final AppliedPosition applied;

    Listeners(AppliedPosition applied) {
        this.applied = applied;
    }

    void changed(long logId) {
        for (LogStateMachine.Listener listener : all) {
            listener.changed(logId);
        }
    }

    void announce(NameChange.Kind kind, String name, int partitions) {
        var change = new NameChange(applied.begunLsn(), kind, name, partitions);
        all.forEach(listener -> listener.nameChanged(change));
    }

    void removed(Chunk batch) {
        for (LogStateMachine.Listener listener : all) {
            listener.removed(batch.lsn, batch.bytes);
        }
    }
}
