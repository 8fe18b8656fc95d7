package io.walnut.node.raft.repair;

import static io.walnut.node.raft.repair.JobClock.SECOND;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;

/** Replaces snapshots that are damaged or link to replaced files, and keeps the spare copy of the image. */
final class SnapshotJob implements Job {
    private static final long CHECK_EVERY = 5 * SECOND;

    private enum State {
        LINKS_CHECKED,
        /** Another job may have replaced a file that a snapshot links to. */
        LINKS_IN_DOUBT
    }

    private final MemberStore store;
    private final SnapshotFiles files;
    private State state = State.LINKS_CHECKED;
    private long checkAt;

    SnapshotJob(MemberStore store, SnapshotFiles files) {
        this.store = store;
        this.files = files;
    }

    @Override
    public void step(long now) throws IOException {
        if (now < checkAt) {
            return;
        }
        checkAt = now + CHECK_EVERY;
        // A scrub or repair is not complete while another thread is still replacing the snapshots.
        if (store.snapshots().isOutdated()
                || IndexRepair.files(store).filter(IndexMaintenance::needsImage).isPresent()
                || (state == State.LINKS_IN_DOUBT && (store.snapshots().remainsOutdated() || files.haveOldLinks()))) {
            renew();
        }
        state = State.LINKS_CHECKED;
        if (!files.keepSpare()) {
            renew();
        }
    }

    void filesChanged() {
        state = State.LINKS_IN_DOUBT;
        checkAt = 0;
    }

    /** Verifies the images now, and the links in the next step. */
    void verify() throws IOException {
        filesChanged();
        if (!files.areGood()) {
            renew();
        }
    }

    private void renew() throws IOException {
        store.snapshots().outdate();
        long _ = store.replaceSnapshots();
    }
}
