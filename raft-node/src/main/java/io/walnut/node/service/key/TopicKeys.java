package io.walnut.node.service.key;

import io.walnut.node.keys.KeyPartitions;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Finds the records of a key in the partitions of a topic, or in a single log. Thread-safe. */
public final class TopicKeys {
    static final String USE_A_VERSION =
            "give the key's version instead of its offset (--if-version, If-Match or keyUnchanged)";

    private final LogReplica replica;

    /** The newest record of a key in one log. */
    public record Write(int partition, LogInfo log, LogReplica.KeyWrite write) {
        public long offset() {
            return write.record().baseOffset();
        }

        public boolean live() {
            return write.live();
        }

        private Write superseded() {
            return new Write(partition, log, new LogReplica.KeyWrite(write.record(), false, write.order()));
        }
    }

    TopicKeys(LogReplica replica) {
        this.replica = replica;
    }

    /** Returns the topic that a series stood for when it was looked up. It may have grown since. */
    public KnownTopic topic(LogSeries series) throws ServiceException {
        return replica.topics()
                .find(series.name())
                .filter(topic -> topic.id() == series.firstLogId())
                .orElseThrow(() -> ServiceException.deleted(series.name()));
    }

    public LogInfo partition(KnownTopic topic, int number) throws ServiceException {
        return replica.find(topic.partition(number)).orElseThrow(() -> ServiceException.deleted(topic.name()));
    }

    List<LogInfo> partitions(KnownTopic topic) throws ServiceException {
        List<LogInfo> logs = new ArrayList<>();
        for (int number = 0; number < topic.partitions(); number++) {
            logs.add(partition(topic, number));
        }
        return logs;
    }

    /** Returns the single log of a series, or the partitions that its topic has now. */
    List<LogInfo> logs(LogSeries series) throws ServiceException {
        return series.count() > 0
                ? partitions(topic(series))
                : List.of(replica.find(series.firstLogId()).orElseThrow(() -> ServiceException.deleted(series.name())));
    }

    /** Returns the newest record of a key in a single log, if it has one. */
    List<Write> writes(LogInfo log, ByteBuffer key, long deadlineNanos) throws ServiceException {
        return replica.newestWrite(log, key, deadlineNanos).map(write -> new Write(0, log, write)).stream()
                .toList();
    }

    /** Returns the newest record of a key in each partition that has one, the newest of all first. */
    public List<Write> writes(KnownTopic topic, ByteBuffer key, long deadlineNanos) throws ServiceException {
        while (true) {
            List<Write> writes = new ArrayList<>();
            for (int partition = 0; partition < topic.partitions(); partition++) {
                write(topic, partition, key, deadlineNanos).ifPresent(writes::add);
            }
            writes.sort(Comparator.comparing((Write each) -> each.write.order()).reversed());
            if (writes.isEmpty() || !writes.getFirst().live()) {
                return writes;
            }
            // Check the mark after the search, because a value is marked as superseded before the record that replaced
            // it is trimmed.
            Write newest = writes.getFirst();
            if (replica.keys().isSuperseded(newest.log.id(), newest.offset())) {
                writes.set(0, newest.superseded());
                return writes;
            }
            if (topic.partitions() == 1) {
                return writes;
            }
            // A compaction removes a delete once the value that it hides is gone, which may have happened during the
            // search.
            Optional<Write> again = write(topic, writes.getFirst().partition, key, deadlineNanos);
            if (again.isPresent()) {
                writes.set(0, again.get());
                requireNoneForgotten(
                        topic, again.get().partition, again.get().write.order().lsn(), key);
                return writes;
            }
        }
    }

    public Optional<Write> write(KnownTopic topic, int partition, ByteBuffer key, long deadlineNanos)
            throws ServiceException {
        if (replica.environment().nanoTime() - deadlineNanos > 0 && topic.partitions() > 1) {
            throw ServiceException.unavailable("the search for keys in the " + topic.partitions() + " partitions of '"
                    + topic.name() + "' takes too long; try again, with fewer deletes at once if there are any");
        }
        LogInfo log = partition(topic, partition);
        LogLookup.requireKeyIndex(replica, log);
        if (log.startOffset() == log.endOffset()) {
            return Optional.empty();
        }
        return replica.newestWrite(log, key, deadlineNanos).map(write -> new Write(partition, log, write));
    }

    /**
     * Throws if numbered logs that are not a topic may have lost a record of a key since an entry. Only a declared topic marks the older
     * records in its other partitions.
     *
     * @param partition the one that got a record of the key with that entry
     */
    public void requireNoneForgotten(KnownTopic topic, int partition, long lsn, ByteBuffer key)
            throws ServiceException {
        for (int number = 0; !topic.state().declared() && number < topic.partitions(); number++) {
            LogInfo other = partition(topic, number);
            if (number != partition && mayHaveForgottenSince(other, lsn - 1) && possibleEnd(topic, other, key) > 0) {
                throw ServiceException.refused(
                        "log '" + other.name() + "' has removed records that may have replaced the key's record in '"
                                + topic.partition(partition)
                                + "'; name one of the logs, or make them a topic with 'walnut log declare "
                                + topic.name() + "'");
            }
        }
    }

    /** Returns whether a log may have got a record after an entry, and removed it although it was the newest of its key. */
    boolean mayHaveForgottenSince(LogInfo log, long lsn) throws ServiceException {
        KeyMetadata known = replica.keys().metadata(log.id());
        return known.forgottenLsn() > lsn
                && replica.firstStored(log, Math.max(log.startOffset(), known.forgottenEnd()))
                        .filter(oldestKept -> oldestKept.lsn() <= lsn)
                        .isEmpty();
    }

    /** Returns the offset at and above which a partition has never had a record of a key. */
    public long possibleEnd(KnownTopic topic, LogInfo partition, ByteBuffer key) {
        return LogName.partitionNumber(partition.name()) == KeyPartitions.home(key, topic.partitions())
                ? partition.endOffset()
                : replica.keys().metadata(partition.id()).strayEnd(topic.state(), partition.endOffset());
    }

    /**
     * Returns whether a key may have had the offset of its newest record in another partition too. A caller that names only this offset may
     * then have seen the other record.
     *
     * @param writes the result of {@link #writes}
     */
    public boolean isAmbiguous(KnownTopic topic, List<Write> writes, ByteBuffer key) throws ServiceException {
        Write newest = writes.getFirst();
        long offset = newest.offset();
        Set<Long> withLaterRecord = writes.stream()
                .filter(write -> write.offset() >= offset)
                .map(write -> write.log.id())
                .collect(Collectors.toSet());
        for (LogInfo other : partitions(topic)) {
            boolean mayHaveForgotten = offset < possibleEnd(topic, other, key)
                    && offset
                            < Math.max(
                                    other.startOffset(),
                                    replica.keys().metadata(other.id()).forgottenEnd());
            if (other.id() != newest.log.id()
                    && (mayHaveForgotten || withLaterRecord.contains(other.id()))
                    && mayHaveHad(other, offset, key)) {
                return true;
            }
        }
        return offset < replica.keys().metadata(topic.id()).deletedEnd();
    }

    /** Returns the error for a condition that {@link #isAmbiguous}. Clients do not retry it, because a new get would give the same offset. */
    public static ServiceException ambiguous(String log, long offset) {
        return ServiceException.refused("the key is at offset " + offset + " of '" + log
                + "', and may have had the same offset in another partition; " + USE_A_VERSION
                + ", or name the partition in which you saw it (--expect-key-in or Walnut-Expected-Key-Log)");
    }

    private boolean mayHaveHad(LogInfo log, long offset, ByteBuffer key) throws ServiceException {
        if (offset < log.startOffset() || replica.compaction(log.id()).removed().skip(offset) != offset) {
            return true;
        }
        List<Runnable> borrowed = new ArrayList<>();
        try {
            var query = new PageReader.Query(offset, offset + 1, 1, 0, record -> key.equals(record.key()));
            return replica.read(log, query, borrowed::add).runs().stream().anyMatch(run -> run.baseOffset() == offset);
        } finally {
            borrowed.forEach(Runnable::run);
        }
    }
}
