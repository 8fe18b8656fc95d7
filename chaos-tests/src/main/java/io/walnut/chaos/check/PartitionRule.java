package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.TRANSACTION;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Checks that a Kafka partition keeps its records, and that each reader gets all records of the offsets that it passes. */
final class PartitionRule {
    private final Rules rules;
    private final PartitionReads partition;

    PartitionRule(Rules rules, PartitionReads partition) {
        this.rules = rules;
        this.partition = partition;
    }

    void check() {
        for (Operation append : partition.operations()) {
            long offset = rules.offsetOf(append);
            if (offset >= 0 && !append.has(TRANSACTION) && !partition.survived(offset) && rules.isRead(append)) {
                rules.report(
                        Anomaly.LOST,
                        offset,
                        "this record was acknowledged or read, but no node has it after the run",
                        append);
            }
        }
        partition.reads().stream().filter(read -> read.mode() == Mode.FINAL).forEach(this::checkFinalRead);
        partition.pollsByProcess().forEach(this::checkPolls);
    }

    private void checkFinalRead(Read read) {
        missed(read.from(), read).forEach((offset, other) -> {
            if (partition.survived(offset)) {
                rules.report(
                        Anomaly.REPLICAS_DIFFER,
                        offset,
                        "this record is missing at " + read.node() + ", but another final read has it",
                        other,
                        read);
            }
        });
    }

    private void checkPolls(List<Read> polls) {
        Read previous = null;
        for (Read poll : polls) {
            long position = previous == null ? poll.from() : previous.to();
            if (previous != null && poll.from() < position) {
                rules.report(
                        Anomaly.OFFSET_WENT_BACK,
                        poll.from(),
                        "a consumer continued here after it had reached offset " + position,
                        previous,
                        poll);
            }
            missed(Math.min(position, poll.from()), poll)
                    .forEach((offset, other) -> rules.report(
                            Anomaly.CONSUMER_SKIPPED,
                            offset,
                            "a consumer at offset " + position + " moved past this record",
                            other,
                            poll));
            previous = poll;
        }
    }

    /** Returns the records from this offset to the end of a read that only other reads have returned. */
    private Map<Long, Read> missed(long from, Read read) {
        Map<Long, Read> missed = new TreeMap<>(partition.firstReads().subMap(from, Math.max(from, read.to())));
        missed.keySet().removeAll(PartitionReads.offsets(read));
        return missed;
    }
}
