package io.walnut.client;

import io.walnut.protocol.v1.ListDeletedRequest;
import io.walnut.protocol.v1.ListDeletedResponse;
import io.walnut.protocol.v1.PurgeRequest;
import io.walnut.protocol.v1.PurgeResponse;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.protocol.v1.UndeleteRequest;
import io.walnut.protocol.v1.UndeleteResponse;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** The calls on deleted logs and topics. */
final class DeletedLogCalls {
    private final RetryingCaller caller;

    DeletedLogCalls(ClusterAccess cluster) {
        this.caller = new RetryingCaller(cluster);
    }

    List<DeletedLog> list(String prefix) {
        List<DeletedLog> logs = new ArrayList<>();
        ListDeletedRequest.Builder request = ListDeletedRequest.newBuilder().setPrefix(prefix);
        do {
            ListDeletedResponse page = caller.call(TopicServiceGrpc.getListDeletedMethod(), request.build());
            page.getLogsList().forEach(log -> logs.add(DeletedLog.of(log)));
            request.setAfterId(page.getNextAfterId());
        } while (request.getAfterId() != 0);
        logs.sort(Comparator.comparing(DeletedLog::name).thenComparing(DeletedLog::deleted));
        return logs;
    }

    DeletedLog.Undeleted undelete(DeletedLog log, String name, boolean keepExpired) {
        UndeleteRequest request = UndeleteRequest.newBuilder()
                .setName(log.name())
                .setLogId(log.id())
                .setNewName(LogNames.check(name))
                .setKeepExpired(keepExpired)
                .build();
        UndeleteResponse response = caller.call(TopicServiceGrpc.getUndeleteMethod(), request);
        return new DeletedLog.Undeleted(response.getRemovedMaxAge(), response.getRemovedIdleSeal());
    }

    void purge(DeletedLog log) {
        PurgeRequest request =
                PurgeRequest.newBuilder().setName(log.name()).setLogId(log.id()).build();
        PurgeResponse unused = caller.call(TopicServiceGrpc.getPurgeMethod(), request);
    }
}
