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
 * Checks that the partitions of a compacted topic can be restored one at a time. Only their append times then order the records of a key,
 * so no key may have different values in two partitions within one millisecond.
 */
record SimultaneousWrites(BackupState backup) {
    private record Batch(LogInfo log, BatchLocation location) {}

    private record Write(String log, Optional<HashCode> value) {}

    /** For partition 0, which is restored first, this checks all partitions. */
    void refuse(LogInfo partition) throws IOException {
        KnownTopic topic = backup.state().topics().of(partition.name()).orElse(null);
        if (topic == null || !backup.state().logs().policy(partition.id()).compactByKey()) {
            return;
        }
        Queue<Batch> next = new PriorityQueue<>(Comparator.comparingLong((Batch each) -> each.location.timestampMs()));
        backup.logsOf(topic.name())
                .forEach(log -> batchAt(log, log.startOffset()).ifPresent(next::add));
        while (!next.isEmpty()) {
            long timeMs = next.element().location.timestampMs();
            List<Batch> batches = new ArrayList<>();
            while (!next.isEmpty() && next.element().location.timestampMs() == timeMs) {
                Batch batch = next.remove();
                batches.add(batch);
                batchAt(batch.log, batch.location.endOffset()).ifPresent(next::add);
            }
            Set<Long> logIds = batches.stream().map(each -> each.log.id()).collect(Collectors.toSet());
            if (logIds.size() > 1 && (partition.id() == topic.id() || logIds.contains(partition.id()))) {
                batches.sort(Comparator.comparingLong(each -> each.location.lsn()));
                compare(topic, batches);
            }
        }
    }

    private Optional<Batch> batchAt(LogInfo log, long offset) {
        return backup.state().batches().firstStored(log.id(), offset).map(location -> new Batch(log, location));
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

    private static void compare(KnownTopic topic, String log, RecordPage.Run run, Map<HashCode, Write> writes)
            throws IOException {
        try {
            for (BatchView record = new BatchView().over(run.bytes()); record.next(); ) {
                ByteBuffer key = record.key();
                var write = new Write(
                        log,
                        Optional.ofNullable(record.deletes() ? null : record.value())
                                .map(SimultaneousWrites::hash));
                Write earlier = key == null ? null : writes.put(hash(key), write);
                if (earlier != null && !earlier.log.equals(log) && !earlier.value.equals(write.value)) {
                    throw new IOException("a key was written to '" + earlier.log + "' and '" + log
                            + "' in the same millisecond, so a get could return its older value if the partitions are restored one at a time; restore the whole topic '"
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
