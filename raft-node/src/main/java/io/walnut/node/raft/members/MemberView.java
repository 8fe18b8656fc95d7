package io.walnut.node.raft.members;

import io.walnut.client.HostPort;
import io.walnut.node.raft.transport.Peer;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/** Combines what this node's log, its configuration file and other nodes say about the members. Thread-safe; never blocks. */
final class MemberView {
    final String self;
    final MemberList file;
    final boolean mustJoin;
    private final boolean override;

    private volatile RaftServer.@Nullable Division division;
    private volatile @Nullable Parsed parsed;
    private volatile MemberList reported;

    private record Parsed(RaftConfiguration source, MemberList list) {}

    MemberView(String self, List<Peer> peers, Seeds seeds) {
        this.self = self;
        // The id of whichever member is elected first is written to the log.
        this.file = new MemberList(
                -1,
                UUID.randomUUID().toString(),
                0,
                peers.size() == 1,
                peers.stream()
                        .map(peer -> new Member(
                                peer.id(),
                                new HostPort(peer.host(), peer.port()).toString(),
                                seeds.clientAddresses().getOrDefault(peer.id(), ""),
                                Member.State.VOTER,
                                "",
                                false))
                        .toList());
        this.mustJoin = seeds.joins() || file.find(self).isEmpty();
        this.override = seeds.override();
        this.reported = file;
    }

    void attach(RaftServer.Division member) {
        division = member;
    }

    RaftServer.Division division() {
        return Objects.requireNonNull(division);
    }

    Optional<String> leader() {
        return Optional.ofNullable(division().getInfo().getLeaderId()).map(RaftPeerId::toString);
    }

    long committed() {
        return division().getRaftLog().getLastCommittedIndex();
    }

    /** The latest list in this node's log. Only this one counts for majorities. */
    @SuppressWarnings("ReferenceEquality") // Ratis's equals ignores learners and addresses
    MemberList own() {
        RaftConfiguration current = division().getRaftConf();
        Parsed last = parsed;
        if (last == null || last.source != current) {
            last = new Parsed(current, withFile(MemberList.of(current)));
            parsed = last;
        }
        return last.list;
    }

    /** Returns the list that another node has reported if this node is behind, and otherwise its own list. */
    MemberList latest() {
        MemberList own = own();
        MemberList other = reported;
        boolean behind = other.index() > Math.max(own.index(), committed())
                && !division().getInfo().isLeader();
        return behind || own.members().isEmpty() ? other : own;
    }

    void setReported(MemberList list) {
        reported = withFile(list);
    }

    /** Applies the addresses and the order of the configuration file. */
    MemberList withFile(MemberList list) {
        List<String> order = file.ids();
        return list.withMembers(list.members().stream()
                .map(member -> file.find(member.id())
                        .filter(_ -> override || !member.pinned())
                        .map(member::atAddressesOf)
                        .orElse(member))
                .sorted(Comparator.<Member>comparingInt(
                                member -> order.contains(member.id()) ? order.indexOf(member.id()) : order.size())
                        .thenComparing(Member::id)));
    }

    Optional<Member> find(String id) {
        return latest().find(id).or(() -> own().find(id)).or(() -> file.find(id));
    }

    /** Whether this node has a leader, and its own log lists both as members. */
    boolean isSettled() {
        MemberList own = own();
        return latest().index() == own.index()
                && own.find(self).isPresent()
                && leader().flatMap(own::find).isPresent();
    }

    /** The nodes that this one talks to. Those in the configuration file count only until it is {@linkplain #isSettled settled}. */
    List<String> contacts() {
        return isSettled()
                ? own().ids()
                : Stream.of(latest(), own(), file)
                        .flatMap(list -> list.ids().stream())
                        .distinct()
                        .toList();
    }

    /** Whether this node, after the loss of its disk, would bootstrap a Raft group without asking another node. */
    boolean bootstrapsAlone() {
        return !mustJoin && file.members().size() == 1;
    }

    boolean isOnlyVoter() {
        return own().voters().equals(List.of(self));
    }

    /** Returns the history id once no leader can replace it, and an empty string until then. */
    String history() {
        MemberList own = own();
        return own.index() >= 0 && (committed() >= own.since() || isOnlyVoter()) ? own.history() : "";
    }

    boolean isForeign(String history) {
        String own = history();
        return !own.isEmpty() && !history.isEmpty() && !own.equals(history);
    }
}
