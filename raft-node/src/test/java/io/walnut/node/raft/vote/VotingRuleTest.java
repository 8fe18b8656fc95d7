package io.walnut.node.raft.vote;

import static io.walnut.node.raft.vote.VotingRule.admitUnknownNode;
import static io.walnut.node.raft.vote.VotingRule.answerCandidate;
import static io.walnut.node.raft.vote.VotingRule.answerForeignLeader;
import static io.walnut.node.raft.vote.VotingRule.askForVotes;
import static io.walnut.node.raft.vote.VotingRule.checkDirectory;
import static io.walnut.node.raft.vote.VotingRule.checkLeaderEntry;
import static io.walnut.node.raft.vote.VotingRule.checkLeaderRecord;
import static io.walnut.node.raft.vote.VotingRule.checkWatermark;
import static io.walnut.node.raft.vote.VotingRule.countVote;
import static io.walnut.node.raft.vote.VotingRule.eligibility;
import static io.walnut.node.raft.vote.VotingRule.followFirstLeader;
import static io.walnut.node.raft.vote.VotingRule.grantVote;
import static io.walnut.node.raft.vote.VotingRule.regainVote;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.primitives.Longs;
import io.walnut.node.raft.vote.VotingRule.CandidateFacts;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.raft.vote.VotingRule.DirectoryFacts;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.raft.vote.VotingRule.Forfeiture;
import io.walnut.node.raft.vote.VotingRule.MembershipFacts;
import io.walnut.node.raft.vote.VotingRule.VoterFacts;
import io.walnut.node.raft.vote.VotingRule.WatermarkState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.ratis.server.impl.MemberSeam.VoteRequestFacts;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class VotingRuleTest {
    private static final List<CandidateFacts> CANDIDATES = IntStream.range(0, 8)
            .mapToObj(bits -> new CandidateFacts(bit(bits, 0), bit(bits, 1), bit(bits, 2)))
            .toList();

    @ParameterizedTest
    @EnumSource
    void everyRowDecidesItsSituations(VotingRule row) {
        assertThat(decisionsFor(row)).isNotEmpty().containsOnly(row);
    }

    /** The switch has no default, so a new row does not compile without an example. Facts that are not named are false. */
    private static List<VotingRule> decisionsFor(VotingRule row) {
        return switch (row) {
            case SINGLE_NODE_DIRECTORY ->
                List.of(
                        directory("onlyVoter listsOthers neverHadOthers"),
                        directory("onlyVoter listsOthers neverHadOthers termBehindLog"));
            case OLD_TERM_ALONE ->
                List.of(
                        directory("onlyVoter termBehindLog"),
                        directory("onlyVoter forfeited termBehindLog"),
                        directory("onlyVoter listsOthers mustJoin termBehindLog"));
            case OLD_TERM ->
                List.of(
                        directory("listsOthers termBehindLog"),
                        directory("onlyVoter listsOthers forfeited termBehindLog"),
                        directory("onlyVoter mustJoin forfeited termBehindLog"));
            case TERM_MATCHES_LOG ->
                List.of(
                        directory("listsOthers"),
                        directory("onlyVoter neverHadOthers"),
                        directory("onlyVoter listsOthers"),
                        directory("onlyVoter listsOthers neverHadOthers forfeited"));

            case WATERMARK_REACHED ->
                List.of(checkWatermark(WatermarkState.REACHED, false), checkWatermark(WatermarkState.REACHED, true));
            case WATERMARK_MISSED ->
                List.of(
                        checkWatermark(WatermarkState.NOT_REACHED, false),
                        checkWatermark(WatermarkState.FORFEITED, false),
                        checkWatermark(WatermarkState.DAMAGED, false));
            case WATERMARK_DAMAGED_ALONE -> List.of(checkWatermark(WatermarkState.DAMAGED, true));
            case WATERMARK_MISSED_ALONE ->
                List.of(
                        checkWatermark(WatermarkState.NOT_REACHED, true),
                        checkWatermark(WatermarkState.FORFEITED, true));

            case LOST_ENTRIES -> eligibilities("voter entriesLost", "entriesLost damaged repairable");
            case MAY_LACK_ENTRIES ->
                eligibilities("voter entriesUnknown", "entriesUnknown startedEmpty blank groupExists");
            case DAMAGED_LOG ->
                eligibilities(
                        "voter damaged repairable",
                        "voter damaged repairable coveredBySnapshot",
                        "voter damaged repairable othersAnswered",
                        "voter damaged repairable repairTried",
                        "voter damaged repairable repairTried othersAnswered hasLeader");
            case EMPTY_LOG ->
                eligibilities(
                        "voter startedEmpty blank groupExists",
                        "voter startedEmpty blank groupExists mustJoin",
                        "voter startedEmpty blank groupExists mustJoin promotedGroup");
            case EMPTY_LOG_JOINING ->
                eligibilities("voter startedEmpty blank mustJoin", "startedEmpty blank mustJoin promotedGroup");
            case DAMAGED_LOG_WITHOUT_COPY -> eligibilities("voter damaged repairable repairTried othersAnswered");
            case NOT_A_VOTER -> eligibilities("groupExists");
            case ELIGIBLE ->
                eligibilities(
                        "voter groupExists",
                        "voter startedEmpty blank",
                        "voter startedEmpty blank groupExists promotedGroup",
                        "voter startedEmpty groupExists mustJoin",
                        "voter blank groupExists mustJoin",
                        "voter damaged",
                        "voter damaged repairable repairTried coveredBySnapshot hasLeader");

            case OTHERS_NOT_POLLED -> List.of(askForVotes(self("voter startedEmpty blank"), true));
            case MAY_NOT_STAND ->
                List.of(askForVotes(self("voter entriesLost"), false), askForVotes(self("groupExists"), false));
            case MAY_STAND -> List.of(askForVotes(self("voter startedEmpty blank"), false));

            case UNKNOWN_NODE ->
                List.of(
                        admitUnknownNode(true, true, true),
                        admitUnknownNode(false, false, true),
                        admitUnknownNode(false, true, false));
            case MISSED_JOIN -> List.of(admitUnknownNode(false, true, true));

            case FOREIGN_CANDIDATE -> List.of(answer("voter", "foreign"), answer("blank entriesLost", "foreign"));
            case BLANK_VOTER ->
                List.of(
                        answer("voter startedEmpty blank", ""),
                        answer("voter startedEmpty blank promotedGroup", ""),
                        answer("voter blank entriesUnknown", ""));
            case ABSTAINING_VOTER ->
                List.of(
                        answer("voter entriesLost", ""),
                        answer("voter damaged repairable promotedGroup", "emptyLog"),
                        answer("voter startedEmpty blank groupExists", "bootstrapping emptyLog"));
            case EMPTY_CANDIDATE ->
                List.of(
                        answer("voter promotedGroup", "emptyLog"),
                        answer("voter startedEmpty blank promotedGroup", "bootstrapping emptyLog"));
            case ACCEPTABLE_CANDIDATE ->
                List.of(
                        answer("voter", ""),
                        answer("groupExists", ""),
                        answer("voter damaged repairable repairTried othersAnswered", ""),
                        answer("voter startedEmpty blank", "emptyLog"),
                        answer("voter startedEmpty blank promotedGroup groupExists", "bootstrapping"));

            case MISSED_PROMOTION -> List.of(grant("newerTerm newerLog"), grant("preVote newerLog"));
            case ORDINARY_VOTE ->
                List.of(
                        grant("knownVoter newerTerm newerLog"),
                        grant("hasLeader newerTerm newerLog"),
                        grant("newerLog"),
                        grant("newerTerm"),
                        grant("preVote newerTerm"));

            case FIRST_ELECTION_AFTER_PROMOTION -> List.of(countVote(true));
            case ORDINARY_COUNT -> List.of(countVote(false));

            case OWN_DIRECTORY_IS_FOREIGN ->
                List.of(
                        foreignLeader("historyCommitted"),
                        foreignLeader("historyCommitted onlyVoter hasFollowed hasLeader"));
            case FOREIGN_LEADER ->
                List.of(
                        foreignLeader("onlyVoter"),
                        foreignLeader("historyCommitted hasFollowed"),
                        foreignLeader("historyCommitted hasLeader"));

            case BOOTSTRAP_LEADER ->
                List.of(
                        firstLeader("bootstrapping", 3),
                        firstLeader("bootstrapping groupExists promotedGroup", 3),
                        firstLeader("votedForLeader groupExists", 3));
            case LEADER_OF_TWO -> List.of(firstLeader("", 2), firstLeader("bootstrapping mustJoin", 1));
            case UNCONFIRMED_LEADER ->
                List.of(
                        firstLeader("", 3),
                        firstLeader("bootstrapping groupExists", 3),
                        firstLeader("bootstrapping mustJoin promotedGroup", 5));

            case LEADER_OF_OLDER_TERM -> List.of(leaderEntry(5, 5, 90), leaderEntry(2, 2, 100));
            case DIVERGED_LEADER ->
                List.of(leaderEntry(6, 6, 90), leaderEntry(7, 4, 100), leaderEntry(7, 2, 100), leaderEntry(7, 2, 110));
            case LEADER_ENTRY_FITS ->
                List.of(
                        leaderEntry(6, 6, 101),
                        leaderEntry(7, 3, 100),
                        leaderEntry(7, 3, 90),
                        leaderEntry(7, 3, 110),
                        leaderEntry(7, 2, 99),
                        leaderEntry(7, 0, 100));

            case TERM_USED_TWICE -> List.of(fingerprint(11, 0, 0, 7), fingerprint(10, 0, 0, 8), fingerprint(10, 0, 7));
            case SAME_TERM -> List.of(fingerprint(10, 0, 0, 7), fingerprint(10, 0), fingerprint(10, 0, 0, 7, 8));

            case RESTORED_DIRECTORY -> List.of(checkLeaderRecord(false));
            case LEADER_RECORD_MATCHES -> List.of(checkLeaderRecord(true));

            case DEPOSED_LEADER -> List.of(regainVote(5, 4, 4));
            case NO_ENTRY_OF_TERM -> List.of(regainVote(5, 5, 4), regainVote(4, 5, 4));
            case CURRENT_LEADER -> List.of(regainVote(5, 5, 5), regainVote(4, 5, 5));
        };
    }

    @Test
    void aMemberWithoutItsVoteNeitherVotesNorStandsWhateverElseIsTrue() {
        List<VoterFacts> forfeited = allVoters().stream()
                .filter(self -> self.forfeiture() != Forfeiture.NONE)
                .toList();
        assertThat(forfeited)
                .hasSize(2 << 12)
                .allMatch(self -> askForVotes(self, false).effect() == Effect.REFUSE)
                .allMatch(self -> CANDIDATES.stream()
                        .allMatch(candidate -> answerCandidate(self, candidate).effect() == Effect.REFUSE));
    }

    /** States the conditions a second time, as formulas in which the order of the rows plays no part. */
    @Test
    void theOrderOfTheRowsOpensNoGap() {
        List<String> wrong = new ArrayList<>();
        for (VoterFacts self : allVoters()) {
            MembershipFacts place = self.membership();
            DamageFacts damage = self.damage();
            boolean logMayLead =
                    !damage.damaged() || !damage.repairable() || (damage.repairTried() && damage.coveredBySnapshot());
            boolean logMayVote = logMayLead || (damage.repairTried() && damage.othersAnswered() && !damage.hasLeader());
            boolean mayBootstrap = !place.mustJoin() && (!place.groupExists() || place.promotedGroup());
            boolean votes = self.forfeiture() == Forfeiture.NONE
                    && logMayVote
                    && !(place.startedEmpty() && place.blank() && !mayBootstrap);
            Effect expected =
                    !votes ? Effect.ABSTAIN : logMayLead && place.voter() ? Effect.VOTE_AND_STAND : Effect.VOTE_ONLY;

            VotingRule row = eligibility(self);
            if (row.effect() != expected || row.reason().isEmpty() != votes) {
                wrong.add(self + ": " + row);
            }
            for (CandidateFacts candidate : CANDIDATES) {
                boolean acceptable = votes
                        && !candidate.foreign()
                        && !(place.blank() && !candidate.bootstrapping() && !candidate.emptyLog())
                        && !(place.promotedGroup() && candidate.emptyLog());
                if (answerCandidate(self, candidate).effect() != (acceptable ? Effect.CONTINUE : Effect.REFUSE)) {
                    wrong.add(self + ", " + candidate);
                }
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void theManualHasEveryRowInOrderWithItsEffect() throws IOException {
        String page = Files.readString(Path.of("../docs/internals/voting.md"));
        List<String> documented = Pattern.compile("(?m)^\\| `([A-Z_]+)` \\|[^|]+\\| ([^|]+) \\|[^|]*\\|$")
                .matcher(page)
                .results()
                .map(row -> row.group(1) + ": " + row.group(2).toLowerCase(Locale.ROOT))
                .toList();

        assertThat(documented)
                .containsExactlyElementsOf(Arrays.stream(VotingRule.values())
                        .map(row -> row + ": "
                                + row.effect().name().toLowerCase(Locale.ROOT).replace('_', ' '))
                        .toList());
    }

    private static List<VoterFacts> allVoters() {
        List<VoterFacts> all = new ArrayList<>();
        for (int bits = 0; bits < 1 << 12; bits++) {
            for (Forfeiture forfeiture : Forfeiture.values()) {
                all.add(new VoterFacts(
                        new MembershipFacts(
                                bit(bits, 0), bit(bits, 1), bit(bits, 2), bit(bits, 3), bit(bits, 4), bit(bits, 5)),
                        new DamageFacts(
                                bit(bits, 6), bit(bits, 7), bit(bits, 8), bit(bits, 9), bit(bits, 10), bit(bits, 11)),
                        forfeiture));
            }
        }
        return all;
    }

    private static boolean bit(int bits, int position) {
        return (bits & (1 << position)) != 0;
    }

    /** The names of the facts that are true. Fails on a misspelled name, which would otherwise count as false. */
    private static final class TrueFacts {
        private final List<String> unread;

        TrueFacts(String names) {
            unread = new ArrayList<>(Pattern.compile(" ")
                    .splitAsStream(names)
                    .filter(name -> !name.isEmpty())
                    .toList());
        }

        boolean is(String name) {
            return unread.remove(name);
        }

        <T> T allReadBy(T result) {
            assertThat(unread).as("unknown facts").isEmpty();
            return result;
        }
    }

    private static VotingRule directory(String names) {
        TrueFacts facts = new TrueFacts(names);
        return facts.allReadBy(checkDirectory(new DirectoryFacts(
                facts.is("onlyVoter"),
                facts.is("listsOthers"),
                facts.is("mustJoin"),
                facts.is("forfeited"),
                facts.is("neverHadOthers"),
                facts.is("termBehindLog"))));
    }

    private static MembershipFacts membership(TrueFacts facts) {
        return new MembershipFacts(
                facts.is("voter"),
                facts.is("startedEmpty"),
                facts.is("blank"),
                facts.is("mustJoin"),
                facts.is("groupExists"),
                facts.is("promotedGroup"));
    }

    private static VoterFacts self(String names) {
        TrueFacts facts = new TrueFacts(names);
        DamageFacts damage = new DamageFacts(
                facts.is("damaged"),
                facts.is("repairable"),
                facts.is("repairTried"),
                facts.is("coveredBySnapshot"),
                facts.is("othersAnswered"),
                facts.is("hasLeader"));
        Forfeiture forfeiture = facts.is("entriesLost")
                ? Forfeiture.ENTRIES_LOST
                : facts.is("entriesUnknown") ? Forfeiture.ENTRIES_UNKNOWN : Forfeiture.NONE;
        return facts.allReadBy(new VoterFacts(membership(facts), damage, forfeiture));
    }

    private static List<VotingRule> eligibilities(String... situations) {
        return Stream.of(situations).map(names -> eligibility(self(names))).toList();
    }

    private static VotingRule answer(String voter, String candidate) {
        TrueFacts facts = new TrueFacts(candidate);
        return facts.allReadBy(answerCandidate(
                self(voter), new CandidateFacts(facts.is("foreign"), facts.is("bootstrapping"), facts.is("emptyLog"))));
    }

    private static VotingRule grant(String names) {
        TrueFacts facts = new TrueFacts(names);
        return facts.allReadBy(grantVote(new VoteRequestFacts(
                facts.is("knownVoter"),
                facts.is("hasLeader"),
                facts.is("preVote"),
                facts.is("newerTerm"),
                facts.is("newerLog"))));
    }

    private static VotingRule foreignLeader(String names) {
        TrueFacts facts = new TrueFacts(names);
        return facts.allReadBy(answerForeignLeader(
                facts.is("historyCommitted"), facts.is("onlyVoter"), facts.is("hasFollowed"), facts.is("hasLeader")));
    }

    /** The member is in term 6, and has committed entry 100 of term 3. */
    private static VotingRule leaderEntry(long leaderTerm, long term, long index) {
        return checkLeaderEntry(6, TermIndex.valueOf(3, 100), leaderTerm, TermIndex.valueOf(term, index));
    }

    private static VotingRule firstLeader(String names, int voters) {
        TrueFacts facts = new TrueFacts(names);
        return facts.allReadBy(
                followFirstLeader(membership(facts), facts.is("bootstrapping"), facts.is("votedForLeader"), voters));
    }

    /** This member's term 3 begins at index 10, with two entries without a command and one whose checksum is 7. */
    private static VotingRule fingerprint(long firstIndex, long... checksums) {
        return VotingRule.checkFingerprint(
                new TermFingerprint(3, 10, List.of(0L, 0L, 7L)),
                new TermFingerprint(3, firstIndex, Longs.asList(checksums)));
    }
}
