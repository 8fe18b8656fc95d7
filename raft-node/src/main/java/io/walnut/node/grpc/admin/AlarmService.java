package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.health.Alarm;
import io.walnut.node.service.call.ServiceException;
import io.walnut.protocol.admin.v1.AlarmInfo;
import io.walnut.protocol.admin.v1.AlarmList;
import io.walnut.protocol.admin.v1.AlarmServiceGrpc;
import io.walnut.protocol.admin.v1.ClearAlarmRequest;
import io.walnut.protocol.admin.v1.ListAlarmsRequest;
import io.walnut.text.Printable;
import java.util.List;

/** Lists and clears alarms. */
final class AlarmService extends AlarmServiceGrpc.AlarmServiceImplBase {
    private final RaftGroupNode raft;
    private final GrpcErrors errors;

    AlarmService(RaftGroupNode raft, GrpcErrors errors) {
        this.raft = raft;
        this.errors = errors;
    }

    @Override
    public void listAlarms(ListAlarmsRequest request, StreamObserver<AlarmList> client) {
        errors.answer(client, this::list);
    }

    @Override
    public void clearAlarm(ClearAlarmRequest request, StreamObserver<AlarmList> client) {
        errors.answer(client, () -> {
            Alarm.Kind kind = Alarm.Kind.named(request.getKind())
                    .orElseThrow(() -> ServiceException.invalid("found the alarm '" + Printable.of(request.getKind())
                            + "', expected one of " + List.of(Alarm.Kind.values())));
            if (!raft.isReadyLeader()) {
                throw ServiceException.notLeader(raft.status().nodeId(), raft.leader());
            }
            raft.health().alarms().clear(request.getNodeId(), kind);
            return list();
        });
    }

    private AlarmList list() {
        AlarmList.Builder list = AlarmList.newBuilder();
        for (Alarm alarm : raft.health().alarms().all()) {
            list.addAlarms(AlarmInfo.newBuilder()
                    .setNodeId(alarm.node())
                    .setKind(alarm.kind().toString())
                    .setSinceMs(alarm.sinceMs())
                    .setCleared(alarm.cleared())
                    .setAdvice(alarm.kind().advice()));
        }
        return list.build();
    }
}
