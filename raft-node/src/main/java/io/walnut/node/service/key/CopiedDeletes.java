package io.walnut.node.service.key;

import io.walnut.node.batch.PlainBatch;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Marks the copies of deletes in an atomic append that a consumer of the whole topic must skip. Such a copy has no order with later values
 * of its key, which go to the key's home partition. It is only marked if a boundary puts the value that it deletes ahead of the original.
 * See ADR 48. For one thread.
 */
public final class CopiedDeletes {
    public static final CopiedDeletes NONE = new CopiedDeletes(Map.of());

    /** The keys whose deletes get a mark, by the names of the partitions. */
    private final Map<String, Set<ByteBuffer>> marked;

    private CopiedDeletes(Map<String, Set<ByteBuffer>> marked) {
        this.marked = marked;
    }

    /** Blocks to look keys up, if the batches have copies. */
    public static CopiedDeletes find(LogReplica replica, List<NewBatch> batches, long deadlineNanos)
            throws ServiceException {
        Map<String, Set<ByteBuffer>> deleted = new HashMap<>();
        List<Map.Entry<NewBatch, KnownTopic>> topics = new ArrayList<>();
        for (NewBatch batch : batches.size() > 1 ? batches : List.<NewBatch>of()) {
            replica.topics()
                    .of(batch.log())
                    .filter(topic -> batch.transcoder() == null
                            && topic.state().declared()
                            && replica.logs().boundaries(topic.id()).last() > 0
                            && replica.logs().policy(topic.id()).compactByKey())
                    .ifPresent(topic -> {
                        topics.add(Map.entry(batch, topic));
                        deleted.put(batch.log(), deletedKeys(batch));
                    });
        }
        Map<String, Set<ByteBuffer>> marked = new HashMap<>();
        for (var each : topics) {
            KnownTopic topic = each.getValue();
            NewBatch batch = each.getKey();
            LogInfo log = replica.find(batch.log()).orElseThrow(() -> ServiceException.deleted(batch.log()));
            Set<ByteBuffer> copies = new HashSet<>();
            for (ByteBuffer key : deleted.getOrDefault(log.name(), Set.of())) {
                int home = KeyPartitions.home(key, batch.routedBy() > 0 ? batch.routedBy() : topic.partitions());
                if (home != LogName.partitionNumber(log.name())
                        && deleted.getOrDefault(topic.partition(home), Set.of()).contains(key)
                        && replica.logs().policy(log.id()).compactByKey()) {
                    copies.add(key);
                }
            }
            List<Boundaries.Boundary> ends = replica.logs().boundaries(log.id()).ends();
            long boundary = ends.isEmpty() ? 0 : ends.getLast().endOffset();
            Set<ByteBuffer> late = UnstableValues.keysWithValue(replica, log, boundary, copies, deadlineNanos);
            for (ByteBuffer key : copies) {
                if (!hasValueFrom(replica, log, boundary, key, deadlineNanos)) {
                    if (late.contains(key)) {
                        throw UnstableValues.undecided(log.name());
                    }
                    marked.computeIfAbsent(log.name(), _ -> new HashSet<>()).add(key);
                }
            }
        }
        return new CopiedDeletes(marked);
    }

    /** Returns the keys that a batch deletes. A malformed batch is refused later. */
    private static Set<ByteBuffer> deletedKeys(NewBatch batch) {
        Set<ByteBuffer> keys = new HashSet<>();
        try {
            for (BatchView record = new BatchView().over(batch.records()); record.next(); ) {
                if (record.deletes()) {
                    keys.add(record.key());
                }
            }
            return Collections.unmodifiableSet(keys);
        } catch (MalformedRecordException e) {
            return Set.of();
        }
    }

    /** Asks the index first, because reading a record takes its whole batch. */
    private static boolean hasValueFrom(
            LogReplica replica, LogInfo log, long offset, ByteBuffer key, long deadlineNanos) throws ServiceException {
        return replica.newestOffsets(log, List.of(KeyHash.of(key)), deadlineNanos)[0] >= offset
                && replica.newestRecord(log, key.duplicate(), deadlineNanos).isPresent();
    }

    public boolean concerns(NewBatch batch) {
        return marked.containsKey(batch.log());
    }

    /** Returns a valid batch with the marks. A delete that follows a value of its key in the batch gets none. */
    public PlainBatch mark(NewBatch batch) throws ServiceException {
        Set<ByteBuffer> keys = new HashSet<>(marked.getOrDefault(batch.log(), Set.of()));
        try {
            var records = new BatchWriter(batch.sizeBytes());
            for (BatchView record = new BatchView().over(batch.records()); record.next(); ) {
                if (!record.deletes()) {
                    keys.remove(record.key());
                }
                records.copy(record, record.deletes() && keys.contains(record.key()));
            }
            ByteBuffer bytes = records.bytes();
            return new PlainBatch(bytes, BatchCheck.crc32c(bytes));
        } catch (MalformedRecordException e) {
            throw ServiceException.invalid("a batch for a topic must be a plain RecordBatch: " + e.getMessage());
        }
    }
}
