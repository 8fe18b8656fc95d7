package io.walnut.client;

import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import java.util.HashMap;
import java.util.Map;

/**
 * Notices if a topic is replaced by another of its name while its partitions are read one after the other, each by its name. Used by one thread
 * at a time.
 */
final class SameTopicCheck {
    private final ClusterAccess cluster;
    private final String topic;
    private final Map<String, Long> ids = new HashMap<>();
    private String first = "";

    SameTopicCheck(ClusterAccess cluster, String topic) {
        this.cluster = cluster;
        this.topic = topic;
    }

    /**
     * To be called before the records that a reader has got are delivered.
     *
     * @throws WalnutException.LogNotFound if they are from another topic than the earlier ones
     */
    void check(String log, LogReader reader) {
        first = first.isEmpty() ? log : first;
        Long known = ids.putIfAbsent(log, reader.logId());
        if (known != null ? known != reader.logId() : !log.equals(first) && isFirstReplacedAt(reader.lastSender())) {
            throw ClientErrors.notFound(
                    "topic '" + topic + "' was deleted during the read, and another one has its name; read it again");
        }
    }

    /** Asks the node that has sent the records, which works without a majority too. */
    private boolean isFirstReplacedAt(String node) {
        var method = LogServiceGrpc.getDescribeLogMethod();
        var request = DescribeLogRequest.newBuilder()
                .setName(first)
                .setConsistency(ReadConsistency.READ_CONSISTENCY_COMMITTED)
                .build();
        var caller = new RetryingCaller(cluster);
        try {
            try {
                return isOther(caller.callAt(method, request, node).getLog().getLogId());
            } catch (WalnutException.Unavailable e) {
                return isOther(caller.call(method, request).getLog().getLogId());
            }
        } catch (WalnutException.LogNotFound e) {
            return false; // numbered logs can be deleted one by one
        }
    }

    private boolean isOther(long id) {
        return ids.getOrDefault(first, id) != id;
    }
}
