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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Who belongs to the Raft group, as this node knows it. Thread-safe.
 *
 * <p>Ratis needs the first members and the checks on requests before it creates the division. The division therefore arrives later,
 * through {@link #attach}. {@link #open} follows when the log is open, and {@link #start} when Ratis runs.
 */
public final class Membership {
    private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

    static final String BOOTSTRAPS_ALONE =
            "lists only itself in cluster.peers, so it would bootstrap a second cluster if it lost its disk;"
                    + " restart it with cluster.join=always";

    private final MemberView view;
    private final PeerDiscovery discovery;
    private final VoteGuard guard;
    private final UnknownPeerFilter unknownPeers;
    private final LostEntryDetector lostEntries;
    private final AccessControl access;
    private final LocalHealth health;

    private volatile boolean started;

    // Owned by the thread that calls poll().
    private Map<String, String> addresses = Map.of();
    private String logged = "";

    /**
     * The health of this member.
     *
     * @param damage must not block
     * @param damagedPlaces counts the places in the log and the index that need a repair
     * @param problem says why the group should not rely on this member
     */
    public record LocalHealth(
            Supplier<DamageFacts> damage, IntSupplier damagedPlaces, Supplier<Optional<String>> problem) {}

    /** @param onForeign stops this member, whose directory has turned out to belong to another group */
    public Membership(
            String self,
            List<Peer> peers,
            Seeds seeds,
            Path groupDirectory,
            AccessControl access,
            LostEntryDetector lostEntries,
            LocalHealth health,
            Consumer<Throwable> onForeign) {
        this.view = new MemberView(self, peers, seeds);
        this.discovery = new PeerDiscovery(view);
        this.guard = new VoteGuard(view, discovery, lostEntries, health.damage(), groupDirectory, onForeign);
        this.unknownPeers = new UnknownPeerFilter(view, access);
        this.lostEntries = lostEntries;
        this.access = access;
        this.health = health;
    }

    // ---- state

    /** Returns voters and learners. The latest change may not be committed yet. */
    public List<Member> members() {
        return view.latest().members();
    }

    public Optional<String> clientAddress(String id) {
        return view.find(id).map(Member::clientAddress).filter(address -> !address.isEmpty());
    }

    /** Says why this node's membership keeps it from serving clients. */
    public Optional<String> problem() {
        return discovery
                .problem()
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

    /** Returns the random id that distinguishes this group from others with the same cluster id; empty until it is committed. */
    public String history() {
        return view.history();
    }

    /** Like {@link #history()}, but also returns an id that is not known to be committed, as when damage holds the commit index back. */
    public String historyInLog() {
        return view.own().history();
    }

    /** Returns the skipped entries according to the latest configuration in this node's log. Cheap enough for each command. */
    public SkippedEntries skipped() {
        return view.own().skipped();
    }

    // ---- what Ratis is built from

    /** Returns the members that count until the log names others. Ratis accepts only a list with this node, or an empty one. */
    public RaftGroup firstMembers(RaftGroupId id) {
        return RaftGroup.valueOf(id, view.file.find(view.self).isPresent() ? view.file.peers() : List.of());
    }

    public Roster roster() {
        return guard;
    }

    /** Returns the checks on other nodes' requests, outermost first. */
    public List<PeerCall.Interceptor> interceptors() {
        return List.of(
                unknownPeers,
                PeerRequests.serve(MembershipReport.REQUEST, (_, _) -> report().encode()),
                guard,
                lostEntries.receiver());
    }

    // ---- lifecycle

    /** From now on, the group decides which nodes may connect to the peer port. */
    public void attach(RaftServer.Division division) {
        view.attach(division);
        access.admit(view::contacts, unknownPeers::mayConnect);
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
     * Call it once, when Ratis runs.
     *
     * @param transfer hands leadership to an eligible member, within a time limit
     */
    public MembershipChanges start(BiConsumer<Duration, Predicate<String>> transfer) {
        MemberSeam.follow(view.division());
        started = true;
        return new MembershipChanges(view, this::report, transfer);
    }

    /**
     * Discovers the other members, and at a leader continues unfinished changes. Call it after {@link #start}, and then every second.
     * Sends nothing while the members and their leader stay the same.
     */
    public void poll(MembershipChanges changes) {
        try {
            closeOldConnections();
            discovery.poll();
            String problem = problem()
                    .orElse(view.bootstrapsAlone() && members().size() > 1 ? "this node " + BOOTSTRAPS_ALONE : "");
            if (!problem.isEmpty() && !problem.equals(logged)) {
                LOG.warn("node={}: {}", view.self, problem);
            }
            logged = problem;
            if (view.division().getInfo().isLeaderReady()) {
                changes.proceed();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (SubmitException | RuntimeException e) { // leadership has moved, or the node is stopping
            LOG.debug("node={}: cannot check the members; retrying", view.self, e);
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
        // Read first. If it is true, the configuration below comes from the log and not from the file.
        boolean bootstrapped = view.committed() >= 0;
        return new MembershipReport(
                view.division().getRaftConf(),
                bootstrapped,
                started && health.damagedPlaces().getAsInt() > 0,
                started ? health.problem().get().or(discovery::problem).orElse("") : "it is starting");
    }
}
