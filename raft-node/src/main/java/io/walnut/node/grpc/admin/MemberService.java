package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.client.HostPort;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.members.ChangeRefusedException;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.service.call.ServiceException;
import io.walnut.protocol.admin.v1.AddMemberRequest;
import io.walnut.protocol.admin.v1.ListMembersRequest;
import io.walnut.protocol.admin.v1.MemberRequest;
import io.walnut.protocol.admin.v1.MemberServiceGrpc;
import io.walnut.protocol.admin.v1.MembersResponse;
import io.walnut.protocol.admin.v1.TransferLeaderRequest;
import java.util.List;

/** Passes membership changes from operators to the Raft group. */
final class MemberService extends MemberServiceGrpc.MemberServiceImplBase {
    private static final int LONGEST_ADDRESS = 300;

    private final String nodeId;
    private final MembershipChanges changes;
    private final GrpcErrors errors;

    private interface Change {
        List<Member> run() throws ServiceException, ChangeRefusedException, SubmitException, InterruptedException;
    }

    MemberService(RaftGroupNode raft, GrpcErrors errors) {
        this.nodeId = raft.status().nodeId();
        this.changes = raft.membershipChanges();
        this.errors = errors;
    }

    @Override
    public void listMembers(ListMembersRequest request, StreamObserver<MembersResponse> client) {
        answer(client, changes::list);
    }

    @Override
    public void addMember(AddMemberRequest request, StreamObserver<MembersResponse> client) {
        answer(client, () -> changes.add(parse(request)));
    }

    @Override
    public void removeMember(MemberRequest request, StreamObserver<MembersResponse> client) {
        answer(client, () -> changes.remove(id(request.getId())));
    }

    @Override
    public void promoteMember(MemberRequest request, StreamObserver<MembersResponse> client) {
        answer(client, () -> changes.promote(id(request.getId())));
    }

    @Override
    public void drainMember(MemberRequest request, StreamObserver<MembersResponse> client) {
        answer(client, () -> changes.drain(id(request.getId())));
    }

    @Override
    public void transferLeader(TransferLeaderRequest request, StreamObserver<MembersResponse> client) {
        answer(client, () -> changes.transferLeader(idOrEmpty(request.getId()), request.getAwayFrom()));
    }

    private static Member parse(AddMemberRequest request) throws ServiceException {
        return new Member(
                id(request.getId()),
                address("peer", request.getPeerAddress()),
                address("client", request.getClientAddress()),
                state(request),
                idOrEmpty(request.getReplaces()),
                true);
    }

    private static Member.State state(AddMemberRequest request) throws ServiceException {
        if (!request.getStandby()) {
            return request.getLearner() ? Member.State.LEARNER : Member.State.JOINING;
        }
        if (!request.getReplaces().isEmpty()) {
            throw ServiceException.invalid(
                    "a standby cannot replace a member; add it, and then remove the other member");
        }
        return Member.State.STANDBY;
    }

    private static String idOrEmpty(String text) throws ServiceException {
        return text.isEmpty() ? text : id(text);
    }

    private static String id(String text) throws ServiceException {
        try {
            return PeerConfig.checkId(text);
        } catch (IllegalArgumentException e) {
            throw ServiceException.invalid("the id of the member is malformed: " + e.getMessage());
        }
    }

    private static String address(String kind, String text) throws ServiceException {
        if (text.length() > LONGEST_ADDRESS) {
            throw ServiceException.invalid(
                    "the " + kind + " address has " + text.length() + " characters; expected host:port");
        }
        try {
            return HostPort.parse(text).toString();
        } catch (IllegalArgumentException e) {
            throw ServiceException.invalid(kind + " address '" + text + "': " + e.getMessage());
        }
    }

    private void answer(StreamObserver<MembersResponse> client, Change change) {
        errors.answer(client, () -> {
            List<Member> members;
            try {
                members = change.run();
            } catch (ChangeRefusedException e) {
                throw ServiceException.refused(String.valueOf(e.getMessage()));
            }
            MembersResponse.Builder response = MembersResponse.newBuilder().setLeaderId(nodeId);
            for (Member member : members) {
                response.addMembersBuilder()
                        .setId(member.id())
                        .setPeerAddress(member.peerAddress())
                        .setClientAddress(member.clientAddress())
                        .setState(member.state().text())
                        .setReplaces(member.replaces())
                        .setObstacle(changes.obstacle(member));
            }
            return response.build();
        });
    }
}
