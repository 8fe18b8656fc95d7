package io.walnut.node.raft.members;

import io.walnut.node.raft.entry.SkipAttribute;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;

/**
 * The content of a configuration entry. Data for which Ratis has no field is written as {@code key=value;...} into each peer's admin
 * address, which Ratis does not use here, but copies into the first entry of every term. Unknown keys are ignored.
 *
 * @param index of the entry; -1 for the list in the configuration file
 * @param history a random id that distinguishes this Raft group from others with the same cluster id; empty in entries of the first release
 * @param since the index of the first entry with that id
 * @param solitary whether the group is known never to have had a second member
 */
record MemberList(
        long index,
        String history,
        long since,
        boolean solitary,
        List<Member> members,
        UpgradeSchedule upgrade,
        SkippedEntries skipped) {
    MemberList {
        members = List.copyOf(members);
    }

    MemberList(long index, String history, long since, boolean solitary, List<Member> members) {
        this(index, history, since, solitary, members, UpgradeSchedule.NONE, SkippedEntries.NONE);
    }

    static MemberList of(RaftConfiguration configuration) {
        List<Member> members = new ArrayList<>();
        Map<String, String> attributes = Map.of();
        for (RaftPeerRole role : List.of(RaftPeerRole.LISTENER, RaftPeerRole.FOLLOWER)) {
            for (RaftPeer peer : configuration.getCurrentPeers(role)) {
                attributes = attributes(peer);
                members.add(new Member(
                        peer.getId().toString(),
                        peer.getAddress(),
                        Objects.requireNonNullElse(peer.getClientAddress(), ""),
                        role == RaftPeerRole.FOLLOWER
                                ? Member.State.VOTER
                                : learner(attributes.getOrDefault("state", "")),
                        attributes.getOrDefault("replaces", ""),
                        Boolean.parseBoolean(attributes.get("ordered"))));
            }
        }
        return new MemberList(
                configuration.getLogEntryIndex(),
                attributes.getOrDefault("history", ""),
                Long.parseLong(attributes.getOrDefault("since", "0")),
                Boolean.parseBoolean(attributes.get("solitary")),
                members,
                UpgradeSchedule.decode(attributes.getOrDefault("upgrade", "")),
                SkippedEntries.decode(attributes.getOrDefault(SkipAttribute.NAME, "")));
    }

    private static Member.State learner(String state) {
        return switch (state) {
            case "joining" -> Member.State.JOINING;
            case "drained" -> Member.State.DRAINED;
            case "standby" -> Member.State.STANDBY;
            default -> Member.State.LEARNER;
        };
    }

    private static Map<String, String> attributes(RaftPeer peer) {
        return Stream.of(Objects.requireNonNullElse(peer.getAdminAddress(), "").split(";", -1))
                .map(pair -> pair.split("=", 2))
                .filter(pair -> pair.length == 2)
                .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    }

    List<RaftPeer> peers() {
        return members.stream()
                .map(member -> RaftPeer.newBuilder()
                        .setId(member.id())
                        .setAddress(member.peerAddress())
                        .setClientAddress(member.clientAddress())
                        .setStartupRole(member.votes() ? RaftPeerRole.FOLLOWER : RaftPeerRole.LISTENER)
                        .setAdminAddress(String.join(
                                ";",
                                "history=" + history,
                                "since=" + since,
                                "solitary=" + solitary,
                                upgrade.attribute(),
                                skipped.attribute(),
                                "state=" + member.state().text(),
                                "replaces=" + member.replaces(),
                                "ordered=" + member.pinned()))
                        .build())
                .toList();
    }

    /** Returns this list as the content of a new entry. */
    MemberList at(long newIndex) {
        return history.isEmpty()
                ? new MemberList(newIndex, UUID.randomUUID().toString(), newIndex, false, members, upgrade, skipped)
                : new MemberList(newIndex, history, since, solitary && members.size() == 1, members, upgrade, skipped);
    }

    Optional<Member> find(String id) {
        return members.stream().filter(member -> member.id().equals(id)).findFirst();
    }

    List<String> ids() {
        return members.stream().map(Member::id).toList();
    }

    List<String> voters() {
        return members.stream().filter(Member::votes).map(Member::id).toList();
    }

    MemberList with(Member changed) {
        return withMembers(Stream.concat(others(changed.id()), Stream.of(changed)));
    }

    MemberList without(String id) {
        return withMembers(others(id).map(member -> member.replaces().equals(id) ? member.replacing("") : member));
    }

    MemberList withMembers(Stream<Member> changed) {
        return new MemberList(index, history, since, solitary, changed.toList(), upgrade, skipped);
    }

    MemberList withUpgrade(UpgradeSchedule changed) {
        return new MemberList(index, history, since, solitary, members, changed, skipped);
    }

    MemberList skipping(SkippedEntries.Range range) {
        return new MemberList(index, history, since, solitary, members, upgrade, skipped.with(range));
    }

    private Stream<Member> others(String id) {
        return members.stream().filter(member -> !member.id().equals(id));
    }
}
