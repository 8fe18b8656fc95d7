package io.walnut.cli.backup;

import com.google.common.hash.HashCode;
import com.google.common.hash.Hashing;
import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks that the partitions of a topic that finds keys can be restored one at a time. Only their append times then order the records of a
 * key, so no key may have different values in two partitions within one millisecond. In a history, the order of equal values counts too.
 */
record SimultaneousWrites(BackupState backup) {
    private record Batch(LogInfo log, BatchFinder finder, BatchLocation location) {}

    private record Write(String log, Optional<HashCode> value) {}

    /** For partition 0, which is restored first, this checks all partitions. */
    void refuse(LogInfo partition) throws IOException {
        KnownTopic topic = backup.state().topics().of(partition.name()).orElse(null);
        if (topic == null || !backup.state().logs().policy(partition.id()).findsKeys()) {
            return;
        }
        Queue<Batch> next = new PriorityQueue<>(Comparator.comparingLong((Batch each) -> each.location.timestampMs()));
        for (LogInfo log : backup.logsOf(topic.name())) {
            batchAt(log, new BatchFinder(backup, log.id()), log.startOffset()).ifPresent(next::add);
        }
        while (!next.isEmpty()) {
            long timeMs = next.element().location.timestampMs();
            List<Batch> batches = new ArrayList<>();
            while (!next.isEmpty() && next.element().location.timestampMs() == timeMs) {
                Batch batch = next.remove();
                batches.add(batch);
                batchAt(batch.log, batch.finder, batch.location.endOffset()).ifPresent(next::add);
            }
            Set<Long> logIds = batches.stream().map(each -> each.log.id()).collect(Collectors.toSet());
            if (logIds.size() > 1 && (partition.id() == topic.id() || logIds.contains(partition.id()))) {
                batches.sort(Comparator.comparingLong(each -> each.location.lsn())); // so that each entry is read once
                compare(topic, batches);
            }
        }
    }

    /** Passes over lost records, which the copy does not get. */
    private Optional<Batch> batchAt(LogInfo log, BatchFinder finder, long fromOffset) throws IOException {
        for (long offset = fromOffset; offset < log.endOffset(); ) {
            try {
                return finder.at(offset).map(location -> new Batch(log, finder, location));
            } catch (IOException e) {
                RecordPage page = backup.read(log, offset, log.endOffset(), true);
                if (!page.runs().isEmpty()) {
                    throw e;
                }
                offset = page.nextOffset();
            }
        }
        return Optional.empty();
    }

    private void compare(KnownTopic topic, List<Batch> batches) throws IOException {
        Map<HashCode, Write> writes = new HashMap<>();
        for (Batch batch : batches) {
            long end = batch.location.endOffset();
            for (long offset = Math.max(batch.location.baseOffset(), batch.log.startOffset()); offset < end; ) {
                RecordPage page = backup.read(batch.log, offset, end, true);
                for (RecordPage.Run run : page.runs()) {
                    compare(topic, batch.log.name(), run, writes);
                }
                offset = page.nextOffset();
            }
        }
    }

    private void compare(KnownTopic topic, String log, RecordPage.Run run, Map<HashCode, Write> writes)
            throws IOException {
        boolean history = backup.state().logs().policy(topic.id()).keepsHistory();
        try {
            for (BatchView record = new BatchView().over(run.bytes()); record.next(); ) {
                ByteBuffer key = record.key();
                var write = new Write(
                        log,
                        Optional.ofNullable(record.deletes() ? null : record.value())
                                .map(SimultaneousWrites::hash));
                Write earlier = key == null ? null : writes.put(hash(key), write);
                if (earlier != null && !earlier.log.equals(log) && (history || !earlier.value.equals(write.value))) {
                    throw new IOException("a key was written to '" + earlier.log + "' and '" + log
                            + "' in the same millisecond, so its records could change their order if the partitions are restored one at a time; restore the whole topic '"
                            + topic.name() + "', or give --as a name that is not that of a partition");
                }
            }
        } catch (MalformedRecordException e) {
            throw new IOException("cannot read the keys of '" + log + "': " + e.getMessage(), e);
        }
    }

    private static HashCode hash(ByteBuffer bytes) {
        return Hashing.sha256().hashBytes(bytes.duplicate());
    }
}
