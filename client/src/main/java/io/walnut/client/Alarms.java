package io.walnut.client;

import io.walnut.protocol.admin.v1.AlarmList;
import io.walnut.protocol.admin.v1.AlarmServiceGrpc;
import io.walnut.protocol.admin.v1.ClearAlarmRequest;
import io.walnut.protocol.admin.v1.ListAlarmsRequest;
import java.time.Instant;
import java.util.List;

/** The alarms of a cluster. With TLS, the calls need the role admin. Thread-safe. */
public final class Alarms {
    private final Admin admin;

    /**
     * A problem of one member.
     *
     * @param kind such as {@code no-space}; later versions may add kinds
     * @param cleared whether an operator has silenced it while its cause lasts
     */
    public record Alarm(String node, String kind, Instant since, boolean cleared, String advice) {}

    public Alarms(Admin admin) {
        this.admin = admin;
    }

    /** Returns the alarms as one node knows them, at most about a second after the leader. Needs no leader. */
    public List<Alarm> list() {
        return of(admin.call(AlarmServiceGrpc.getListAlarmsMethod(), ListAlarmsRequest.getDefaultInstance()));
    }

    /** Like {@link #list}, as the node at {@code host:port} knows them. */
    public List<Alarm> listAt(String endpoint) {
        return of(
                admin.callAt(endpoint, AlarmServiceGrpc.getListAlarmsMethod(), ListAlarmsRequest.getDefaultInstance()));
    }

    /** Silences an alarm until its cause has ended. Returns whether there is such an alarm. */
    public boolean clear(String node, String kind) {
        var request =
                ClearAlarmRequest.newBuilder().setNodeId(node).setKind(kind).build();
        return of(admin.call(AlarmServiceGrpc.getClearAlarmMethod(), request)).stream()
                .anyMatch(alarm -> alarm.node.equals(node) && alarm.kind.equalsIgnoreCase(kind));
    }

    private static List<Alarm> of(AlarmList list) {
        return list.getAlarmsList().stream()
                .map(alarm -> new Alarm(
                        alarm.getNodeId(),
                        alarm.getKind(),
                        Instant.ofEpochMilli(alarm.getSinceMs()),
                        alarm.getCleared(),
                        alarm.getAdvice()))
                .toList();
    }
}
