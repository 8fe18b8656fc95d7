package io.walnut.client;

import io.walnut.protocol.admin.v1.AddMemberRequest;
import io.walnut.protocol.admin.v1.ListMembersRequest;
import io.walnut.protocol.admin.v1.MemberRequest;
import io.walnut.protocol.admin.v1.MemberServiceGrpc;
import io.walnut.protocol.admin.v1.MembersResponse;
import io.walnut.protocol.admin.v1.TransferLeaderRequest;
import java.util.List;

/**
 * Changes who belongs to a cluster. Each method returns the members after the change, and throws {@link WalnutException.Refused} if
 * the change is unsafe. Thread-safe.
 */
public final class ClusterMembers {
    private final Admin admin;

    /** A node and its addresses. */
    public record Node(String id, HostPort peerAddress, HostPort clientAddress) {
        /** Parses {@code id=host:peerPort:clientPort}, or throws {@link IllegalArgumentException}. */
        public static Node parse(String text) {
            int equals = text.indexOf('=');
            int last = text.lastIndexOf(':');
            if (equals < 1 || last < equals) {
                throw new IllegalArgumentException("the id or the ports are missing");
            }
            HostPort peer = HostPort.parse(text.substring(equals + 1, last));
            return new Node(
                    text.substring(0, equals),
                    peer,
                    HostPort.parse(text.substring(equals + 1, text.lastIndexOf(':', last - 1)) + text.substring(last)));
        }
    }

    /**
     * A member, according to the leader.
     *
     * @param state voter, joining, learner, drained or standby
     * @param replaces the member that will be removed when this one votes, or empty
     * @param obstacle why its join or replacement does not proceed, or empty
     */
    public record Member(
            String id,
            String peerAddress,
            String clientAddress,
            String state,
            boolean leads,
            String replaces,
            String obstacle) {
        /** Whether the cluster has yet to promote this member, or to remove the one that it replaces. */
        public boolean isUnderWay() {
            return state.equals("joining") || !replaces.isEmpty();
        }
    }

    public ClusterMembers(Walnut walnut) {
        this.admin = walnut.admin();
    }

    public List<Member> list() {
        return members(admin.call(MemberServiceGrpc.getListMembersMethod(), ListMembersRequest.getDefaultInstance()));
    }

    /** Adds a learner, which the cluster promotes when it has caught up. An existing member gets the new addresses. */
    public List<Member> add(Node node) {
        return add(node, AddMemberRequest.newBuilder());
    }

    /** Adds a learner that stays one until {@link #promote} is called. */
    public List<Member> addLearner(Node node) {
        return add(node, AddMemberRequest.newBuilder().setLearner(true));
    }

    /**
     * Adds a learner in another region, to which no client is sent, or makes an existing learner such a standby. A leader of an older
     * release adds a plain learner instead, as the result shows.
     */
    public List<Member> addStandby(Node node) {
        return add(node, AddMemberRequest.newBuilder().setLearner(true).setStandby(true));
    }

    /** Like {@link #add}. After the promotion, the cluster removes the old member. */
    public List<Member> replace(String old, Node node) {
        return add(node, AddMemberRequest.newBuilder().setReplaces(old));
    }

    /** Does nothing if there is no such member. */
    public List<Member> remove(String id) {
        return members(admin.call(MemberServiceGrpc.getRemoveMemberMethod(), named(id)));
    }

    public List<Member> promote(String id) {
        return members(admin.call(MemberServiceGrpc.getPromoteMemberMethod(), named(id)));
    }

    /** Takes leadership and the vote from a member, which then reports that it is not ready. {@link #promote} undoes this. */
    public List<Member> drain(String id) {
        return members(admin.call(MemberServiceGrpc.getDrainMemberMethod(), named(id)));
    }

    /** Moves leadership to this member, or with an empty id to any other healthy voter. */
    public List<Member> transferLeader(String id) {
        TransferLeaderRequest.Builder request =
                TransferLeaderRequest.newBuilder().setId(id);
        if (id.isEmpty()) {
            list().stream().filter(Member::leads).forEach(leader -> request.setAwayFrom(leader.id()));
        }
        return members(admin.call(MemberServiceGrpc.getTransferLeaderMethod(), request.build()));
    }

    private List<Member> add(Node node, AddMemberRequest.Builder request) {
        request.setId(node.id())
                .setPeerAddress(node.peerAddress().toString())
                .setClientAddress(node.clientAddress().toString());
        return members(admin.call(MemberServiceGrpc.getAddMemberMethod(), request.build()));
    }

    private static MemberRequest named(String id) {
        return MemberRequest.newBuilder().setId(id).build();
    }

    private static List<Member> members(MembersResponse response) {
        return response.getMembersList().stream()
                .map(entry -> new Member(
                        entry.getId(),
                        entry.getPeerAddress(),
                        entry.getClientAddress(),
                        entry.getState(),
                        entry.getId().equals(response.getLeaderId()),
                        entry.getReplaces(),
                        entry.getObstacle()))
                .toList();
    }
}
