package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import java.io.IOException;
import java.util.List;

/**
 * Takes a snapshot when the member becomes the only voter, or stops being it. A starting member must know whether it has others to repair
 * from before it opens the log, so it reads that from the snapshot.
 */
final class VotersJob implements Job {
    private enum State {
        STARTS_ALONE,
        STARTS_WITH_OTHERS
    }

    private final MemberStore store;
    private State state;

    VotersJob(MemberStore store) {
        this.store = store;
        this.state = store.damage().isRepairable() ? State.STARTS_WITH_OTHERS : State.STARTS_ALONE;
    }

    @Override
    public void step(long now) throws IOException {
        State wanted = store.raft()
                .appliedVoters()
                .map(voters ->
                        voters.equals(List.of(store.raft().id())) ? State.STARTS_ALONE : State.STARTS_WITH_OTHERS)
                .orElse(state);
        if (wanted != state) {
            long _ = store.replaceSnapshots();
            state = wanted;
        }
    }
}
