package io.walnut.node.service.key;

import io.walnut.node.keys.IdempotencyLog;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.node.keys.KeyVersion;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.text.DueHeader;
import io.walnut.text.Printable;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.machine.TopicTable;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Looks up the keys of batches at the leader, so that applying them needs no disk. See ADR 40. Thread-safe. */
public final class KeyLookups {
    private static final int MAX_IDEMPOTENCY_KEY_BYTES = 255;
    /** A quarter of the writes that the state remembers. */
    private static final int MAX_FINGERPRINTS = 16_384;

    private static final long CONDITION_MEMORY_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final int SLOTS = 1024;
    private static final int MAX_QUOTED = 100;

    private final Environment environment;
    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;
    public final TopicKeys topics;
    public final KeyVersions versions;
    private final int batchBytes;
    /** Until when the batches of a log get fingerprints, by its id. Logs that share a slot get them needlessly. */
    private final AtomicLongArray fingerprintUntilNanos;

    public KeyLookups(LogReplica replica, LogLeader leader, BoundedWait wait, int batchBytes) {
        this.environment = replica.environment();
        this.fingerprintUntilNanos = new AtomicLongArray(
                LongStream.generate(environment::nanoTime).limit(SLOTS).toArray());
        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
        this.topics = new TopicKeys(replica);
        this.versions = new KeyVersions(replica, topics);
        this.batchBytes = batchBytes;
    }

    /** Returns the checks for a batch. Blocks only if it has {@link NewBatch#keys}. */
    public KeyChecks checks(CallContext call, NewBatch batch, ByteBuffer records, LogInfo log, LogPolicy policy)
            throws ServiceException {
        NewBatch.Keys keys = batch.keys();
        NewBatch.TopicPart part = keys.topic();
        KnownTopic topic = part == null ? null : topicOf(call, batch);
        boolean fencesOnlyLog = topic != null && fencesOnlyLog(call, topic, batch);
        if (topic != null && fencesOnlyLog && !replica.supports(StateVersion.PARTITION_FENCES)) {
            fencesOnlyLog = false;
            topic = topic.state().declared() ? null : topic; // its keys then apply only to the log too
        }
        if (topic == null && (part != null || batch.routedBy() > 0)) {
            requireNoGapBefore(call, log, batch);
        }
        int routedBy = batch.routedBy() > 0 && replica.supports(StateVersion.BOUNDARIES) && hasRecordKey(records)
                ? batch.routedBy()
                : 0;
        if (!batch.hasKeys() && !policy.findsKeys() && topic == null && routedBy == 0) {
            return KeyChecks.NONE;
        }
        String id = keys.idempotencyKey();
        NewBatch.RoutedKey routed = part == null ? null : part.key();
        // The state never appends a batch that was routed as a repeat, so its conditions need no lookup, which can be
        // refused.
        boolean repeats = topic != null && id != null && routed != null && routed.repeat();
        ByteBuffer key = repeats ? null : keys.conditionKey();
        List<KeyVersion> seen = repeats ? List.of() : parse(keys.versions());
        boolean hasVersion = seen.stream().anyMatch(version -> version.key().equals(key));
        Found found = key == null || hasVersion ? null : find(call, log, topic, key, batch);
        int own = batch.count() - batch.copies();
        return new KeyChecks(
                policy.findsKeys() ? fingerprints(log, records, batch.count()) : null,
                found == null ? null : found.condition,
                id == null ? null : idempotency(call, log.id(), false, id, contentHash(keys, records, own)),
                topic == null
                        ? null
                        : new KeyChecks.OfTopic(
                                found == null ? 0 : found.logId,
                                found != null && found.elsewhere,
                                id == null || routed == null
                                        ? null
                                        : new KeyChecks.TopicKey(
                                                idempotency(call, topic.id(), true, id, routed.contentHash()),
                                                routed.placement(),
                                                routed.repeat()),
                                fencesOnlyLog),
                policy.findsKeys() ? homeSize(log, records) : 0,
                seen.isEmpty() ? null : compare(call, log, seen),
                routedBy);
    }

    /**
     * A client's list of partitions, or a route that it has kept, can have a numbered log that readers of the common name no longer reach.
     * For a partition, this takes one lookup in the heap.
     */
    private void requireNoGapBefore(CallContext call, LogInfo log, NewBatch batch) throws ServiceException {
        int number = LogName.partitionNumber(log.name());
        if (number > 0
                && replica.topics().areStored()
                && number >= replica.topics().partitions(LogName.parent(log.name()))
                && replica.find(LogName.parent(log.name())).isEmpty()
                && !isKnown(call, log, batch)) {
            throw ServiceException.of(
                    ServiceException.Code.LOG_NOT_FOUND,
                    "log '" + log.name() + "' is no longer a partition of '" + LogName.parent(log.name())
                            + "', because a log with a lower number is missing; load the partitions again, and try again");
        }
    }

    /** Returns whether the log has seen the sequence or the idempotency key of a batch, so that it does not append the batch again. */
    private boolean isKnown(CallContext call, LogInfo log, NewBatch batch) throws ServiceException {
        NewBatch.Stamp stamp = batch.producer();
        boolean isRetry = stamp != null
                && replica.producers()
                        .position(log.id(), stamp.producerId())
                        .filter(known -> known.epoch() == stamp.epoch() && stamp.sequence() < known.nextSequence())
                        .isPresent();
        return isRetry
                || (batch.keys().idempotencyKey() != null
                        && first(call, log.id(), false, batch).isPresent());
    }

    /** Records without a key have no order to keep, so they need no boundary. */
    private static boolean hasRecordKey(ByteBuffer records) {
        try {
            for (BatchView record = new BatchView().over(records); record.next(); ) {
                if (record.key() != null) {
                    return true;
                }
            }
            return false;
        } catch (MalformedRecordException e) {
            return true;
        }
    }

    /** Throws if a batch was refused for a reason that the state cannot name: the key of a version, or an ambiguous offset. */
    public void explainMismatch(NewBatch batch, Command.AppendItem item, Result.AppendOutcome outcome)
            throws ServiceException {
        if (!(outcome instanceof Result.NotAppended(Result.Rejection why)) || why.reason() != Reason.KEY_MISMATCH) {
            return;
        }
        KeyChecks.Versions compared = item.keys().versions();
        if (compared != null && compared.failed() != KeyChecks.Versions.ALL_HOLD) {
            ByteBuffer key =
                    parse(batch.keys().versions()).get(compared.failed()).key();
            String message = "the version of the key "
                    + quoted(StandardCharsets.UTF_8.decode(key).toString())
                    + " does not hold in '" + batch.log()
                    + "': the key has changed, or the version is from another log, or from before an undelete or a restore";
            throw ServiceException.rejected(
                    new Result.Rejection(why.reason(), message, why.startOffset(), why.endOffset(), why.expected()));
        }
        KeyChecks.OfTopic topic = item.keys().topic();
        if (topic != null && topic.foundElsewhere() && batch.keys().keyLog() == null) {
            throw TopicKeys.ambiguous(
                    replica.find(topic.foundLogId()).map(LogInfo::name).orElse(batch.log()), why.expected());
        }
    }

    /** Returns the size of the log's topic if the log is the home of all keys of a batch, and otherwise 0. */
    private int homeSize(LogInfo log, ByteBuffer records) {
        int number = LogName.partitionNumber(log.name());
        int size = number < 0 || !replica.supports(StateVersion.KEY_VERSIONS)
                ? 0
                : replica.topics().partitions(LogName.parent(log.name()));
        try {
            for (BatchView record = new BatchView().over(records); size > 1 && record.next(); ) {
                ByteBuffer key = record.key();
                if (key != null && KeyPartitions.home(key, size) != number) {
                    return 0;
                }
            }
            return size > 1 ? size : 0;
        } catch (MalformedRecordException e) {
            return 0;
        }
    }

    private static List<KeyVersion> parse(List<String> texts) throws ServiceException {
        if (texts.size() > KeyChecks.Versions.MAX_KEYS) {
            throw ServiceException.tooLarge("the append has conditions on " + texts.size() + " keys; the limit is "
                    + KeyChecks.Versions.MAX_KEYS + ": change fewer at once");
        }
        List<KeyVersion> parsed = new ArrayList<>();
        for (String text : texts) {
            parsed.add(KeyVersion.parse(text)
                    .orElseThrow(() -> ServiceException.invalid("the version of the key is "
                            + quoted(text)
                            + "; expected the whole version that a get or a history has returned")));
        }
        return parsed;
    }

    private static String quoted(String text) {
        return Printable.quoted(text.substring(0, Math.min(text.length(), MAX_QUOTED)));
    }

    /** A version of another log is compared, too, because only the state can tell a repeated append from a failed one. */
    private KeyChecks.Versions compare(CallContext call, LogInfo log, List<KeyVersion> seen) throws ServiceException {
        LogLookup.requireKeyIndex(replica, log);
        leader.requireStateVersion(StateVersion.KEY_VERSIONS);
        // Before the topic is looked up, so that the state sees the writes to a partition that is added later.
        long writeCount = replica.keys().writeCount();
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        KnownTopic topic = replica.topics().of(log.name()).orElse(null);
        List<KeyChecks.VersionedKey> checked = new ArrayList<>();
        for (KeyVersion version : seen) {
            boolean ofTopic = version.isOfTopic() && topic != null;
            LogSeries series = ofTopic && topic != null
                    ? new LogSeries(topic.name(), topic.id(), topic.partitions())
                    : new LogSeries(log.name(), log.id(), 0);
            ByteBuffer key = version.key();
            checked.add(new KeyChecks.VersionedKey(KeyChecks.fingerprint(key), ofTopic));
            LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
            prepare(topics.logs(series), key, deadlineNanos);
            KeyVersions.Lookup now = versions.find(series, versions.start(series), key, deadlineNanos);
            if (!versions.holds(version, now)) {
                return new KeyChecks.Versions(
                        checked,
                        writeCount,
                        checked.size() - 1,
                        now.value().map(TopicKeys.Write::offset).orElse(KeyChecks.ABSENT));
            }
        }
        return new KeyChecks.Versions(checked, writeCount, KeyChecks.Versions.ALL_HOLD, KeyChecks.ABSENT);
    }

    /** Has the next batches of the logs fingerprinted, and throws if a key's outcome depends on an open transaction. */
    private void prepare(List<LogInfo> logs, ByteBuffer key, long deadlineNanos) throws ServiceException {
        long untilNanos = environment.nanoTime() + CONDITION_MEMORY_NANOS;
        logs.forEach(each -> fingerprintUntilNanos.set(slot(each), untilNanos));
        for (LogInfo each : logs) {
            LogInfo now = replica.find(each.id()).orElse(each);
            if (replica.hasRecordFrom(now, replica.stableOffset(now), key, deadlineNanos)) {
                throw ServiceException.of(
                        ServiceException.Code.OVERLOADED,
                        "an open Kafka transaction in log '" + each.name()
                                + "' hides the newest record of the key; try again when it has ended");
            }
        }
    }

    /** Returns the topic to which the epoch and the keys of a batch apply, or null if they apply only to its log. */
    private @Nullable KnownTopic topicOf(CallContext call, NewBatch batch) throws ServiceException {
        TopicTable all = replica.topics();
        KnownTopic topic = all.areStored() && (batch.hasKeys() || batch.writerEpoch() != Command.NO_EPOCH)
                ? all.of(batch.log()).orElse(null)
                : null;
        if (topic == null) {
            return null;
        }
        var series = new LogSeries(topic.name(), topic.id(), topic.partitions());
        if (batch.keys().conditionKey() != null) {
            LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
        }
        return topic;
    }

    /** A writer with rights on single partitions fences only those. Numbered logs may be declared a topic before the batch is applied. */
    private static boolean fencesOnlyLog(CallContext call, KnownTopic topic, NewBatch batch) {
        return batch.writerEpoch() > topic.state().writerEpoch()
                && !(topic.state().declared()
                        && IntStream.range(0, topic.partitions())
                                .allMatch(number -> call.may(ServiceOperation.FENCE, topic.partition(number))));
    }

    /** A condition with the result of its lookup, as in {@link KeyChecks.OfTopic}. */
    private record Found(KeyChecks.Condition condition, long logId, boolean elsewhere) {}

    private static void checkKeyLog(LogInfo log, @Nullable String keyLog) throws ServiceException {
        boolean numbered = LogName.partitionNumber(log.name()) >= 0;
        if (keyLog != null
                && !keyLog.equals(log.name())
                && !(numbered
                        && LogName.partitionNumber(keyLog) >= 0
                        && LogName.parent(keyLog).equals(LogName.parent(log.name())))) {
            ArgumentChecks.checkLogName(keyLog);
            throw ServiceException.invalid("the key is expected in '" + keyLog
                    + "'; expected the full name of the log in which a get has found it, such as '" + log.name() + "'");
        }
    }

    private Found find(CallContext call, LogInfo log, @Nullable KnownTopic topic, ByteBuffer key, NewBatch batch)
            throws ServiceException {
        LogLookup.requireKeyIndex(replica, log);
        NewBatch.Keys keys = batch.keys();
        long expected = keys.keyOffset();
        if (expected != KeyChecks.ABSENT) {
            ArgumentChecks.checkOffset(expected);
        }
        checkKeyLog(log, keys.keyLog());
        leader.requireStateVersion(StateVersion.KEY_CHECKS);
        List<LogInfo> logs = topic == null ? List.of(log) : topics.partitions(topic);
        // In this order, every write of the key is seen by the state or by one of the two lookups.
        long writeCount = replica.keys().writeCount();
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        if (topic != null
                && !replica.topics()
                        .find(topic.name())
                        .map(now -> now.partitions() == topic.partitions())
                        .orElse(false)) {
            writeCount = -1; // a new partition may have the key, so the state must ask for another lookup
        }
        prepare(logs, key, deadlineNanos);
        List<TopicKeys.Write> writes =
                topic != null ? topics.writes(topic, key, deadlineNanos) : topics.writes(log, key, deadlineNanos);
        TopicKeys.Write newest =
                writes.stream().findFirst().filter(TopicKeys.Write::live).orElse(null);
        // Clients of release 0.4.0 ask the topic for a key, but name a partition in their condition.
        if (newest != null
                && expected == KeyChecks.ABSENT
                && replica.keys().isSuperseded(newest.log().id(), newest.offset())) {
            newest = null;
        }
        long found = newest == null ? KeyChecks.ABSENT : newest.offset();
        boolean elsewhere = newest != null
                && found == expected
                && (keys.keyLog() == null
                        ? topic != null && topics.isAmbiguous(topic, writes, key)
                        : !keys.keyLog().equals(newest.log().name()));
        if (newest != null && found == expected && !elsewhere && batch.logId() == Command.ANY_LOG) {
            String seenIn = keys.keyLog() == null && topic != null
                    ? topic.name()
                    : newest.log().name();
            new DeletedNamesakes(replica)
                    .requireUnambiguous(
                            call,
                            seenIn,
                            newest.write().record(),
                            replica.logs().policy(newest.log().id()).keepsHistory(),
                            deadlineNanos);
        }
        return new Found(
                new KeyChecks.Condition(
                        KeyChecks.fingerprint(key),
                        elsewhere && topic == null ? Long.MAX_VALUE : expected,
                        found,
                        writeCount),
                newest == null ? 0 : newest.log().id(),
                elsewhere);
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

    /** Returns whether a log would treat a batch with an idempotency key as a repeat. */
    public boolean isRepeat(CallContext call, LogInfo log, NewBatch batch) throws ServiceException {
        long hash = contentHash(batch.keys(), batch.records(), batch.count());
        return first(call, log.id(), false, batch)
                .filter(first -> first.contentHash() == hash)
                .isPresent();
    }

    /** Returns the first append with the idempotency key of a batch through the name of a topic, while the key is in use. */
    public Optional<FirstAppend> first(CallContext call, KnownTopic topic, NewBatch batch) throws ServiceException {
        return first(call, topic.id(), true, batch);
    }

    private Optional<FirstAppend> first(CallContext call, long logId, boolean ofTopic, NewBatch batch)
            throws ServiceException {
        String key = Objects.requireNonNull(batch.keys().idempotencyKey());
        return replica.keys().firstAppend(idempotency(call, logId, ofTopic, key, 0), leader.nowMs());
    }

    private KeyChecks.Idempotency idempotency(
            CallContext call, long logId, boolean ofTopic, String key, long contentHash) throws ServiceException {
        byte[] text = key.getBytes(StandardCharsets.UTF_8);
        if (text.length == 0 || text.length > MAX_IDEMPOTENCY_KEY_BYTES) {
            throw ServiceException.invalid("the idempotency key has " + text.length + " bytes; expected 1 to "
                    + MAX_IDEMPOTENCY_KEY_BYTES + ", such as the id of a request");
        }
        leader.requireStateVersion(StateVersion.KEY_CHECKS);
        KeyHash id = replica.keys().idempotencyId(logId, ofTopic, text);
        LogInfo stored = replica.keys().idempotencyLog().orElse(null);
        if (stored == null) {
            return new KeyChecks.Idempotency(id, contentHash, 0, null);
        }
        FirstAppend earlier = replica.newestRecord(stored, FirstAppend.recordKey(id), wait.lookupDeadlineNanos(call))
                .map(record -> IdempotencyLog.decode(id, record))
                .orElse(null);
        return new KeyChecks.Idempotency(id, contentHash, stored.endOffset(), earlier);
    }

    /** Hashes the first {@code count} records. Takes the fields rather than the bytes, because clients may encode the same records differently. The result is stored. */
    public static long contentHash(NewBatch.Keys keys, ByteBuffer records, int count) throws ServiceException {
        if (keys.anyRecords()) {
            return 0;
        }
        MessageDigest digest = KeyHash.newDigest();
        try {
            for (BatchView record = new BatchView().over(records); record.next() && record.ordinal() < count; ) {
                List<ByteBuffer> headers = new ArrayList<>();
                boolean[] delayed = {false};
                record.eachHeader((name, value) -> {
                    delayed[0] |= name.equals(DueHeader.DELAY);
                    // A repeat belongs to another trace, and has counted its delay from a later time.
                    if (!name.startsWith(io.walnut.client.Record.TRACE_HEADER_PREFIX)
                            && !(delayed[0] && DueHeader.isNamed(name))) {
                        headers.add(StandardCharsets.UTF_8.encode(name));
                        headers.add(value.slice());
                    }
                });
                digest.update(ByteBuffer.allocate(1 + 8 + 8 + 4)
                        .put((byte) (record.deletes() ? 1 : 0))
                        .putLong(record.timeMs(BatchWriter.BATCH_TIME))
                        .putLong(record.timeToLiveMs())
                        .putInt(headers.size() / 2)
                        .flip());
                addField(digest, record.key());
                addField(digest, record.value());
                headers.forEach(field -> addField(digest, field));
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
