package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.EncodedBatch;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What must hold for an append to be accepted. Checked by the log itself, so no other append can come in between. Immutable.
 *
 * <pre>{@code
 * walnut.append("account-7", AppendCondition.endsAt(log), Record.of(withdrawal));
 * }</pre>
 *
 * @param endOffset where the log must end, or -1 for anywhere
 * @param writerEpoch the epoch of the writer, or 0 for none
 * @param idempotencyKey a key that the log must not have seen within its window, or null
 * @param key a key whose newest record must be at {@code keyOffset}, or null
 * @param keyOffset an offset, or -1 if the key must be absent
 * @param keyLog the partition of a topic in which the key must be at that offset, or null
 * @param keyVersions the versions that keys must still have. One of {@code key} takes the place of its offset
 * @param logId the {@linkplain LogInfo#id id} of the log to which {@code endOffset} refers, or 0 for any log of the name
 */
public record AppendCondition(
        long endOffset,
        long writerEpoch,
        @Nullable String idempotencyKey,
        @Nullable ByteBuffer key,
        long keyOffset,
        @Nullable String keyLog,
        List<String> keyVersions,
        long logId) {
    private static final long ABSENT = -1;
    static final long ANYWHERE = -1;
    static final AppendCondition NONE = new AppendCondition(ANYWHERE, 0);

    /** @throws IllegalArgumentException if a value is below the smallest one */
    public AppendCondition {
        if (endOffset < ANYWHERE || writerEpoch < 0) {
            throw new IllegalArgumentException("end offset " + endOffset + ", writer epoch " + writerEpoch
                    + "; expected an offset of -1 or more and an epoch of 0 or more");
        }
        if (logId < 0 || (logId > 0 && endOffset == ANYWHERE)) {
            throw new IllegalArgumentException(
                    "the log's id is " + logId + "; expected 0, or the id of a log together with an end offset");
        }
        if (keyOffset < ABSENT) {
            throw new IllegalArgumentException("the key's offset is " + keyOffset + "; expected -1 or more");
        }
        if (idempotencyKey != null && !StandardCharsets.UTF_8.newEncoder().canEncode(idempotencyKey)) {
            throw new IllegalArgumentException(
                    "the idempotency key has an unpaired surrogate; expected valid Unicode text");
        }
        key = key == null ? null : ByteString.copyFrom(key.duplicate()).asReadOnlyByteBuffer();
        keyVersions = List.copyOf(keyVersions);
        if (keyVersions.contains("")) {
            throw new IllegalArgumentException(
                    "the version of a key is empty; expected one from a get, or from a history that was read to its newest record. Before an upgrade to 0.6.0 is finalized, keys have none");
        }
    }

    /** Creates a condition without versions, for any log of the name. */
    public AppendCondition(
            long endOffset,
            long writerEpoch,
            @Nullable String idempotencyKey,
            @Nullable ByteBuffer key,
            long keyOffset,
            @Nullable String keyLog) {
        this(endOffset, writerEpoch, idempotencyKey, key, keyOffset, keyLog, List.of(), 0);
    }

    /** Creates a condition whose key may be in any partition. */
    public AppendCondition(
            long endOffset,
            long writerEpoch,
            @Nullable String idempotencyKey,
            @Nullable ByteBuffer key,
            long keyOffset) {
        this(endOffset, writerEpoch, idempotencyKey, key, keyOffset, null);
    }

    /** Creates a condition without keys. */
    public AppendCondition(long endOffset, long writerEpoch) {
        this(endOffset, writerEpoch, null, null, ABSENT);
    }

    @Override
    public @Nullable ByteBuffer key() {
        return key == null ? null : key.duplicate();
    }

    /**
     * The log must not have seen this key within its {@linkplain LogSettings#withIdempotencyWindow window}, from any client. Otherwise
     * nothing is appended, and the append returns the first offsets with {@link Appended#duplicate} set. If the records differ from the
     * first ones, it fails with {@link WalnutException.IdempotencyConflict}.
     *
     * @param key 1 to 255 bytes in UTF-8, such as the id of a payment
     */
    public static AppendCondition idempotencyKey(String key) {
        return NONE.withIdempotencyKey(key);
    }

    /** Returns the same condition with an idempotency key. A repeat is recognised before the rest of the condition is checked. */
    public AppendCondition withIdempotencyKey(String newKey) {
        return new AppendCondition(
                endOffset,
                writerEpoch,
                Objects.requireNonNull(newKey, "key"),
                key,
                keyOffset,
                keyLog,
                keyVersions,
                logId);
    }

    /**
     * Nothing may have been written to these keys since their versions were read, and the log or topic must be the same. Otherwise the append
     * fails with {@link WalnutException.KeyMismatch}; read the keys again then. The batch can write any keys.
     *
     * @param versions 1 to 100, from {@link Walnut#getVersioned} or {@link KeyHistory#all}
     */
    public static AppendCondition keyUnchanged(String... versions) {
        if (versions.length == 0) {
            throw new IllegalArgumentException("the condition has no version; expected that of at least one key");
        }
        return new AppendCondition(ANYWHERE, 0, null, null, ABSENT, null, List.of(versions), 0);
    }

    /**
     * The newest record of a key must be at this offset, as {@link Walnut#get(String, byte[])} returned it. Otherwise the append fails
     * with {@link WalnutException.KeyMismatch}. The log must be compacted by key, or index its keys. Prefer {@link
     * #keyUnchanged(String...)}: an offset also fits a new log of the same name, and a topic refuses one that may fit two partitions.
     */
    public static AppendCondition keyAt(byte[] key, long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("offset is " + offset + "; expected 0 or more");
        }
        return new AppendCondition(ANYWHERE, 0, null, ByteBuffer.wrap(key), offset);
    }

    /** Like {@link #keyAt}, but the key must have no record, or its newest record must delete it or have expired. */
    public static AppendCondition keyAbsent(byte[] key) {
        return new AppendCondition(ANYWHERE, 0, null, ByteBuffer.wrap(key), ABSENT);
    }

    /**
     * A key must still have the record that {@link PartitionedLog#get(byte[])} has returned, or be absent. An absent key may have been
     * written and deleted meanwhile; to rule that out too, use {@link #keyUnchanged(String...)}.
     */
    public static AppendCondition keyUnchanged(byte[] key, Optional<TopicRecord> seen) {
        return seen.map(found -> new AppendCondition(
                        ANYWHERE,
                        0,
                        null,
                        ByteBuffer.wrap(key),
                        found.record().offset(),
                        found.log(),
                        found.keyVersion().isEmpty()
                                        || !Arrays.equals(
                                                key, found.record().key().orElse(null))
                                ? List.of()
                                : List.of(found.keyVersion()),
                        0))
                .orElseGet(() -> keyAbsent(key));
    }

    boolean hasKeys() {
        return idempotencyKey != null || key != null || !keyVersions.isEmpty();
    }

    /**
     * The log must be the one that was described, and must still end where it did. Otherwise nothing is appended, and the append fails
     * with {@link WalnutException.OffsetMismatch}, or with {@link WalnutException.LogNotFound} if another log has its name now.
     *
     * @param log from {@link Walnut#describe}
     */
    public static AppendCondition endsAt(LogInfo log) {
        return endsAt(log, log.endOffset());
    }

    /** Like {@link #endsAt(LogInfo)}, for a caller that has read or appended up to another offset since. */
    public static AppendCondition endsAt(LogInfo log, long offset) {
        return endsAt(offset).at(offset, log.id());
    }

    private AppendCondition at(long offset, long id) {
        return new AppendCondition(offset, writerEpoch, null, null, ABSENT, null, List.of(), id);
    }

    /**
     * The log must end at this offset, which the first record then gets. Otherwise the append fails with {@link
     * WalnutException.OffsetMismatch}, and nothing has been appended. Prefer {@link #endsAt(LogInfo)}: an offset alone also fits a new log
     * of the same name.
     */
    public static AppendCondition endsAt(long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("offset is " + offset + "; expected 0 or more");
        }
        return new AppendCondition(offset, 0);
    }

    /**
     * No writer with a higher epoch may have appended to the log or fenced it. Otherwise the append fails with {@link
     * WalnutException.Fenced}. An epoch that is higher than that of the log fences all earlier writers.
     */
    public static AppendCondition writerEpoch(long epoch) {
        return new AppendCondition(ANYWHERE, epoch);
    }

    /** Returns the same condition with this writer epoch. */
    public AppendCondition withWriterEpoch(long epoch) {
        return new AppendCondition(endOffset, epoch, idempotencyKey, key, keyOffset, keyLog, keyVersions, logId);
    }

    /** Returns the condition of the batch that directly follows so many records. */
    AppendCondition after(int records) {
        return endOffset == ANYWHERE ? this : at(endOffset + Math.min(records, Long.MAX_VALUE - endOffset), logId);
    }

    /** Begins the request to append a batch under this condition. */
    AppendRequest.Builder request(String log, EncodedBatch batch) {
        AppendRequest.Builder request = AppendRequest.newBuilder()
                .setLog(log)
                .setBatch(batch)
                .setWriterEpoch(writerEpoch)
                .addAllKeyVersions(keyVersions);
        if (idempotencyKey != null) {
            request.setIdempotencyKey(idempotencyKey);
        }
        if (key != null) {
            request.getKeyConditionBuilder().setKey(ByteString.copyFrom(key.duplicate()));
            if (keyOffset != ABSENT) {
                request.getKeyConditionBuilder().setOffset(keyOffset).setLog(Objects.requireNonNullElse(keyLog, ""));
            }
        }
        return endOffset == ANYWHERE
                ? request
                : request.setExpectedOffset(endOffset).setLogId(logId);
    }
}
