package io.walnut.client;

import io.walnut.protocol.v1.FindBoundariesRequest;
import io.walnut.protocol.v1.FindBoundariesResponse;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.TopicServiceGrpc;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Where the partitions of a topic ended whenever keys moved between them. A record may be used once no partition has an unused record with
 * a lower {@link #numberAfter}. That holds for the records that were received before this was fetched, and for later ones until {@link
 * LogReader#lastBoundary} rises.
 *
 * @param partitions by name; only those that have a boundary
 * @param size the number of all partitions
 * @param last the number of the last boundary
 * @param partial whether this client may not read some partition, or may not lease the cursor there
 */
record TopicBoundaries(Map<String, FindBoundariesResponse.Partition> partitions, int size, long last, boolean partial) {
    static final TopicBoundaries NONE = new TopicBoundaries(Map.of(), 0, 0, false);

    /** The number and the offset of the boundary after the newest records. */
    static final long FUTURE = Long.MAX_VALUE;

    /**
     * @param log any partition of the topic
     * @param cursor the boundaries that this cursor has reached are left out; empty for all
     * @param pinned the only node to ask, or null
     */
    static TopicBoundaries fetch(ClusterAccess cluster, String log, String cursor, @Nullable String pinned) {
        var method = TopicServiceGrpc.getFindBoundariesMethod();
        FindBoundariesRequest request = FindBoundariesRequest.newBuilder()
                .setLog(log)
                .setCursor(cursor)
                .setConsistency(
                        pinned == null
                                ? ReadConsistency.READ_CONSISTENCY_LINEARIZABLE
                                : ReadConsistency.READ_CONSISTENCY_COMMITTED)
                .build();
        var caller = new RetryingCaller(cluster);
        Map<String, FindBoundariesResponse.Partition> partitions = new LinkedHashMap<>();
        FindBoundariesResponse answer =
                pinned == null ? caller.call(method, request) : caller.callAt(method, request, pinned);
        answer.getPartitionsList().forEach(partition -> partitions.put(partition.getLog(), partition));
        return new TopicBoundaries(
                partitions, answer.getPartitionCount(), answer.getLastBoundary(), answer.getPartial());
    }

    /** Asks the node that serves a reader, and the leader only if that node cannot tell. A read that accepts stale records needs no leader. */
    static TopicBoundaries fetchFor(ClusterAccess cluster, String log, ReadOptions options, String node, long seen) {
        if (options.endpoint().isEmpty() && !options.freshness.equals(Freshness.getDefaultInstance())) {
            try {
                TopicBoundaries found = fetch(cluster, log, "", node);
                if (found.last >= seen) {
                    return found;
                }
            } catch (WalnutException e) {
                if (!e.retryable()) {
                    throw e;
                }
            }
        }
        return fetch(cluster, log, "", options.endpoint().orElse(null));
    }

    /** Returns the number of the first boundary that follows the record at an offset. */
    long numberAfter(String log, long offset) {
        FindBoundariesResponse.Partition partition = partitions.get(log);
        return partition == null ? FUTURE : after(partition, offset, partition.getNumbersList());
    }

    /** Returns the offset of that boundary. */
    long offsetAfter(String log, long offset) {
        FindBoundariesResponse.Partition partition = partitions.get(log);
        return partition == null ? FUTURE : after(partition, offset, partition.getEndOffsetsList());
    }

    private static long after(FindBoundariesResponse.Partition partition, long offset, List<Long> values) {
        int found = Collections.binarySearch(partition.getEndOffsetsList(), offset);
        int next = found < 0 ? -found - 1 : found + 1;
        return next < values.size() ? values.get(next) : FUTURE;
    }

    /** Returns the first records of a partition's, up to an offset. */
    static List<StoredRecord> below(long offset, List<StoredRecord> records) {
        int count = records.size();
        while (count > 0 && records.get(count - 1).offset() >= offset) {
            count--;
        }
        return records.subList(0, count);
    }
}
