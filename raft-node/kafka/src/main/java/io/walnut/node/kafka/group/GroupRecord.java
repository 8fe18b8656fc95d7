package io.walnut.node.kafka.group;

import com.google.common.hash.Hashing;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.jspecify.annotations.Nullable;

/**
 * A record of the group log. Its key and value are encoded as in Kafka's topic {@code __consumer_offsets}.
 *
 * @param keyHash stands for the key where a rare collision does no harm
 * @param commit for an offset. Its log is stored in a header, as numbers of eight bytes: the id, the time of creation, and the id and
 *     the shared end of each source
 */
record GroupRecord(CoordinatorRecord content, long keyHash, int sizeBytes, OffsetLogs.Commit commit) {
    static final String LOG_HEADER = "log";

    private static final GroupCoordinatorRecordSerde SERDE = new GroupCoordinatorRecordSerde();

    /** @param value null for a delete */
    static GroupRecord decode(byte[] key, byte @Nullable [] value) {
        return new GroupRecord(
                SERDE.deserialize(ByteBuffer.wrap(key), value == null ? null : ByteBuffer.wrap(value)),
                hash(key),
                key.length + (value == null ? 0 : value.length),
                OffsetLogs.Commit.UNKNOWN);
    }

    GroupRecord with(OffsetLogs.Commit of) {
        return new GroupRecord(content, keyHash, sizeBytes, of);
    }

    List<Header> headers() {
        LogAncestry log = commit.log();
        return log == null ? List.of() : List.of(new Header(LOG_HEADER, encodeLog(log)));
    }

    static byte[] encodeLog(LogAncestry log) {
        ByteBuffer value = ByteBuffer.allocate(
                        2 * Long.BYTES * (1 + log.sharedEnds().size()))
                .putLong(log.logId())
                .putLong(log.storedCreatedMs());
        new TreeMap<>(log.sharedEnds()).forEach((id, end) -> value.putLong(id).putLong(end));
        return value.array();
    }

    static LogAncestry decodeLog(byte[] header) {
        ByteBuffer value = ByteBuffer.wrap(header);
        long logId = value.getLong();
        long createdMs = value.getLong();
        Map<Long, Long> sharedEnds = new HashMap<>();
        while (value.hasRemaining()) {
            sharedEnds.put(value.getLong(), value.getLong());
        }
        return new LogAncestry(logId, createdMs, sharedEnds);
    }

    static long hashOf(ApiMessage key) {
        return hash(SERDE.serializeKey(CoordinatorRecord.tombstone(key)));
    }

    private static long hash(byte[] key) {
        return Hashing.farmHashFingerprint64().hashBytes(key).asLong();
    }

    ApiMessage key() {
        return content.key();
    }

    /** Returns null for a delete. */
    @Nullable
    ApiMessage value() {
        return content.value() == null ? null : content.value().message();
    }
}
