package io.walnut.node.raft.members;

import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.Roster;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.security.AccessControl;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.impl.MemberSeam;
import org.apache.ratis.server.leader.LeaderState;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Who belongs to the group, as this node knows it. Thread-safe. */
public final class Membership {
    private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

    static final String FOUNDS_ALONE =
            "lists only itself in cluster.peers, so it would found a second cluster if it lost its disk;"
                    + " restart it with cluster.join=always";

    private final MemberView view;
    private final PeerDiscovery search;
    private final VoteGuard guard;
    private final LostEntryDetector lostEntries;

    private volatile Supplier<Optional<String>> health = () -> Optional.of("it is starting");
    private volatile IntSupplier damagedPlaces = () -> 0;
    private volatile @Nullable MembershipChanges orders;

    // Owned by the thread that calls look().
    private Map<String, String> addresses = Map.of();
    private String logged = "";

    /** @param onForeign ends this member, whose directory has turned out to belong to another group */
    public Membership(
            String self,
            List<Peer> peers,
            Seeds seeds,
            Path groupDirectory,
            LostEntryDetector lostEntries,
            Supplier<DamageFacts> damage,
            Consumer<Throwable> onForeign) {
        this.view = new MemberView(self, peers, seeds);
        this.search = new PeerDiscovery(view);
        this.guard = new VoteGuard(view, search, lostEntries, damage, groupDirectory, onForeign);
        this.lostEntries = lostEntries;
    }

    // ---- state

    /** Returns voters and learners. The latest change may not be committed yet. */
    public List<Member> members() {
        return view.latest().members();
    }

    public Optional<String> clientAddress(String id) {
        return view.find(id).map(Member::clientAddress).filter(address -> !address.isEmpty());
    }

    /** Says why this node should get no clients because of its place in the group. */
    public Optional<String> trouble() {
        return search.trouble()
                .or(() -> view.latest()
                        .find(view.self)
                        .filter(self -> self.state() == Member.State.DRAINED)
                        .map(self -> "this node is drained; 'walnut cluster promote " + self.id()
                                + "' puts it back into service"));
    }

    /** Says why this member does not vote, or which acknowledged entries its leader has lost. Never blocks. */
    public Optional<String> votingProblem() {
        return guard.eligibility.problem();
    }

    /** On a ready leader, returns the last entry that each other member is known to have, including learners. */
    public Map<String, Long> matchIndexes() {
        return matchIndexes(view.division());
    }

    static Map<String, Long> matchIndexes(RaftServer.Division division) {
        Map<String, Long> matches = new HashMap<>();
        LeaderState leader = LeaderSeam.ready(division);
        if (leader != null) {
            LeaderSeam.appenders(leader)
                    .forEach(sender -> matches.put(
                            sender.getFollowerId().toString(),
                            sender.getFollower().getMatchIndex()));
        }
        return matches;
    }

    /** Returns the random id that tells this group from others with the same cluster id; empty while it is not certain. */
    public String history() {
        return view.history();
    }

    /** Like {@link #history()}, but also while damage holds the commit index back. */
    public String historyInLog() {
        return view.own().history();
    }

    public MembershipChanges orders() {
        return Objects.requireNonNull(orders);
    }

    // ---- the start, in this order

    /** Returns the members that count until the log names others. Ratis accepts only a list with this node, or an empty one. */
    public RaftGroup firstMembers(RaftGroupId id) {
        return RaftGroup.valueOf(id, view.file.find(view.self).isPresent() ? view.file.peers() : List.of());
    }

    public Roster roster() {
        return guard;
    }

    public List<PeerCall.Interceptor> interceptors(AccessControl security) {
        return List.of(
                new UnknownPeerFilter(view, security),
                PeerRequests.serve(MembershipReport.REQUEST, (_, _) -> report().encode()),
                guard,
                lostEntries.receiver());
    }

    /** From now on, the group decides which nodes may connect to the peer port. */
    public void attach(RaftServer.Division division, AccessControl security) {
        view.attach(division);
        security.admit(view::contacts, new UnknownPeerFilter(view, security)::mayConnect);
    }

    /**
     * Checks the directory and opens the {@link LostEntryDetector}. Call it when the log is open, before Ratis uses it.
     *
     * @throws StartRefusedException if the directory cannot be trusted
     */
    public void open(LostEntryDetector.Log log) throws IOException {
        guard.open(log);
    }

    /**
     * To be called when Ratis runs.
     *
     * @param trouble says why the group should not rely on this member
     * @param transfer hands leadership to an eligible member, within a time
     */
    public void started(
            Supplier<Optional<String>> trouble, IntSupplier damage, BiConsumer<Duration, Predicate<String>> transfer) {
        MemberSeam.follow(view.division());
        health = trouble;
        damagedPlaces = damage;
        orders = new MembershipChanges(view, this::report, transfer);
    }

    /** To be called at once, and then every second. Sends nothing while the members and their leader stay the same. */
    public void look() {
        try {
            closeOldConnections();
            search.look();
            String trouble =
                    trouble().orElse(view.foundsAlone() && members().size() > 1 ? "this node " + FOUNDS_ALONE : "");
            if (!trouble.isEmpty() && !trouble.equals(logged)) {
                LOG.warn("node={}: {}", view.self, trouble);
            }
            logged = trouble;
            if (view.division().getInfo().isLeaderReady()) {
                orders().proceed();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (SubmitException | RuntimeException e) { // leadership has moved, or the node is stopping
            LOG.debug("node={}: cannot attend to the members; retrying", view.self, e);
        }
    }

    private void closeOldConnections() {
        Map<String, String> now = view.contacts().stream()
                .flatMap(id -> view.find(id).stream())
                .collect(Collectors.toMap(Member::id, Member::peerAddress));
        addresses.forEach((id, address) -> {
            if (!address.equals(now.get(id))) {
                Roster.disconnect(view.division(), id);
            }
        });
        addresses = now;
    }

    private MembershipReport report() {
        boolean founded = view.committed() >= 0; // first, so that the configuration is one of the log then
        return new MembershipReport(
                view.division().getRaftConf(),
                founded,
                damagedPlaces.getAsInt() > 0,
                health.get().or(search::trouble).orElse(""));
    }
}
