package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.wal.LsnRange;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;

/** Deletes the dropped segments whose entries the log has again, or no longer needs. The files are its only state. */
record DroppedSegmentsJob(MemberStore store) implements Job {
    @Override
    public void step(long now) throws IOException {
        // The order matters. A file is listed only after its snapshot has become the latest, and that snapshot
        // counts as unchecked before it is applied.
        List<DroppedSegments.Kept> files = new DroppedSegments(store.directory()).list();
        long applied = store.applied();
        if (applied < store.snapshotIndex() || store.damage().uncheckedLogs() > 0) {
            return;
        }
        for (DroppedSegments.Kept file : files) {
            LsnRange entries = file.entries();
            if (entries.to() <= applied + 1 && store.damage().firstFrom(entries.from()) >= entries.to()) {
                Files.deleteIfExists(file.path());
            }
        }
    }
}
