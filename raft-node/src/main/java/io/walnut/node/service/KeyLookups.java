package io.walnut.node.service;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.keys.IdempotencyLog;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Looks up the keys of batches at the leader, so that applying them needs no disk. See ADR 40. Thread-safe. */
final class KeyLookups {
    private static final int MAX_IDEMPOTENCY_KEY_BYTES = 255;
    /** A quarter of the writes that the state remembers. */
    private static final int MAX_FINGERPRINTS = 16_384;

    private static final long CONDITION_MEMORY_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final int SLOTS = 1024;

    private final Environment environment;
    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;
    private final int batchBytes;
    /** Until when the batches of a log get fingerprints, by its id. Logs that share a slot get them needlessly. */
    private final AtomicLongArray fingerprintUntilNanos;

    KeyLookups(LogReplica replica, LogLeader leader, BoundedWait wait, int batchBytes) {
        this.environment = replica.environment();
        this.fingerprintUntilNanos = new AtomicLongArray(
                LongStream.generate(environment::nanoTime).limit(SLOTS).toArray());
        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
        this.batchBytes = batchBytes;
    }

    /** A log that has been deleted since its lookup has no settings, which must not pass for the reason. */
    static boolean isCompacted(LogReplica replica, LogInfo log) throws ServiceException {
        boolean compacted = replica.policy(log.id()).compactByKey();
        if (!compacted && replica.find(log.id()).isEmpty()) {
            throw ServiceException.deleted(log.name());
        }
        return compacted;
    }

    static void requireCompacted(LogReplica replica, LogInfo log) throws ServiceException {
        if (!isCompacted(replica, log)) {
            throw ServiceException.invalid(
                    "log '" + log.name()
                            + "' is not compacted by key, so its keys are not indexed; turn that setting on (which removes all but the newest record of each key), or read the log with a filter for the key");
        }
    }

    /** Returns the checks for a batch. Blocks only if it has {@link NewBatch#keys}. */
    KeyChecks checks(CallContext call, NewBatch batch, ByteBuffer records, LogInfo log, LogPolicy policy)
            throws ServiceException {
        String idempotencyKey = batch.keys().idempotencyKey();
        ByteBuffer key = batch.keys().conditionKey();
        if (!batch.hasKeys() && !policy.compactByKey()) {
            return KeyChecks.NONE;
        }
        KeyChecks.Condition condition =
                key == null ? null : condition(call, log, key, batch.keys().keyOffset());
        return new KeyChecks(
                policy.compactByKey() ? fingerprints(log, records, batch.count()) : null,
                condition,
                idempotencyKey == null
                        ? null
                        : idempotency(call, log, idempotencyKey, contentHash(batch.keys(), records)));
    }

    private KeyChecks.Condition condition(CallContext call, LogInfo log, ByteBuffer key, long expectedOffset)
            throws ServiceException {
        requireCompacted(replica, log);
        if (expectedOffset != KeyChecks.ABSENT) {
            ArgumentChecks.checkOffset(expectedOffset);
        }
        leader.requireStateVersion(StateVersion.KEY_CHECKS);
        fingerprintUntilNanos.set(slot(log), environment.nanoTime() + CONDITION_MEMORY_NANOS);
        // In this order, every write of the key is seen by the state or by one of the two lookups.
        long writeCount = replica.keyWriteCount();
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        if (replica.mayHaveUnstableRecord(log, key, deadlineNanos)) {
            throw ServiceException.of(
                    ServiceException.Code.OVERLOADED,
                    "an open Kafka transaction in log '" + log.name()
                            + "' hides the newest record of the key; try again when it has ended");
        }
        long found = replica.newestRecord(log, key, deadlineNanos)
                .map(RecordPage.Run::baseOffset)
                .orElse(KeyChecks.ABSENT);
        return new KeyChecks.Condition(KeyChecks.fingerprint(key), expectedOffset, found, writeCount);
    }

    /** A batch without fingerprints makes all concurrent conditions on its log repeat their lookups. */
    private @Nullable ByteBuffer fingerprints(LogInfo log, ByteBuffer records, int count) {
        if (environment.nanoTime() - fingerprintUntilNanos.get(slot(log)) >= 0
                || count > MAX_FINGERPRINTS
                || records.remaining() + count * Integer.BYTES > batchBytes) {
            return null;
        }
        ByteBuffer all = ByteBuffer.allocate(count * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        try {
            for (BatchView record = new BatchView().over(records); record.next(); ) {
                ByteBuffer key = record.key();
                if (key != null) {
                    all.putInt(KeyChecks.fingerprint(key));
                }
            }
            return all.flip();
        } catch (MalformedRecordException e) {
            return null;
        }
    }

    private static int slot(LogInfo log) {
        return Math.floorMod(log.id(), SLOTS);
    }

    /** Returns whether a log would take a batch with an idempotency key for a repeat. */
    boolean isRepeat(CallContext call, LogInfo log, NewBatch batch) throws ServiceException {
        String key = Objects.requireNonNull(batch.keys().idempotencyKey());
        return replica.isRepeat(
                idempotency(call, log, key, contentHash(batch.keys(), batch.records())), leader.nowMs());
    }

    private KeyChecks.Idempotency idempotency(CallContext call, LogInfo log, String key, long contentHash)
            throws ServiceException {
        byte[] text = key.getBytes(StandardCharsets.UTF_8);
        if (text.length == 0 || text.length > MAX_IDEMPOTENCY_KEY_BYTES) {
            throw ServiceException.invalid("the idempotency key has " + text.length + " bytes; expected 1 to "
                    + MAX_IDEMPOTENCY_KEY_BYTES + ", such as the id of a request");
        }
        leader.requireStateVersion(StateVersion.KEY_CHECKS);
        KeyHash id = KeyHash.of(ByteBuffer.allocate(Long.BYTES + text.length)
                .putLong(log.id())
                .put(text)
                .flip());
        LogInfo stored = replica.idempotencyLog().orElse(null);
        if (stored == null) {
            return new KeyChecks.Idempotency(id, contentHash, 0, null);
        }
        FirstAppend earlier = replica.newestRecord(stored, FirstAppend.recordKey(id), wait.lookupDeadlineNanos(call))
                .map(record -> IdempotencyLog.decode(id, record))
                .orElse(null);
        return new KeyChecks.Idempotency(id, contentHash, stored.endOffset(), earlier);
    }

    /** Hashes the fields rather than the bytes, because clients may encode the same records differently. The result is stored. */
    private static long contentHash(NewBatch.Keys keys, ByteBuffer records) throws ServiceException {
        if (keys.anyRecords()) {
            return 0;
        }
        MessageDigest digest = KeyHash.newDigest();
        try {
            for (BatchView record = new BatchView().over(records); record.next(); ) {
                digest.update(ByteBuffer.allocate(1 + 8 + 8 + 4)
                        .put((byte) (record.deletes() ? 1 : 0))
                        .putLong(record.timeMs(BatchWriter.BATCH_TIME))
                        .putLong(record.timeToLiveMs())
                        .putInt(record.headerCount())
                        .flip());
                addField(digest, record.key());
                addField(digest, record.value());
                record.eachHeader((name, value) -> {
                    addField(digest, StandardCharsets.UTF_8.encode(name));
                    addField(digest, value);
                });
            }
        } catch (MalformedRecordException e) {
            throw ServiceException.invalid(
                    "a batch with an idempotency key must be a plain RecordBatch: " + e.getMessage());
        }
        return KeyHash.of(digest).high();
    }

    private static void addField(MessageDigest digest, @Nullable ByteBuffer bytes) {
        digest.update(ByteBuffer.allocate(Integer.BYTES).putInt(0, bytes == null ? -1 : bytes.remaining()));
        if (bytes != null) {
            digest.update(bytes);
        }
    }
}
