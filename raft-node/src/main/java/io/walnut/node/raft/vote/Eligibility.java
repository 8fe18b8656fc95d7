package io.walnut.node.raft.vote;

import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.raft.vote.VotingRule.MembershipFacts;
import io.walnut.node.raft.vote.VotingRule.VoterFacts;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Gathers the facts for {@link VotingRule#eligibility}, and pauses Ratis's elections while this member may not stand. Thread-safe.
 */
public final class Eligibility {
    /** Controls whether Ratis lets the member stand for election. */
    @FunctionalInterface
    public interface Elections {
        /** Forbidding also ends a candidacy that has begun. */
        void allow(boolean allowed) throws IOException;
    }

    private final LostEntryDetector lostEntries;
    private final Supplier<MembershipFacts> membership;
    private final Supplier<DamageFacts> damage;
    private final Elections elections;

    /** What was last passed to {@link #elections}. Changed with this object's monitor held. */
    private volatile boolean allowed = true;

    /** The suppliers must not block. */
    public Eligibility(
            LostEntryDetector lostEntries,
            Supplier<MembershipFacts> membership,
            Supplier<DamageFacts> damage,
            Elections elections) {
        this.lostEntries = lostEntries;
        this.membership = membership;
        this.damage = damage;
        this.elections = elections;
    }

    /**
     * Reads the facts without a lock. The forfeiture must be read last: a member forfeits its vote before it stops being blank,
     * and before it drops damaged entries. In another order, a reader could miss both the old reason to abstain and the new one.
     */
    public VoterFacts facts() {
        return new VoterFacts(membership.get(), damage.get(), lostEntries.forfeiture());
    }

    /** Says why this member does not vote. Empty if it does. */
    public Optional<String> whyNoVote() {
        VotingRule rule = VotingRule.eligibility(facts());
        return rule.effect() == Effect.ABSTAIN ? Optional.of(rule.reason()) : Optional.empty();
    }

    /** Says why this member does not vote, or which acknowledged entries its leader has lost. Empty if all is well. */
    public Optional<String> problem() {
        return whyNoVote().or(lostEntries::contradiction);
    }

    /** Pauses or resumes elections now instead of within a second. The caller must not hold the division's lock. */
    public void reconsider() throws IOException {
        if (lostEntries.isOpen() && allowed != mayStand()) {
            enforce();
        }
    }

    /** Also repeats a pause that is in force, because Ratis may have made the member a candidate in the meantime. */
    synchronized void enforce() throws IOException {
        boolean mayStand = mayStand();
        if (!mayStand || !allowed) {
            elections.allow(mayStand);
        }
        allowed = mayStand;
    }

    private boolean mayStand() {
        return VotingRule.eligibility(facts()).effect() == Effect.VOTE_AND_STAND;
    }
}
