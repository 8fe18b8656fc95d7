package io.walnut.node.service.raft;

import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.wal.logs.StateVersion;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The newest version of the state that each member supports, as a leader sees it at one moment.
 *
 * @param byMember 0 for a member that does not answer
 * @param hasMajority whether a majority of the voters answer
 */
record SupportedVersions(Map<String, Integer> byMember, boolean hasMajority) {
    static SupportedVersions of(RaftMember raft, String leaderId) {
        Map<String, FollowerFields> answering = raft.followers();
        Map<String, Integer> byMember = new TreeMap<>();
        int lead = 0;
        for (Member member : raft.members()) {
            FollowerFields fields = answering.get(member.id());
            int version =
                    member.id().equals(leaderId) ? StateVersion.latest() : fields == null ? 0 : fields.stateVersion();
            byMember.put(member.id(), version);
            if (member.votes()) {
                lead += version > 0 ? 1 : -1;
            }
        }
        return new SupportedVersions(byMember, lead > 0);
    }

    boolean allAnswer() {
        return !byMember.containsValue(0);
    }

    /** Returns the highest version that all members that answer support. */
    int common() {
        return byMember.values().stream().filter(version -> version > 0).reduce(StateVersion.latest(), Math::min);
    }

    /** Says which member prevents the switch to a version, and what to do. Names an older member before a silent one. */
    Optional<String> obstacle(int version) {
        return byMember.entrySet().stream()
                .filter(member -> member.getValue() < version)
                .max(Map.Entry.comparingByValue())
                .map(member -> "node " + member.getKey()
                        + (member.getValue() == 0
                                ? " has not reported that it supports this version; start, upgrade or remove that node"
                                : " runs an older release; upgrade all nodes to " + StateVersion.releases(version)));
    }
}
