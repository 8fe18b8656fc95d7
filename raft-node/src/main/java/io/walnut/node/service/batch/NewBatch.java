package io.walnut.node.service.batch;

import io.walnut.node.batch.PlainBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalLong;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A batch that a client wants to append.
 *
 * @param records the encoded {@code RecordBatch}. The service keeps the buffer and does not copy it, so it must not change afterwards.
 *     Pass a buffer with an accessible array, because any other is copied while it is checked
 * @param count the number of records, according to the client
 * @param crc32c the checksum of {@code records}, according to the client
 * @param producer null if retries of the batch need not be recognised
 * @param expectedOffset the offset that the first record must get
 * @param writerEpoch {@link Command#NO_EPOCH} for none
 * @param traceparent the W3C trace context of the client, or empty
 * @param transcoder set if {@code records} is a batch of Kafka, which contains its own checksum. {@code crc32c} is then ignored,
 *     and the service may overwrite the batch's base offset
 * @param logId the id that the log must have, or {@link Command#ANY_LOG}
 */
public record NewBatch(
        String log,
        ByteBuffer records,
        int count,
        int crc32c,
        @Nullable Stamp producer,
        OptionalLong expectedOffset,
        long writerEpoch,
        String traceparent,
        @Nullable Transcoder transcoder,
        Keys keys,
        long logId) {

    /** Creates a batch for any log of the name. */
    public NewBatch(
            String log,
            ByteBuffer records,
            int count,
            int crc32c,
            @Nullable Stamp producer,
            OptionalLong expectedOffset,
            long writerEpoch,
            String traceparent,
            @Nullable Transcoder transcoder,
            Keys keys) {
        this(
                log,
                records,
                count,
                crc32c,
                producer,
                expectedOffset,
                writerEpoch,
                traceparent,
                transcoder,
                keys,
                Command.ANY_LOG);
    }

    /** Creates a batch in Walnut's own encoding. */
    public NewBatch(
            String log,
            ByteBuffer records,
            int count,
            int crc32c,
            @Nullable Stamp producer,
            OptionalLong expectedOffset,
            long writerEpoch,
            String traceparent) {
        this(log, records, count, crc32c, producer, expectedOffset, writerEpoch, traceparent, null, Keys.NONE);
    }

    /**
     * The keys that decide whether a batch is appended.
     *
     * @param idempotencyKey if the log has seen it within its window, the batch is not appended again
     * @param conditionKey the newest record of this key must be at {@code keyOffset}
     * @param keyOffset an offset, or {@link KeyChecks#ABSENT}
     * @param anyRecords whether a repeat may have other records, as the second delivery of a web hook has another signature
     * @param keyLog the partition in which {@code keyOffset} was seen, if the caller has named it
     * @param versions the texts of the {@link KeyVersion}s that keys must still have. One for {@code conditionKey} replaces its offset
     * @param routedBy the number of partitions by which the keys of the records were routed, or 0
     */
    public record Keys(
            @Nullable String idempotencyKey,
            @Nullable ByteBuffer conditionKey,
            long keyOffset,
            boolean anyRecords,
            @Nullable String keyLog,
            @Nullable TopicPart topic,
            List<String> versions,
            int routedBy) {
        public static final Keys NONE = new Keys(null, null, KeyChecks.ABSENT);

        public Keys(@Nullable String idempotencyKey, @Nullable ByteBuffer conditionKey, long keyOffset) {
            this(idempotencyKey, conditionKey, keyOffset, false);
        }

        public Keys(
                @Nullable String idempotencyKey,
                @Nullable ByteBuffer conditionKey,
                long keyOffset,
                boolean anyRecords) {
            this(idempotencyKey, conditionKey, keyOffset, anyRecords, null, null, List.of(), 0);
        }

        public Keys withKeyLog(@Nullable String log) {
            return new Keys(idempotencyKey, conditionKey, keyOffset, anyRecords, log, topic, versions, routedBy);
        }

        public Keys withRoute(@Nullable TopicPart part, int partitions) {
            return new Keys(idempotencyKey, conditionKey, keyOffset, anyRecords, keyLog, part, versions, partitions);
        }

        public Keys withoutCondition() {
            return new Keys(idempotencyKey, null, KeyChecks.ABSENT, anyRecords, null, topic, List.of(), routedBy);
        }

        public Keys withVersions(List<String> texts) {
            return new Keys(idempotencyKey, conditionKey, keyOffset, anyRecords, keyLog, topic, texts, routedBy);
        }

        public boolean hasCondition() {
            return conditionKey != null || !versions.isEmpty();
        }
    }

    /**
     * Marks a batch as one part of an append to a topic by its name. The batch's writer epoch and keys then apply to the whole topic.
     *
     * @param copies the number of records at the end of the batch that are copies of deletes
     * @param key what routing has determined about the idempotency key
     */
    public record TopicPart(int copies, @Nullable RoutedKey key) {}

    /** The content hash of all parts together, and the other fields of {@link KeyChecks.TopicKey}. */
    public record RoutedKey(long contentHash, long placement, boolean repeat) {}

    public NewBatch withKeys(Keys newKeys) {
        return new NewBatch(
                log,
                records,
                count,
                crc32c,
                producer,
                expectedOffset,
                writerEpoch,
                traceparent,
                transcoder,
                newKeys,
                logId);
    }

    public NewBatch withLogId(long id) {
        return new NewBatch(
                log, records, count, crc32c, producer, expectedOffset, writerEpoch, traceparent, transcoder, keys, id);
    }

    public long stampedLogId() {
        return producer == null ? Command.ANY_LOG : producer.logId;
    }

    /** Returns whether neither the batch nor its stamp has the id of another log. */
    public boolean fits(LogInfo found) {
        return (logId == Command.ANY_LOG || logId == found.id())
                && (stampedLogId() == Command.ANY_LOG || stampedLogId() == found.id());
    }

    /** Returns a batch without a producer or conditions. */
    public static NewBatch of(String log, ByteBuffer records, int count, String traceparent) {
        CRC32C crc = new CRC32C();
        crc.update(records.duplicate());
        return new NewBatch(
                log, records, count, (int) crc.getValue(), null, OptionalLong.empty(), Command.NO_EPOCH, traceparent);
    }

    public NewBatch withConditions(OptionalLong offset, long epoch) {
        return new NewBatch(log, records, count, crc32c, producer, offset, epoch, traceparent, transcoder, keys, logId);
    }

    public boolean hasKeys() {
        return keys.idempotencyKey != null || keys.hasCondition();
    }

    /** Opens a Kafka batch. It runs after the checks of permissions and quotas, so that a batch that waits is still compressed. */
    public interface Transcoder {
        KafkaRecords open(LogPolicy policy, int maxBytes) throws ServiceException;
    }

    /** The records of a Kafka batch. Both methods verify the batch. */
    public interface KafkaRecords {
        /** Returns null if the batch should not be stored as it was sent. */
        @Nullable
        Summary inspect() throws ServiceException;

        PlainBatch transcode() throws ServiceException;
    }

    /**
     * What is needed to append a Kafka batch without translating it.
     *
     * @param crc32c the checksum in the batch
     * @param largestRecordBytes the highest size of a record's key, value and headers together
     * @param plainBytes an upper bound for the length of the translation
     */
    public record Summary(int crc32c, boolean compressed, RecordTimes times, int largestRecordBytes, long plainBytes) {}

    /**
     * Identifies a batch among those of its producer.
     *
     * @param beganAt the end of the log before the producer's first append, if the client knows it
     * @param transactional whether the batch belongs to the open transaction of its producer
     * @param anySequence see {@link Command#ANY_SEQUENCE}
     * @param logId the log to which {@code sequence} and {@code beganAt} refer, or {@link Command#ANY_LOG}
     */
    public record Stamp(
            long producerId,
            int epoch,
            long sequence,
            OptionalLong beganAt,
            boolean transactional,
            boolean anySequence,
            long logId) {
        public Stamp(
                long producerId,
                int epoch,
                long sequence,
                OptionalLong beganAt,
                boolean transactional,
                boolean anySequence) {
            this(producerId, epoch, sequence, beganAt, transactional, anySequence, Command.ANY_LOG);
        }

        public Stamp(long producerId, int epoch, long sequence, OptionalLong beganAt, boolean transactional) {
            this(producerId, epoch, sequence, beganAt, transactional, false);
        }

        public Stamp(long producerId, int epoch, long sequence, OptionalLong beganAt) {
            this(producerId, epoch, sequence, beganAt, false);
        }

        public Stamp withLogId(long id) {
            return new Stamp(producerId, epoch, sequence, beganAt, transactional, anySequence, id);
        }
    }

    /**
     * Returns whether the batch has a key condition on a whole topic. Such a batch gets an entry of its own, because the records of one
     * entry are not ordered across partitions.
     */
    public boolean hasConditionOnTopic() {
        return (keys.conditionKey != null && keys.topic != null)
                || (!keys.versions.isEmpty() && LogName.partitionNumber(log) >= 0);
    }

    /** Returns the number of records at the end that are copies of deletes. */
    public int copies() {
        return keys.topic == null ? 0 : keys.topic.copies;
    }

    public int routedBy() {
        return keys.routedBy;
    }

    public int sizeBytes() {
        return records.remaining();
    }
}
