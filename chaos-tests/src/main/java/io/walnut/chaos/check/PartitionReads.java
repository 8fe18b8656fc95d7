package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** The calls to one Kafka partition, and the offsets at which its readers have seen records. */
final class PartitionReads {
    private final List<Operation> operations;
    private final List<Read> reads = new ArrayList<>();
    private final NavigableMap<Long, Read> firstReads = new TreeMap<>();
    private final Set<Long> readAfterRun = new HashSet<>();

    /** The operations must be sorted by their start. */
    PartitionReads(List<Operation> operations) {
        this.operations = operations;
        for (Operation operation : operations) {
            if (operation instanceof Read read) {
                add(read);
            }
        }
    }

    private void add(Read read) {
        reads.add(read);
        for (long offset : offsets(read)) {
            firstReads.merge(
                    offset,
                    read,
                    BinaryOperator.minBy(
                            Comparator.comparingLong(each -> each.call().returned())));
            if (read.mode() == Mode.FINAL) {
                readAfterRun.add(offset);
            }
        }
    }

    static Set<Long> offsets(Read read) {
        return read.records().stream()
                .flatMap(run -> LongStream.range(run.offset(), run.endOffset()).boxed())
                .collect(Collectors.toSet());
    }

    List<Operation> operations() {
        return operations;
    }

    List<Read> reads() {
        return reads;
    }

    /** Returns the polls of each process in their order. A consumer becomes a new process when it is assigned the partition. */
    Collection<List<Read>> pollsByProcess() {
        return reads.stream()
                .filter(read -> read.has(CONSUMER_GROUP) && read.call().ok())
                .collect(Collectors.groupingBy(read -> read.call().process()))
                .values();
    }

    /** Returns, by offset, the read that first returned a record there. */
    NavigableMap<Long, Read> firstReads() {
        return firstReads;
    }

    /** Forgets a record that no reader should have seen, so that the other readers are not blamed for missing it. */
    void ignore(long offset) {
        firstReads.remove(offset);
    }

    /** Returns whether any final read has a record at this offset. */
    boolean survived(long offset) {
        return readAfterRun.contains(offset);
    }
}
