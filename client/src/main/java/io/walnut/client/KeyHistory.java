package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.ReadHistoryRequest;
import io.walnut.protocol.v1.RecordAddress;
import io.walnut.protocol.v1.TopicReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The records of one key in a log or topic, in the order of their appends. That order also holds across partitions. Each read sees
 * everything that was acknowledged before it began. Obtained from {@link Walnut#history}. Immutable.
 *
 * <pre>{@code
 * VersionedHistory events = walnut.history("orders", id).all();
 * walnut.append("orders", AppendCondition.keyUnchanged(events.version()), Record.of(id, decide(events)));
 * }</pre>
 *
 * <p>The methods throw {@link WalnutException.InvalidRequest} unless the log {@linkplain LogSettings#withIndexKeys indexes its keys}.
 */
public final class KeyHistory implements ListedHistory {
    private final ClusterAccess cluster;
    private final ReadHistoryRequest request;

    KeyHistory(ClusterAccess cluster, String log, byte[] key) {
        this.cluster = cluster;
        this.request = ReadHistoryRequest.newBuilder()
                .setTopic(TopicReference.newBuilder().setName(log))
                .setKey(ByteString.copyFrom(key))
                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                .build();
    }

    /**
     * Returns the last of some records. Empty if there is none, or if it deletes the key. A condition on an empty result misses events that
     * end with a delete, so use {@link VersionedHistory#version} for that.
     */
    public static Optional<TopicRecord> newest(List<TopicRecord> records) {
        return records.isEmpty()
                ? Optional.empty()
                : Optional.of(records.get(records.size() - 1))
                        .filter(last -> !last.record().isDelete());
    }

    /** Returns all records, the oldest first. For a history that may not fit into memory, use {@link #read}. */
    @Override
    public VersionedHistory all() {
        List<TopicRecord> records = new ArrayList<>();
        KeyHistoryReader reader = read();
        reader.forEach(records::add);
        return new VersionedHistory(records, reader.version());
    }

    /** Reads from the oldest record. */
    public KeyHistoryReader read() {
        return new KeyHistoryReader(cluster, request.toBuilder());
    }

    /** Reads the last {@code records} records, the oldest first: at most 10,000. With 0, the reader gets only new records. */
    public KeyHistoryReader readLast(int records) {
        if (records < 0) {
            throw new IllegalArgumentException("the number of records is " + records + "; expected 0 or more");
        }
        return new KeyHistoryReader(cluster, request.toBuilder().setLast(records));
    }

    /**
     * Reads what follows a record of this key, such as the last one that a snapshot includes.
     *
     * @param log as in {@link TopicRecord#log}
     */
    public KeyHistoryReader readAfter(String log, long offset) {
        return new KeyHistoryReader(
                cluster,
                request.toBuilder()
                        .setAfter(RecordAddress.newBuilder().setLog(log).setOffset(offset)));
    }

    /** Reads from the newest record back to the oldest. */
    public KeyHistoryReader readBackwards() {
        return new KeyHistoryReader(cluster, request.toBuilder().setNewestFirst(true));
    }
}
