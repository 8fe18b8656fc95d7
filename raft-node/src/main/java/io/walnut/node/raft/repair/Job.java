package io.walnut.node.raft.repair;

import java.io.IOException;

/** One kind of work of a {@link MaintenanceLoop}. Only the loop's thread may use a job, unless a method says otherwise. */
@FunctionalInterface
interface Job {
    /**
     * Does a bounded part of what is due. May wait for the disk and for other members. After a failure, the job is in a state from which a
     * later step can continue.
     *
     * @param now the time of the {@link JobClock}
     */
    void step(long now) throws IOException;
}
