package io.walnut.node.raft.health;

import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Which voters have full disks, as a leader knows it from their answers to heartbeats.
 *
 * @param voters the number of voters, including the leader and those that have not reported
 * @param full the voters whose disks are full, which may include the leader
 * @param followersWithSpace the voting followers that answer and have free space
 */
public record VoterDisks(int voters, List<String> full, List<String> followersWithSpace) {
    public VoterDisks {
        full = List.copyOf(full);
        followersWithSpace = List.copyOf(followersWithSpace);
    }

    /** Combines the state of this disk with the reports of the followers, which come from {@link FollowerFields#heardBy}. */
    public static VoterDisks of(
            String leader, boolean leaderIsFull, List<Member> members, Map<String, FollowerFields> followers) {
        List<String> voters =
                members.stream().filter(Member::votes).map(Member::id).toList();
        List<String> full = new ArrayList<>();
        List<String> withSpace = new ArrayList<>();
        if (leaderIsFull) {
            full.add(leader);
        }
        followers.forEach((id, fields) -> {
            if (voters.contains(id)) {
                (fields.storageFull() ? full : withSpace).add(id);
            }
        });
        return new VoterDisks(voters.size(), full, withSpace);
    }

    public int majority() {
        return voters / 2 + 1;
    }

    /** A voter that has not reported counts as having space. */
    public boolean majorityHasSpace() {
        return voters - full.size() >= majority();
    }
}
