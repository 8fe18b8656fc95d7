package io.walnut.node.raft.vote;

import org.apache.ratis.server.impl.MemberSeam.VoteRequestFacts;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * The decision table for "may this node vote?". Each constant is a row. Each static method asks one question: it takes facts and
 * returns the first row that matches them. The methods are pure functions; their callers gather the facts and carry out the
 * row's {@link Effect}.
 *
 * <p>Raft is safe only if a voter remembers every entry that it has acknowledged and every vote that it has given. Most rows keep a
 * member that may have forgotten either from helping to elect a leader that lacks acknowledged records. The others prevent Ratis
 * from leaving a healthy majority without a leader. {@code docs/internals/voting.md} gives the reason for each row.
 *
 * <p>A pre-vote is treated like a vote unless a row says otherwise.
 */
public enum VotingRule {
    // eligibility
    LOST_ENTRIES(
            Effect.ABSTAIN,
            "this node has lost acknowledged entries; it does not vote until it has caught up with a leader"),
    MAY_LACK_ENTRIES(
            Effect.ABSTAIN,
            "this node may lack acknowledged entries; it does not vote until it has caught up with a leader"),
    DAMAGED_LOG(
            Effect.ABSTAIN,
            "this node has damaged entries; it does not vote until it has fetched them from another member"),
    EMPTY_LOG(
            Effect.ABSTAIN,
            "this node has an empty log; it does not vote until it has caught up with a leader that the other members elect"),
    EMPTY_LOG_JOINING(
            Effect.ABSTAIN,
            EMPTY_LOG.reason + ". A cluster that has never run must first start without cluster.join: always"),
    DAMAGED_LOG_WITHOUT_COPY(Effect.VOTE_ONLY),
    NOT_A_VOTER(Effect.VOTE_ONLY),
    ELIGIBLE(Effect.VOTE_AND_STAND),

    // checkDirectory
    SINGLE_NODE_DIRECTORY(Effect.REFUSE_TO_START),
    OLD_TERM_ALONE(Effect.REFUSE_TO_START),
    OLD_TERM(Effect.FORFEIT_VOTE),
    TERM_MATCHES_LOG(Effect.CONTINUE),

    // checkWatermark
    WATERMARK_REACHED(Effect.CONTINUE),
    WATERMARK_MISSED(Effect.FORFEIT_VOTE),
    WATERMARK_DAMAGED_ALONE(Effect.REFUSE_TO_START),
    WATERMARK_MISSED_ALONE(Effect.REFUSE_TO_START),

    // askForVotes
    OTHERS_NOT_POLLED(Effect.REFUSE),
    MAY_NOT_STAND(Effect.REFUSE),
    MAY_STAND(Effect.CONTINUE),

    // admitUnknownNode
    UNKNOWN_NODE(Effect.REFUSE),
    MISSED_JOIN(Effect.CONTINUE),

    // answerCandidate
    FOREIGN_CANDIDATE(Effect.REFUSE),
    BLANK_VOTER(Effect.REFUSE),
    ABSTAINING_VOTER(Effect.REFUSE),
    EMPTY_CANDIDATE(Effect.REFUSE),
    ACCEPTABLE_CANDIDATE(Effect.CONTINUE),

    // grantVote
    MISSED_PROMOTION(Effect.GRANT_VOTE),
    ORDINARY_VOTE(Effect.LEAVE_TO_RATIS),

    // countVote
    FIRST_ELECTION_AFTER_PROMOTION(Effect.COUNT_VOTE),
    ORDINARY_COUNT(Effect.LEAVE_TO_RATIS),

    // answerForeignLeader
    OWN_DIRECTORY_IS_FOREIGN(Effect.STOP_NODE),
    FOREIGN_LEADER(Effect.REFUSE),

    // followFirstLeader
    BOOTSTRAP_LEADER(Effect.CONTINUE),
    LEADER_OF_TWO(Effect.FORFEIT_VOTE),
    UNCONFIRMED_LEADER(Effect.FORFEIT_VOTE_AND_CONFIRM),

    // checkLeaderEntry
    LEADER_OF_OLDER_TERM(Effect.LEAVE_TO_RATIS),
    DIVERGED_LEADER(Effect.STOP_NODE),
    LEADER_ENTRY_FITS(Effect.CONTINUE),

    // checkFingerprint
    TERM_USED_TWICE(Effect.STOP_NODE),
    SAME_TERM(Effect.CONTINUE),

    // checkLeaderRecord
    RESTORED_DIRECTORY(Effect.FORFEIT_VOTE),
    LEADER_RECORD_MATCHES(Effect.CONTINUE),

    // regainVote
    DEPOSED_LEADER(Effect.ABSTAIN),
    NO_ENTRY_OF_TERM(Effect.ABSTAIN),
    CURRENT_LEADER(Effect.REGAIN_VOTE);

    /** What the caller must do. */
    public enum Effect {
        /** Goes on with the start or the request. */
        CONTINUE,
        REFUSE_TO_START,
        STOP_NODE,
        /** Durably gives up the vote until the member has caught up with a leader. */
        FORFEIT_VOTE,
        /** Also answers the leader only after a majority has confirmed that it still leads. */
        FORFEIT_VOTE_AND_CONFIRM,
        /** Takes the vote back as soon as the log durably holds the leader's last entry. */
        REGAIN_VOTE,
        /** Neither votes nor stands for election, and refuses to take over leadership. */
        ABSTAIN,
        /** Votes, but does not stand for election. */
        VOTE_ONLY,
        VOTE_AND_STAND,
        /** Fails the request. Ratis does not see it, so the term does not change. */
        REFUSE,
        /** Grants a vote that Ratis would refuse. */
        GRANT_VOTE,
        /** Counts a vote even if the voter's log is empty. */
        COUNT_VOTE,
        LEAVE_TO_RATIS
    }

    /** May this member vote, and may it stand for election? */
    public static VotingRule eligibility(VoterFacts self) {
        if (self.forfeiture != Forfeiture.NONE) {
            return self.forfeiture == Forfeiture.ENTRIES_LOST ? LOST_ENTRIES : MAY_LACK_ENTRIES;
        }
        if (self.damage.preventsVoting()) {
            return DAMAGED_LOG;
        }
        MembershipFacts membership = self.membership;
        if (membership.startedEmpty && membership.blank && !membership.mayBootstrap()) {
            return membership.groupExists ? EMPTY_LOG : EMPTY_LOG_JOINING;
        }
        if (self.damage.preventsLeading()) {
            return DAMAGED_LOG_WITHOUT_COPY;
        }
        return membership.voter ? ELIGIBLE : NOT_A_VOTER;
    }

    // ---- at start

    /** Does the directory fit the configuration file, and does the stored term fit the log? */
    public static VotingRule checkDirectory(DirectoryFacts directory) {
        if (directory.isAlone() && directory.listsOthers && directory.neverHadOthers) {
            return SINGLE_NODE_DIRECTORY;
        }
        if (directory.termBehindLog) {
            return directory.isAlone() ? OLD_TERM_ALONE : OLD_TERM;
        }
        return TERM_MATCHES_LOG;
    }

    /**
     * Does the log still hold what this member has acknowledged?
     *
     * @param alone see {@link DirectoryFacts#isAlone}
     */
    static VotingRule checkWatermark(WatermarkState watermark, boolean alone) {
        if (watermark == WatermarkState.REACHED) {
            return WATERMARK_REACHED;
        }
        if (!alone) {
            return WATERMARK_MISSED;
        }
        return watermark == WatermarkState.DAMAGED ? WATERMARK_DAMAGED_ALONE : WATERMARK_MISSED_ALONE;
    }

    // ---- elections

    /**
     * May this member send the request for a vote that Ratis has created?
     *
     * @param pollPending whether it is blank, and has not yet asked the other nodes whether the Raft group exists
     */
    public static VotingRule askForVotes(VoterFacts self, boolean pollPending) {
        if (pollPending) {
            return OTHERS_NOT_POLLED;
        }
        return eligibility(self).effect == Effect.VOTE_AND_STAND ? MAY_STAND : MAY_NOT_STAND;
    }

    /**
     * With TLS: may a node that is neither a known member nor the leader take part?
     *
     * @param electionRequest whether it asks for a vote or sends a leader's request
     * @param sameHistory whether it names the history id in this member's log
     */
    public static VotingRule admitUnknownNode(boolean hasLeader, boolean electionRequest, boolean sameHistory) {
        return !hasLeader && electionRequest && sameHistory ? MISSED_JOIN : UNKNOWN_NODE;
    }

    /** May this member consider voting for this candidate? */
    public static VotingRule answerCandidate(VoterFacts self, CandidateFacts candidate) {
        if (candidate.foreign) {
            return FOREIGN_CANDIDATE;
        }
        if (self.membership.blank && !candidate.bootstrapping && !candidate.emptyLog) {
            return BLANK_VOTER;
        }
        if (eligibility(self).effect == Effect.ABSTAIN) {
            return ABSTAINING_VOTER;
        }
        if (self.membership.promotedGroup && candidate.emptyLog) {
            return EMPTY_CANDIDATE;
        }
        return ACCEPTABLE_CANDIDATE;
    }

    /** Who answers an acceptable candidate? The caller holds the division's lock until the vote is stored. */
    public static VotingRule grantVote(VoteRequestFacts request) {
        return !request.knownVoter()
                        && !request.hasLeader()
                        && (request.preVote() || request.newerTerm())
                        && request.newerLog()
                ? MISSED_PROMOTION
                : ORDINARY_VOTE;
    }

    /**
     * Whose votes does this candidate count?
     *
     * @param justPromoted whether its commit index is still the one at which its directory was promoted or restored
     */
    public static VotingRule countVote(boolean justPromoted) {
        return justPromoted ? FIRST_ELECTION_AFTER_PROMOTION : ORDINARY_COUNT;
    }

    // ---- requests of a leader

    /**
     * A leader has another history. Which of the two directories is the wrong one?
     *
     * @param historyCommitted whether the leader's history id is final
     * @param hasFollowed whether this member has answered a leader since it started
     */
    public static VotingRule answerForeignLeader(
            boolean historyCommitted, boolean onlyVoter, boolean hasFollowed, boolean hasLeader) {
        return historyCommitted && (onlyVoter || (!hasFollowed && !hasLeader))
                ? OWN_DIRECTORY_IS_FOREIGN
                : FOREIGN_LEADER;
    }

    /**
     * A blank member hears from a leader. May it keep its vote?
     *
     * @param bootstrapping whether the leader knows of no committed entry
     * @param votedForLeader whether this member's stored vote is for that leader in that term
     * @param voters the number of voters in the group
     */
    public static VotingRule followFirstLeader(
            MembershipFacts membership, boolean bootstrapping, boolean votedForLeader, int voters) {
        if ((bootstrapping && membership.mayBootstrap()) || votedForLeader) {
            return BOOTSTRAP_LEADER;
        }
        return voters <= 2 ? LEADER_OF_TWO : UNCONFIRMED_LEADER;
    }

    /**
     * A leader names an entry of its log. Can that log also hold the last entry that this member has committed? Terms never decrease
     * along a log.
     *
     * @param entry of term 0 if the request names none
     */
    static VotingRule checkLeaderEntry(long ownTerm, TermIndex committed, long leaderTerm, TermIndex entry) {
        if (leaderTerm < ownTerm) {
            return LEADER_OF_OLDER_TERM;
        }
        boolean tooNew = entry.getIndex() <= committed.getIndex() && entry.getTerm() > committed.getTerm();
        boolean tooOld = entry.getIndex() >= committed.getIndex() && entry.getTerm() < committed.getTerm();
        return entry.getTerm() > 0 && (tooNew || tooOld) ? DIVERGED_LEADER : LEADER_ENTRY_FITS;
    }

    /** A leader describes the first entries of a term. Are they the ones that this member has committed? */
    static VotingRule checkFingerprint(TermFingerprint own, TermFingerprint leaders) {
        return own.contradicts(leaders) ? TERM_USED_TWICE : SAME_TERM;
    }

    /**
     * A new leader remembers an entry that this member has acknowledged. May the member keep its vote?
     *
     * @param holdsEntry whether that entry is durable in this member's log, or covered by its snapshot
     */
    static VotingRule checkLeaderRecord(boolean holdsEntry) {
        return holdsEntry ? LEADER_RECORD_MATCHES : RESTORED_DIRECTORY;
    }

    /** This member has forfeited its vote. Does it get the vote back by reaching the last entry of this leader's log? */
    static VotingRule regainVote(long ownTerm, long leaderTerm, long lastEntryTerm) {
        if (leaderTerm < ownTerm) {
            return DEPOSED_LEADER;
        }
        return lastEntryTerm == leaderTerm ? CURRENT_LEADER : NO_ENTRY_OF_TERM;
    }

    // ---- facts

    /**
     * What a member finds in its directory at start.
     *
     * @param onlyVoter whether it is the only voter in the latest configuration in its log
     * @param listsOthers whether {@code cluster.peers} is anything but this node alone
     * @param mustJoin see {@link MembershipFacts}
     * @param forfeited whether it had forfeited its vote when it stopped
     * @param neverHadOthers whether its group is known never to have had a second member
     * @param termBehindLog whether the stored term is older than the term of its last entry
     */
    public record DirectoryFacts(
            boolean onlyVoter,
            boolean listsOthers,
            boolean mustJoin,
            boolean forfeited,
            boolean neverHadOthers,
            boolean termBehindLog) {
        /**
         * Whether no other voter could send lost entries again. A member that catches up passes through old configurations, in
         * which it may have been the only voter; that does not count.
         */
        public boolean isAlone() {
            return onlyVoter && !((listsOthers || mustJoin) && forfeited);
        }
    }

    /** How the log compares with the {@link AckWatermark} at start. A missing file counts as reached. */
    enum WatermarkState {
        REACHED,
        NOT_REACHED,
        /** The member had forfeited its vote, and had not caught up when it stopped. */
        FORFEITED,
        DAMAGED
    }

    /** Whether a member has forfeited its vote. */
    public enum Forfeiture {
        NONE,
        /** Its watermark names an entry that it had acknowledged. */
        ENTRIES_LOST,
        /** It does not know what it had acknowledged. */
        ENTRIES_UNKNOWN
    }

    /**
     * A member's place in its group.
     *
     * @param voter whether it is a voter in the latest configuration in its own log
     * @param startedEmpty whether it started with neither entries nor a snapshot
     * @param blank whether it started empty or without its latest term and vote, and has neither led nor followed since
     * @param mustJoin whether {@code cluster.join} is {@code always}, or {@code cluster.peers} does not list this node
     * @param groupExists whether another node has shown that the group exists already
     * @param promotedGroup whether the group is {@link RaftGroupKind#PROMOTED}
     */
    public record MembershipFacts(
            boolean voter,
            boolean startedEmpty,
            boolean blank,
            boolean mustJoin,
            boolean groupExists,
            boolean promotedGroup) {
        /** A promoted group has entries before its first election, and no empty candidate can win in it. */
        boolean mayBootstrap() {
            return !mustJoin && (!groupExists || promotedGroup);
        }
    }

    /**
     * The damage in a member's log.
     *
     * @param damaged whether some entries cannot be read
     * @param repairable whether there are other members to repair them from
     * @param repairTried whether a repair has been tried since the last damage was found
     * @param coveredBySnapshot whether all damaged entries are applied and covered by a snapshot
     * @param othersAnswered whether that repair reached other members
     */
    public record DamageFacts(
            boolean damaged,
            boolean repairable,
            boolean repairTried,
            boolean coveredBySnapshot,
            boolean othersAnswered,
            boolean hasLeader) {
        public static final DamageFacts NONE = new DamageFacts(false, false, false, false, false, false);

        /**
         * Damage that a snapshot covers counts only until a repair has been tried. Raft no longer needs these entries, and one
         * record that is lost on all members must not stop all elections.
         */
        boolean preventsLeading() {
            return damaged && repairable && !(repairTried && coveredBySnapshot);
        }

        /** If no member has a copy and there is no leader, only a new leader can help, so the member votes. */
        boolean preventsVoting() {
            return preventsLeading() && !(repairTried && othersAnswered && !hasLeader);
        }
    }

    /** Everything about this member that decides whether it may vote and stand for election. */
    public record VoterFacts(MembershipFacts membership, DamageFacts damage, Forfeiture forfeiture) {}

    /**
     * What a request for a vote says about the candidate.
     *
     * @param foreign whether it names another history id than this member's
     * @param bootstrapping whether it knows of no committed entry, or has just been promoted
     */
    public record CandidateFacts(boolean foreign, boolean bootstrapping, boolean emptyLog) {}

    private final Effect effect;
    private final String reason;

    VotingRule(Effect effect) {
        this(effect, "");
    }

    VotingRule(Effect effect, String reason) {
        this.effect = effect;
        this.reason = reason;
    }

    public Effect effect() {
        return effect;
    }

    /** For a row of {@link #eligibility} that abstains, tells the operator why. Empty for all other rows. */
    public String reason() {
        return reason;
    }
}
