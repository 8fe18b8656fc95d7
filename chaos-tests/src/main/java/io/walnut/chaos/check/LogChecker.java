package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.FAILED_APPEND_IS_THERE;
import static io.walnut.chaos.check.Anomaly.FUTURE;
import static io.walnut.chaos.check.Anomaly.HOLE;
import static io.walnut.chaos.check.Anomaly.LOST;
import static io.walnut.chaos.check.Anomaly.TORN_BATCH;
import static io.walnut.chaos.check.Anomaly.TRIM_UNDONE;
import static io.walnut.chaos.history.Fact.COMPACTED;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.KEEP_DELETES_MS;
import static io.walnut.chaos.history.Fact.MAX_AGE_MS;
import static io.walnut.chaos.history.Fact.MAX_BYTES;
import static io.walnut.chaos.history.Fact.MAX_RECORDS;
import static io.walnut.chaos.history.Fact.START;

import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Describe;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Operation.Status;
import io.walnut.chaos.history.Operation.Trim;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Judges the history of one log, in time and memory proportional to its operations and records. The operations can be added in
 * any order. If the log was not trimmed and was read to its end afterwards, the result is exact: there is a violation if and only
 * if no order of the operations that respects real time explains the answers of a single log. Not thread-safe.
 */
final class LogChecker {
    private final ViolationCollector findings = new ViolationCollector();
    private final VersionOrder order = new VersionOrder(findings);
    private final EndTimes ends = new EndTimes(findings, order::idAt);
    private final StartTimes starts = new StartTimes(findings);
    private final FinalReadCheck finals = new FinalReadCheck(findings);
    private final SilentTailCheck silences = new SilentTailCheck(findings);
    private final List<Append> unknown = new ArrayList<>();
    private final List<Append> failed = new ArrayList<>();
    private final Set<String> asked = new HashSet<>(); // nodes that were asked for what they have
    private long unseen; // number of records of appends with an unknown outcome that nobody saw
    private long toldEnd; // the highest end in any answer
    private boolean trimmed;
    private boolean compacted; // missing records are left to CompactionRule or PartitionRule
    private boolean retained; // how far the start may move is left to RetentionRule

    private long operations;

    void add(Operation operation) {
        if (operation instanceof Read tail && tail.mode() == Mode.TAIL) {
            silences.add(tail);
            if (tail.waited() > 0) {
                return; // it says nothing about the content of the log
            }
        }
        operations++;
        if (!operation.call().ok() && operation.has(END)) { // a refusal that names the end
            bounds(
                    operation.call().invoked(),
                    operation.call().returned(),
                    Mode.LINEARIZABLE,
                    operation.get(START),
                    operation.get(END));
        }
        switch (operation) {
            case Append append -> append(append);
            case Read read -> read(read);
            case Describe describe -> describe(describe);
            case Trim trim -> trim(trim);
            case Status _ -> {} // not about a log
        }
    }

    private void settings(Describe command) {
        compacted |= command.has(KEEP_DELETES_MS) || command.has(Fact.PARTITION);
        if (command.has(MAX_RECORDS) || command.has(MAX_BYTES) || command.has(MAX_AGE_MS)) {
            retained = true;
            starts.trimmedSince(Long.MAX_VALUE, command.call().invoked());
        }
    }

    /** Returns the offset of a batch, or a negative number if no answer shows that it is in the log. */
    long offsetOf(Append append) {
        for (int i = 0; i < append.count(); i++) {
            long offset = order.offsetOf(append.firstId() + i);
            if (offset >= 0) {
                return offset - i;
            }
        }
        return Operation.UNKNOWN;
    }

    ViolationCollector findings() {
        return findings;
    }

    private void append(Append append) {
        order.invoked(append.firstId(), append.count());
        if (append.ordered()) {
            // A Kafka producer continues after a send that failed.
            order.inOrder(append.firstId(), append.has(Fact.PARTITION));
        }
        switch (append.call().outcome()) {
            case FAIL -> failed.add(append);
            case INFO -> unknown.add(append);
            case OK -> {
                long offset = append.firstOffset();
                order.put(offset, append.firstId(), append.count());
                ends.batch(offset, append.count());
                ends.appendedSince(offset, append.call().invoked());
                ends.appendedUntil(offset + append.count(), append.call().returned());
                toldEnd = Math.max(toldEnd, offset + append.count());
            }
        }
    }

    private void read(Read read) {
        asked.add(read.node());
        // Also if the read failed later: the records that arrived were in the log.
        long expected = read.from();
        for (Run run : read.records()) {
            if (run.offset() < expected
                    || (run.offset() > expected && (!read.has(COMPACTED) || run.endOffset() > read.to()))) {
                findings.add(
                        HOLE, expected, "a read continued with offset " + run.offset(), WitnessMatcher.itself(read));
            }
            order.put(run);
            expected = run.endOffset();
        }
        long returned = read.call().returned();
        if (!read.records().isEmpty()) {
            ends.reached(expected, returned);
            if (read.mode() == Mode.LINEARIZABLE) {
                starts.notBeyond(read.from(), read.call().invoked());
                findContradictions(read, expected);
            }
        }
        if (read.mode() == Mode.FINAL) {
            finals.add(read);
        }
        bounds(read.call().invoked(), returned, read.mode(), read.start(), read.end());
    }

    /** Checks a single answer: its records must lie within the bounds of the log that it names. */
    private void findContradictions(Read read, long to) {
        if (read.end() != Operation.UNKNOWN && read.end() < to) {
            findings.add(
                    FUTURE,
                    read.end(),
                    "a read reported that the log ends here, but returned records up to offset " + (to - 1),
                    WitnessMatcher.itself(read));
        }
        if (read.start() > read.from()) {
            findings.add(
                    TRIM_UNDONE,
                    read.from(),
                    "a read reported that the log begins at " + read.start() + ", but returned this earlier record",
                    WitnessMatcher.itself(read));
        }
    }

    private void describe(Describe describe) {
        asked.add(describe.node());
        settings(describe);
        if (describe.call().ok()) {
            bounds(
                    describe.call().invoked(),
                    describe.call().returned(),
                    describe.mode(),
                    describe.start(),
                    describe.end());
        }
    }

    private void bounds(long invoked, long returned, Mode mode, long start, long end) {
        boolean current = mode == Mode.LINEARIZABLE || mode == Mode.FINAL;
        if (end != Operation.UNKNOWN) {
            toldEnd = Math.max(toldEnd, end);
            if (mode == Mode.LINEARIZABLE) { // a final read that is too short is reported as a loss instead
                ends.exactly(end, invoked, returned);
            } else {
                ends.sawEnd(end);
                ends.reached(end, returned);
            }
        }
        if (start != Operation.UNKNOWN) {
            if (current) {
                starts.exactly(start, invoked, returned);
            } else {
                starts.reached(start, returned);
            }
        }
    }

    private void trim(Trim trim) {
        if (trim.call().outcome() == Outcome.FAIL) {
            return;
        }
        trimmed = true;
        starts.trimmedSince(trim.before(), trim.call().invoked());
        if (trim.call().ok()) {
            starts.reached(trim.before(), trim.call().returned());
            ends.reached(trim.before(), trim.call().returned());
            toldEnd = Math.max(toldEnd, trim.before());
            if (trim.start() != Operation.UNKNOWN) {
                starts.exactly(trim.start(), trim.call().invoked(), trim.call().returned());
                if (trim.start() < trim.before()) {
                    findings.add(
                            TRIM_UNDONE,
                            trim.start(),
                            "a trim before offset " + trim.before()
                                    + " succeeded, but reported that the log begins here",
                            WitnessMatcher.itself(trim));
                }
            }
        }
    }

    /** Checks everything. Must be called once, after the last operation. */
    ViolationCollector judge() {
        finals.join(starts);
        unknown.forEach(this::judgeUnknown);
        failed.forEach(this::judgeFailed);
        finals.check();
        order.findPhantoms();
        order.findOutOfOrder();
        long end = Math.max(order.end(), toldEnd);
        if (finals.complete()) {
            if (!compacted) {
                findHoles();
            }
            if (end > finals.end()) {
                findings.add(
                        LOST,
                        finals.end(),
                        "the log ends here after the run, but " + (end - finals.end())
                                + " later records had been acknowledged or read",
                        WitnessMatcher.knewEnd(finals.end() + 1),
                        finals.longest());
            }
        }
        ends.check(end);
        starts.check();
        if (silences.anyWaits()) {
            silences.check(ends.knownSince(end));
        }
        return findings;
    }

    /**
     * Returns whether the absence of violations proves anything: that takes complete final reads of each node that was ever asked
     * for what it has.
     */
    boolean conclusive() {
        asked.remove(""); // stands for calls whose client chose the node
        return finals.complete(asked);
    }

    /** Returns whether the log was trimmed, and in no way that the search does not know. */
    boolean trimmed() {
        return trimmed && !retained && !compacted;
    }

    long operations() {
        return operations;
    }

    private void judgeUnknown(Append append) {
        long base = Operation.UNKNOWN; // offset of the batch, derived from the first of its records that was seen
        int there = 0;
        int lastMissing = -1;
        for (int i = 0; i < append.count(); i++) {
            long offset = order.offsetOf(append.firstId() + i);
            if (offset < 0) {
                lastMissing = i;
                continue;
            }
            if (there++ == 0) {
                base = offset - i;
            }
            ends.appendedSince(offset, append.call().invoked());
            if (offset - i != base || base < 0) {
                findings.add(
                        TORN_BATCH,
                        offset,
                        "record " + Ids.text(append.firstId() + i) + " is not next to the others of its batch",
                        WitnessMatcher.itself(append),
                        WitnessMatcher.saw(offset, append.firstId() + i));
            }
        }
        unseen += append.count() - there;
        if (there > 0 && base >= 0) {
            ends.batch(base, append.count());
        }
        // Missing records below the start may have been there before the trim.
        if (!compacted && there > 0 && lastMissing >= 0 && finals.complete() && base + lastMissing >= finals.start()) {
            findings.add(
                    TORN_BATCH,
                    Math.max(base, 0),
                    "only " + there + " of the " + append.count() + " records of the batch that begins with "
                            + Ids.text(append.firstId()) + " are there",
                    WitnessMatcher.itself(append),
                    finals.longest());
        }
    }

    private void judgeFailed(Append append) {
        for (int i = 0; i < append.count(); i++) {
            long offset = order.offsetOf(append.firstId() + i);
            if (offset >= 0) {
                findings.add(
                        FAILED_APPEND_IS_THERE,
                        offset,
                        "record " + Ids.text(append.firstId() + i) + " is here, but its append was reported as failed: "
                                + append.call().error(),
                        WitnessMatcher.itself(append),
                        WitnessMatcher.saw(offset, append.firstId() + i));
            }
        }
    }

    private void findHoles() {
        long unknownOffsets = 0;
        for (long offset = 0; offset < finals.start(); offset++) {
            unknownOffsets += order.known(offset) ? 0 : 1;
        }
        if (unknownOffsets > unseen) {
            findings.add(
                    HOLE,
                    0,
                    unknownOffsets
                            + " trimmed offsets have no known record, but the appends with an unknown outcome had only "
                            + unseen + " records",
                    finals.longest());
        }
        for (long offset = finals.start(); offset < finals.end(); offset++) {
            if (!order.known(offset)) {
                findings.add(HOLE, offset, "no answer has a record at this offset", finals.longest());
            }
        }
    }
}
