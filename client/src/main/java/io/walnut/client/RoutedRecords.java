package io.walnut.client;

import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/**
 * The records that {@link PartitionedLog#split} has assigned to a partition. They remember by which number of partitions, so that the leader
 * can keep their order if the topic has grown since. A component of {@link LogAppend} would change its equality. Immutable.
 */
final class RoutedRecords extends AbstractList<Record> implements RandomAccess {
    private final List<Record> records;
    private final String log;
    private final int partitions;

    RoutedRecords(List<Record> records, String log, int partitions) {
        this.records = List.copyOf(records);
        this.log = log;
        this.partitions = partitions;
    }

    /** Returns the number of partitions by which the records of an append were routed to its log, or 0. */
    static int routedBy(LogAppend append) {
        return append.records() instanceof RoutedRecords routed && routed.log.equals(append.log())
                ? routed.partitions
                : 0;
    }

    @Override
    public Record get(int index) {
        return records.get(index);
    }

    @Override
    public int size() {
        return records.size();
    }
}
