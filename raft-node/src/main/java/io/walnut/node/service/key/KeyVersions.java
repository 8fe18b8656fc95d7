package io.walnut.node.service.key;

import io.walnut.node.keys.KeyVersion;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Gives keys their versions, and decides whether a key still has one. See ADR 55. Thread-safe. */
public final class KeyVersions {
    private final LogReplica replica;
    private final TopicKeys keys;

    /** What a reader must note before it looks at any record, because only the changes after that point make its version fail. */
    public record Start(long seenLsn, long generation, List<Hidden> hidden) {
        /** False while the state cannot check versions. */
        public boolean hasVersions() {
            return generation >= 0;
        }
    }

    /** The records from an offset to the end of a log, which an open transaction hides. All are younger than the entry at {@code lsn}. */
    public record Hidden(LogInfo log, long offset, long lsn) {}

    /**
     * The newest record of a key, which may be a delete, and the key's version.
     *
     * @param logs all that were searched
     */
    public record Lookup(List<LogInfo> logs, TopicKeys.@Nullable Write newest, KeyVersion version) {
        public Optional<TopicKeys.Write> value() {
            return Optional.ofNullable(newest).filter(TopicKeys.Write::live);
        }
    }

    KeyVersions(LogReplica replica, TopicKeys keys) {
        this.replica = replica;
        this.keys = keys;
    }

    public Start start(LogSeries series) throws ServiceException {
        if (!replica.supports(StateVersion.KEY_VERSIONS)) {
            return new Start(-1, -1, List.of());
        }
        long seenLsn = replica.appliedIndex();
        long generation = replica.keys().metadata(series.firstLogId()).generation();
        List<Hidden> hidden = new ArrayList<>();
        for (LogInfo log : keys.logs(series)) {
            long stable = replica.stableOffset(log);
            if (stable < log.endOffset()) {
                long lsn =
                        replica.firstStored(log, stable).map(BatchLocation::lsn).orElse(0L) - 1;
                hidden.add(new Hidden(log, stable, lsn));
            }
        }
        return new Start(seenLsn, generation, hidden);
    }

    /**
     * Returns the entry up to which a reader has seen all records of an absent key. Reading the hidden records takes long, so that is only
     * done if the version would otherwise fail at once.
     */
    private long seenLsn(Start start, List<LogInfo> logs, ByteBuffer key, long deadlineNanos) throws ServiceException {
        long beforeHidden = start.hidden.stream().mapToLong(Hidden::lsn).reduce(start.seenLsn, Math::min);
        if (beforeHidden == start.seenLsn || !mayHaveForgottenSince(logs, beforeHidden)) {
            return beforeHidden;
        }
        for (Hidden hidden : start.hidden) {
            if (mayHaveKey(hidden, key, deadlineNanos)) {
                return beforeHidden;
            }
        }
        return start.seenLsn;
    }

    private boolean mayHaveKey(Hidden hidden, ByteBuffer key, long deadlineNanos) {
        try {
            if (replica.hasRecordFrom(hidden.log, hidden.offset, key, deadlineNanos)) {
                return true;
            }
        } catch (ServiceException e) {
            return true; // the read itself does not need these records
        }
        // The transaction may have ended, and its records may have been removed before they were read.
        long id = hidden.log.id();
        return replica.keys().metadata(id).forgottenEnd() > hidden.offset
                || replica.find(id)
                        .filter(now -> now.startOffset() <= hidden.offset)
                        .isEmpty();
    }

    /** Searches the log, or the partitions that the topic has now. */
    public Lookup find(LogSeries series, Start start, ByteBuffer key, long deadlineNanos) throws ServiceException {
        KnownTopic topic = series.count() == 0 ? null : keys.topic(series);
        List<LogInfo> logs = topic == null ? keys.logs(series) : keys.partitions(topic);
        List<TopicKeys.Write> writes = topic == null
                ? keys.writes(logs.getFirst(), key, deadlineNanos)
                : keys.writes(topic, key, deadlineNanos);
        TopicKeys.Write newest = writes.isEmpty() ? null : writes.getFirst();
        return new Lookup(
                logs,
                newest,
                new KeyVersion(
                        KeyHash.of(StandardCharsets.UTF_8.encode(replica.historyId()))
                                .high(),
                        topic == null ? series.firstLogId() : -series.firstLogId(),
                        start.generation,
                        newest == null ? 0 : newest.log().id(),
                        newest == null ? 0 : newest.offset(),
                        newest == null ? 0 : valueCrc(newest),
                        newest != null && newest.live() ? KeyVersion.PRESENT : seenLsn(start, logs, key, deadlineNanos),
                        key.duplicate()));
    }

    /** Not the checksum of the record, whose encoding can change when it is archived. */
    private static long valueCrc(TopicKeys.Write write) {
        BatchView record = new BatchView().over(write.write().record().bytes());
        try {
            return write.live() && record.next() ? BatchCheck.crc32c(record.value()) : 0;
        } catch (MalformedRecordException e) {
            return 0;
        }
    }

    /** Returns whether nothing has been written to a key between a version and a lookup. */
    boolean holds(KeyVersion seen, Lookup lookup) throws ServiceException {
        KeyVersion now = lookup.version;
        if (seen.seenLsn() == KeyVersion.PRESENT || now.seenLsn() == KeyVersion.PRESENT) {
            // A newer record cannot go while this one counts, so there has been none.
            return seen.equals(now);
        }
        if (seen.cluster() != now.cluster()
                || seen.scope() != now.scope()
                || seen.generation() != now.generation()
                || (now.logId() != 0 && (seen.logId() != now.logId() || seen.offset() != now.offset()))) {
            return false;
        }
        return !mayHaveForgottenSince(lookup.logs, seen.seenLsn());
    }

    private boolean mayHaveForgottenSince(List<LogInfo> logs, long lsn) throws ServiceException {
        for (LogInfo log : logs) {
            if (keys.mayHaveForgottenSince(log, lsn)) {
                return true;
            }
        }
        return false;
    }
}
