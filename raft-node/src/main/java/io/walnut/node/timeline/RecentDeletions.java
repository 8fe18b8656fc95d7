package io.walnut.node.timeline;

import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;

/** Collects the deletions and undeletes that this node applies between two observations. Thread-safe. */
final class RecentDeletions implements LogStateMachine.Listener {
    /** Further ones are only counted. */
    static final int MAX_LISTED = 10;

    private final InstantSource clock;

    // Guarded by this.
    private final List<Timeline.Event> events = new ArrayList<>();
    private long afterIndex = Long.MAX_VALUE;
    private int unlisted;

    RecentDeletions(InstantSource clock) {
        this.clock = clock;
    }

    /**
     * Begins to collect after the first commit index that it gets. A node that starts applies earlier entries too, but does not know when
     * they were made.
     */
    synchronized void noteCommitted(long index) {
        afterIndex = Math.min(afterIndex, index);
    }

    @Override
    public synchronized void nameChanged(NameChange change) {
        if (change.lsn() <= afterIndex) {
            return;
        }
        if (events.size() == MAX_LISTED) {
            unlisted++;
            return;
        }
        String text = (change.partitions() == 0 ? "A log" : "A topic")
                + switch (change.kind()) {
                    case DELETED -> " was deleted";
                    case DELETED_FOR_GOOD -> " was deleted for good";
                    case UNDELETED -> " was undeleted";
                };
        String kind = change.kind() == NameChange.Kind.UNDELETED ? Timeline.Event.UNDELETED : Timeline.Event.DELETED;
        events.add(new Timeline.Event(clock.millis(), kind, "", text, change.name()));
    }

    /** Returns the events since the last call. */
    synchronized List<Timeline.Event> take() {
        if (unlisted > 0) {
            events.add(new Timeline.Event(
                    events.getLast().timeMs(),
                    Timeline.Event.DELETED,
                    "",
                    "Logs or topics were deleted or undeleted " + unlisted
                            + (unlisted == 1 ? " more time" : " more times")));
        }
        List<Timeline.Event> taken = List.copyOf(events);
        events.clear();
        unlisted = 0;
        return taken;
    }
}
