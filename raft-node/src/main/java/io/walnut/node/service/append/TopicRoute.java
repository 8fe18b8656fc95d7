package io.walnut.node.service.append;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Where the records of a batch go.
 *
 * @param partitions for each record
 * @param copies the further partitions that need a delete, because they have a value of its key. Sorted by record
 * @param scope what each part must carry, without its copies. Null if keys and writer epochs apply to each partition alone
 */
public record TopicRoute(
        LogSeries series, List<Integer> partitions, List<Copy> copies, NewBatch.@Nullable TopicPart scope) {
    /** A further partition for a record, which is counted from 0. */
    public record Copy(int record, int partition) {}

    /** The records of a batch that go to one partition. */
    private static final class Part {
        int count;
        int copies;
        int bytes;
    }

    private interface PlaceVisitor {
        void visit(int partition, BatchView record, int from, boolean isCopy);
    }

    TopicRoute withCopies(List<Copy> more) {
        return new TopicRoute(series, partitions, more, scope);
    }

    /** Returns a batch for each partition that gets records. */
    List<NewBatch> split(NewBatch batch, RecordItems items) throws ServiceException {
        Map<Integer, Part> byPartition = new TreeMap<>();
        eachPlace(items, (partition, record, from, isCopy) -> {
            Part part = byPartition.computeIfAbsent(partition, _ -> new Part());
            part.count++;
            part.copies += isCopy ? 1 : 0;
            part.bytes += record.end() - from;
        });
        checkExpectedOffset(batch, items, byPartition.size());
        int conditional = conditionalPartition(batch, items);
        Map<Integer, ByteBuffer> records = new HashMap<>();
        byPartition.forEach((partition, part) -> records.put(partition, ByteBuffer.allocate(part.bytes)));
        eachPlace(
                items,
                (partition, record, from, _) -> Objects.requireNonNull(records.get(partition))
                        .put(items.batch().slice(from, record.end() - from)));
        List<NewBatch> parts = new ArrayList<>();
        byPartition.forEach((partition, part) -> parts.add(NewBatch.of(
                        series.logName(partition),
                        Objects.requireNonNull(records.get(partition)).flip(),
                        part.count,
                        batch.traceparent())
                .withConditions(batch.expectedOffset(), batch.writerEpoch())
                .withLogId(batch.logId())
                .withKeys(
                        (partition == conditional ? batch.keys() : batch.keys().withoutCondition())
                                .withRoute(
                                        scope == null ? null : new NewBatch.TopicPart(part.copies, scope.key()),
                                        scope == null ? 0 : series.count()))));
        return parts;
    }

    /** Visits each record once for every partition that gets it. With a scope, the copies come last. */
    private void eachPlace(RecordItems items, PlaceVisitor visitor) throws ServiceException {
        boolean copiesLast = scope != null && !copies.isEmpty();
        if (copiesLast) {
            items.each((record, from) -> visitor.visit(partitions.get(record.ordinal()), record, from, false));
        }
        Deque<Copy> left = new ArrayDeque<>(copies);
        items.each((record, from) -> {
            if (!copiesLast) {
                visitor.visit(partitions.get(record.ordinal()), record, from, false);
            }
            while (!left.isEmpty() && left.getFirst().record == record.ordinal()) {
                visitor.visit(left.removeFirst().partition, record, from, true);
            }
        });
    }

    private void checkExpectedOffset(NewBatch batch, RecordItems items, int parts) throws ServiceException {
        if (batch.expectedOffset().isPresent() && series.count() > 1 && !items.allHaveKeys()) {
            throw ServiceException.invalid(
                    "an expected offset applies to one log, but a record without a key can go to any partition; name a partition such as '"
                            + series.logName(0) + "'");
        }
        if (batch.expectedOffset().isPresent() && parts > 1) {
            throw ServiceException.invalid("an expected offset applies to one log, but the records belong to " + parts
                    + " partitions; append one key at a time, or name a partition such as '" + series.logName(0) + "'");
        }
    }

    /** Returns the partition that gets the condition on a key. */
    int conditionalPartition(NewBatch batch, RecordItems items) throws ServiceException {
        ByteBuffer key = batch.keys().conditionKey();
        int[] found = {key == null || scope != null || series.count() <= 1 ? partitions.getFirst() : -1};
        if (key != null) {
            items.each(
                    (record, _) -> found[0] = key.equals(record.key()) ? partitions.get(record.ordinal()) : found[0]);
        }
        if (found[0] < 0) {
            throw ServiceException.invalid(
                    "no record has the key of the condition, so that key may be in another partition; add such a record, or name a partition such as '"
                            + series.logName(0) + "'");
        }
        return found[0];
    }
}
