package io.walnut.node.kafka.group;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.jspecify.annotations.Nullable;

/**
 * A record of the group log. Its key and value are encoded as in Kafka's topic {@code __consumer_offsets}.
 *
 * @param keyHash stands for the key where a rare collision does no harm
 * @param commit for an offset. The id of its log is stored in a header
 */
record GroupRecord(CoordinatorRecord content, long keyHash, int sizeBytes, OffsetLogs.Commit commit) {
    static final String LOG_ID_HEADER = "log";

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
        return commit.logId() == 0 ? List.of() : List.of(new Header(LOG_ID_HEADER, Longs.toByteArray(commit.logId())));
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
