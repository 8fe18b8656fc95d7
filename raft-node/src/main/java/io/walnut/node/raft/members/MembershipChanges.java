package io.walnut.node.raft.members;

import io.walnut.node.config.BrokerIds;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.ReadIndex;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.impl.MemberSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the members at the leader, one change at a time. Each call returns the members, is safe to repeat, and blocks for at most a few
 * seconds. Steps that take longer are recorded in the configuration, so that any later leader {@linkplain #proceed continues} them.
 * Thread-safe.
 */
public final class MembershipChanges {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipChanges.class);
    private static final int MAX_MEMBERS = 15;
    private static final Duration TIMEOUT = Duration.ofSeconds(3);
    private static final Duration CATCH_UP_TIME = Duration.ofSeconds(1);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

    private final MemberView view;
    private final Supplier<MembershipReport> ownReport;
    private final BiConsumer<Duration, Predicate<String>> transfer;
    private final ReadIndex readIndex;

    private volatile Map<String, String> obstacles = Map.of();

    /** Derives the next list from the present one. */
    private interface Change {
        MemberList of(MemberList now) throws ChangeRefusedException;
    }

    MembershipChanges(
            MemberView view, Supplier<MembershipReport> ownReport, BiConsumer<Duration, Predicate<String>> transfer) {
        this.view = view;
        this.ownReport = ownReport;
        this.transfer = transfer;
        this.readIndex = new ReadIndex(view.division());
    }

    /** Returns the committed members. */
    public List<Member> list() throws SubmitException, InterruptedException {
        return committed().members();
    }

    /** Says why a member does not vote yet, or has not yet replaced its predecessor; empty if no reason is known. */
    public String obstacle(Member member) {
        return isInProgress(member) ? obstacles.getOrDefault(member.id(), "") : "";
    }

    /** Adds a learner. A member with this id gets the new addresses, and keeps its state unless it is to become a standby. */
    public List<Member> add(Member wanted) throws ChangeRefusedException, SubmitException, InterruptedException {
        return change(now -> {
            Optional<Member> existing = now.find(wanted.id());
            Member added = existing.map(member -> member.atAddressesOf(wanted)).orElse(wanted);
            if (wanted.isStandby()) {
                if (added.votes()) {
                    throw new ChangeRefusedException(added.id()
                            + " is a voter; to make it a standby, run 'walnut cluster drain " + added.id() + "' first");
                }
                added = added.as(Member.State.STANDBY).replacing("");
            }
            if (existing.isEmpty() && view.bootstrapsAlone()) {
                throw new ChangeRefusedException(view.self + " " + Membership.BOOTSTRAPS_ALONE);
            }
            if (existing.isEmpty() && now.members().size() >= MAX_MEMBERS) {
                throw new ChangeRefusedException(
                        "the cluster has " + MAX_MEMBERS + " members, which is the limit; remove one first");
            }
            Optional<String> clash = BrokerIds.clash(added.id(), now.ids());
            if (existing.isEmpty() && clash.isPresent()) {
                throw new ChangeRefusedException(clash.get());
            }
            for (Member other : now.without(added.id()).members()) {
                if (other.peerAddress().equalsIgnoreCase(added.peerAddress())) {
                    throw new ChangeRefusedException("member " + other.id() + " has the peer address "
                            + other.peerAddress() + "; choose another one, or remove " + other.id() + " first");
                }
            }
            if (!wanted.replaces().isEmpty()
                    && (existing.isEmpty() || now.find(wanted.replaces()).isPresent())) {
                if (require(now, wanted.replaces()).isStandby()) {
                    throw new ChangeRefusedException(
                            wanted.replaces() + " is a standby, but its replacement would become a voter;"
                                    + " add the new node with 'walnut cluster add --standby', and then remove "
                                    + wanted.replaces());
                }
                if (!added.replaces().equals(wanted.replaces())) {
                    throw new ChangeRefusedException(
                            added.id() + " is a member already; give the new node an id of its own."
                                    + " A member with a new disk needs no membership change, and one with a new address needs 'walnut cluster add'");
                }
            }
            return now.with(added);
        });
    }

    /** Does nothing if there is no such member. */
    public List<Member> remove(String id) throws ChangeRefusedException, SubmitException, InterruptedException {
        return change(now -> now.without(id));
    }

    public List<Member> promote(String id) throws ChangeRefusedException, SubmitException, InterruptedException {
        return change(now -> now.with(require(now, id).as(Member.State.VOTER)));
    }

    public List<Member> drain(String id) throws ChangeRefusedException, SubmitException, InterruptedException {
        return change(now -> {
            Member member = require(now, id);
            if (member.isStandby()) {
                throw new ChangeRefusedException(id + " is a standby and has no vote; you can stop it without a drain");
            }
            return now.with(member.as(Member.State.DRAINED).replacing(""));
        });
    }

    /**
     * Returns only at the new leader. The old one redirects the caller.
     *
     * @param to the next leader, or empty for any member but {@code from}
     */
    public List<Member> transferLeader(String to, String from)
            throws ChangeRefusedException, SubmitException, InterruptedException {
        MemberList now = committed();
        if (to.isEmpty() ? !from.equals(view.self) : to.equals(view.self)) {
            return now.members();
        }
        ChangeSafety safety = pollMembers(now, now.voters());
        if (!to.isEmpty()) {
            if (!require(now, to).votes()) {
                throw new ChangeRefusedException(to + " has no vote; run 'walnut cluster promote " + to + "' first");
            }
            safety.requireHealthy(to);
        }
        transferTo(to.isEmpty() ? now.voters() : List.of(to), safety);
        throw notLeader();
    }

    /** Returns the schedule in this member's latest configuration. Does not block. */
    public UpgradeSchedule upgradeSchedule() {
        return view.own().upgrade();
    }

    /** Stores a schedule, unless another leader has replaced the expected one. */
    public void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next)
            throws SubmitException, InterruptedException {
        MemberList now = committed();
        if (!now.upgrade().equals(expected)) {
            throw notLeader();
        }
        append(now.withUpgrade(next));
    }

    /** Stores that the Raft group skips all commands from an entry up to the end of the log. */
    public void skip(long first) throws SubmitException, InterruptedException {
        MemberList now = committed();
        if (now.skipped().find(first).isEmpty()) {
            append(now, index -> now.skipping(new SkippedEntries.Range(first, index - 1)));
        }
    }

    /**
     * Returns the term of the entry before the latest configuration, or -1 if it was purged. Each term begins with a configuration, so
     * until a leader writes another one, this is the term of its predecessor.
     */
    public long previousTerm() {
        TermIndex before = view.division().getRaftLog().getTermIndex(view.own().index() - 1);
        return before == null ? -1 : before.getTerm();
    }

    /** Takes the next steps of joins and replacements. Called regularly while this member leads. */
    void proceed() throws SubmitException, InterruptedException {
        MemberList own = view.own();
        if (own.history().isEmpty()) {
            append(committed());
        }
        if (own.voters().size() < own.members().size()) {
            MemberSeam.sendToLearners(view.division());
        }
        Map<String, String> refusals = new HashMap<>();
        for (Member member : own.members()) {
            try {
                if (isInProgress(member)) {
                    change(now -> now.find(member.id())
                            .filter(MembershipChanges::isInProgress)
                            .map(next ->
                                    next.votes() ? now.without(next.replaces()) : now.with(next.as(Member.State.VOTER)))
                            .orElse(now));
                }
            } catch (ChangeRefusedException e) {
                refusals.put(member.id(), String.valueOf(e.getMessage()));
            }
        }
        obstacles = refusals;
    }

    private static boolean isInProgress(Member member) {
        return member.state() == Member.State.JOINING
                || (member.votes() && !member.replaces().isEmpty());
    }

    private static Member require(MemberList list, String id) throws ChangeRefusedException {
        return list.find(id)
                .orElseThrow(() -> new ChangeRefusedException(
                        "there is no member '" + id + "'; the members are " + String.join(", ", list.ids())));
    }

    /** Of two changes at the same time, one fails, because the list that it was derived from is no longer the latest. */
    private List<Member> change(Change change) throws ChangeRefusedException, SubmitException, InterruptedException {
        MemberList now = committed();
        MemberList next = change.of(now);
        if (Set.copyOf(next.members()).equals(Set.copyOf(now.members()))) {
            return now.members();
        }
        ChangeSafety safety = pollMembers(now, next.voters());
        safety.requireSafe(now, next);
        if (!next.voters().contains(view.self)) {
            transferTo(next.voters(), safety);
            throw notLeader(); // the caller repeats the change at the new leader
        }
        append(next);
        return view.withFile(next).members();
    }

    private void append(MemberList next) throws SubmitException, InterruptedException {
        append(next, _ -> next);
    }

    /** @param content gets the index of the new entry, and must keep the members of {@code next} */
    private void append(MemberList next, LongFunction<MemberList> content)
            throws SubmitException, InterruptedException {
        long term = view.division().getInfo().getCurrentTerm();
        boolean sameMembers = next.members().equals(view.own().members());
        if (!MemberSeam.change(
                view.division(),
                next.index(),
                index -> content.apply(index).at(index).peers())) {
            throw notLeader();
        }
        if (!sameMembers) {
            LOG.info(
                    "node={}: changes the members to {}",
                    view.self,
                    next.members().stream()
                            .map(member -> member.id() + "=" + member.state().text())
                            .sorted()
                            .toList());
        }
        long index = view.own().index();
        if (!await(TIMEOUT, () -> view.committed() >= index)
                || view.division().getInfo().getCurrentTerm() != term) {
            throw new SubmitException.OutcomeUnknown("the change of the members was not committed in time", null);
        }
        MemberSeam.sendToLearners(view.division());
    }

    /** Transfers leadership to one of these voters that is healthy. */
    private void transferTo(List<String> voters, ChangeSafety safety) throws ChangeRefusedException {
        List<String> healthy = voters.stream()
                .filter(id -> !id.equals(view.self) && safety.isHealthy(id))
                .toList();
        if (healthy.isEmpty()) {
            throw new ChangeRefusedException("no other voter is healthy and up to date; see 'walnut cluster status'");
        }
        transfer.accept(TIMEOUT, healthy::contains);
    }

    /** Returns the members, after a majority has confirmed that this member still leads. */
    private MemberList committed() throws SubmitException, InterruptedException {
        DivisionInfo info = view.division().getInfo();
        long term = info.getCurrentTerm();
        if (!info.isLeaderReady()) {
            throw notLeader();
        }
        MemberList now = view.own();
        try {
            readIndex.find().get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw notLeader();
        }
        if (!await(TIMEOUT, () -> view.committed() >= now.index()) || info.getCurrentTerm() != term) {
            throw notLeader();
        }
        return now;
    }

    private SubmitException notLeader() {
        return new SubmitException.NotLeader(
                "not the leader",
                view.leader().filter(id -> !id.equals(view.self)).orElse(null),
                null);
    }

    /**
     * Asks the members about their health. A member has caught up if it stores within a second what is committed now. A standby is
     * asked only if it is among the next voters, so that a bad link to it delays no other change.
     */
    private ChangeSafety pollMembers(MemberList now, List<String> nextVoters)
            throws SubmitException, InterruptedException {
        List<String> standbys = now.members().stream()
                .filter(Member::isStandby)
                .map(Member::id)
                .filter(id -> !nextVoters.contains(id))
                .toList();
        MemberPoll poll = MemberPoll.of(
                view, now.ids().stream().filter(id -> !standbys.contains(id)).toList());
        long needed = view.committed();
        boolean _ = await(CATCH_UP_TIME, () -> behind(now, needed).stream().noneMatch(poll.reports()::containsKey));
        poll.reports().put(view.self, ownReport.get());
        ChangeSafety safety = ChangeSafety.of(poll, behind(now, needed));
        standbys.forEach(id -> safety.unhealthy().put(id, "is a standby"));
        if (!view.division().getInfo().isLeaderReady()) {
            throw notLeader();
        }
        return safety;
    }

    private Set<String> behind(MemberList now, long needed) {
        Map<String, Long> stored = Membership.matchIndexes(view.division());
        return now.ids().stream()
                .filter(id -> !id.equals(view.self) && stored.getOrDefault(id, -1L) < needed)
                .collect(Collectors.toSet());
    }

    private static boolean await(Duration limit, BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + limit.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            Thread.sleep(POLL_INTERVAL);
        }
        return true;
    }
}
