package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.ALTERED;
import static io.walnut.chaos.check.Anomaly.DIVERGENT;
import static io.walnut.chaos.check.Anomaly.DUPLICATE;
import static io.walnut.chaos.check.Anomaly.PHANTOM;
import static io.walnut.chaos.check.Anomaly.REORDERED;
import static io.walnut.chaos.check.Anomaly.SKIPPED;

import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation.Run;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Knows which record is at which offset, according to all answers, and reports contradictions. No search is needed for the order
 * of the records, because an append returns its offset.
 */
final class VersionOrder {
    private static final long NONE = -2;

    private final ViolationCollector findings;
    private final Longs ids = new Longs(NONE);
    private final List<Longs> offsets = new ArrayList<>(); // by client and sequence number
    private final List<BitSet> invoked = new ArrayList<>(); // by client: sequence numbers that it tried to append
    private final BitSet ordered = new BitSet(); // clients that were promised the order of their batches
    private final BitSet maySkip = new BitSet(); // ordered clients whose failed batches do not stop later ones
    private long end;

    VersionOrder(ViolationCollector findings) {
        this.findings = findings;
    }

    /** Adds that a client tried to append these records. */
    void invoked(long firstId, int count) {
        int client = Ids.client(firstId);
        while (client >= invoked.size()) {
            invoked.add(new BitSet());
        }
        int sequence = Math.toIntExact(Ids.sequence(firstId));
        invoked.get(client).set(sequence, sequence + count);
    }

    /** Adds that the client of this record was promised the order of its batches. */
    void inOrder(long id, boolean skipsFailed) {
        maySkip.set(Ids.client(id), skipsFailed);
        ordered.set(Ids.client(id));
    }

    /** Adds that an answer has these records at these offsets. */
    void put(long offset, long firstId, int count) {
        if (firstId == Ids.ALTERED) {
            findings.add(
                    ALTERED, offset, "no client wrote the bytes of this record", WitnessMatcher.saw(offset, firstId));
            end = Math.max(end, offset + 1);
            return;
        }
        Longs places = places(Ids.client(firstId));
        long sequence = Ids.sequence(firstId);
        for (int i = 0; i < count; i++) {
            put(offset + i, firstId + i, places, sequence + i);
        }
        end = Math.max(end, offset + count);
    }

    private void put(long offset, long id, Longs places, long sequence) {
        long known = ids.setIfAbsent(offset, id);
        if (known != id) {
            findings.add(
                    DIVERGENT,
                    offset,
                    "both record " + Ids.text(known) + " and record " + Ids.text(id) + " were seen here",
                    WitnessMatcher.saw(offset, known),
                    WitnessMatcher.saw(offset, id));
        }
        long place = places.setIfAbsent(sequence, offset);
        if (place != offset) {
            findings.add(
                    DUPLICATE,
                    offset,
                    "record " + Ids.text(id) + " is here and also at offset " + place,
                    WitnessMatcher.saw(place, id),
                    WitnessMatcher.saw(offset, id));
        }
    }

    void put(Run run) {
        put(run.offset(), run.firstId(), run.count());
    }

    private Longs places(int client) {
        while (client >= offsets.size()) {
            offsets.add(new Longs(NONE));
        }
        return offsets.get(client);
    }

    /** Returns the offset of a record, or a negative number if no answer has it. */
    long offsetOf(long id) {
        int client = Ids.client(id);
        return client < offsets.size() ? offsets.get(client).get(Ids.sequence(id)) : NONE;
    }

    boolean known(long offset) {
        return idAt(offset) != NONE;
    }

    /** Returns the id of the record at this offset, or a number that is no id if no answer has a record there. */
    long idAt(long offset) {
        return ids.get(offset);
    }

    /** Returns the offset after the last record that any answer has. */
    long end() {
        return end;
    }

    private boolean isInvoked(long id) {
        int client = Ids.client(id);
        return client < invoked.size() && invoked.get(client).get((int) Ids.sequence(id));
    }

    /** Reports records that no client tried to append. */
    void findPhantoms() {
        for (long offset = 0; offset < end; offset++) {
            long id = ids.get(offset);
            if (id != NONE && !isInvoked(id)) {
                findings.add(PHANTOM, offset, "nobody appended record " + Ids.text(id), WitnessMatcher.saw(offset, id));
            }
        }
    }

    /** Reports records of ordered clients that are not in their order, or whose predecessor is missing. */
    void findOutOfOrder() {
        long complete = end; // all offsets from here on have a known record
        while (!ordered.isEmpty() && complete > 0 && known(complete - 1)) {
            complete--;
        }
        for (int client = ordered.nextSetBit(0); client >= 0; client = ordered.nextSetBit(client + 1)) {
            findOutOfOrder(client, complete);
        }
    }

    private void findOutOfOrder(int client, long complete) {
        BitSet sequences = invoked.get(client);
        Longs places = places(client);
        long last = NONE; // sequence number of the last record seen
        long to = 0; // the offset after it
        long missing = NONE;
        for (int sequence = sequences.nextSetBit(0); sequence >= 0; sequence = sequences.nextSetBit(sequence + 1)) {
            long offset = places.get(sequence);
            long id = Ids.of(client, sequence);
            if (offset == NONE) {
                missing = missing == NONE ? sequence : missing;
                continue;
            }
            if (offset < to) {
                long before = Ids.of(client, last);
                findings.add(
                        REORDERED,
                        offset,
                        "record " + Ids.text(id) + " is here, but its client appended it after " + Ids.text(before)
                                + ", which is at offset " + (to - 1),
                        WitnessMatcher.saw(to - 1, before),
                        WitnessMatcher.saw(offset, id));
            } else if (missing != NONE && to >= complete && !maySkip.get(client)) {
                findings.add(
                        SKIPPED,
                        offset,
                        "record " + Ids.text(id) + " is here, but " + Ids.text(Ids.of(client, missing))
                                + ", which its client appended before it, is missing",
                        WitnessMatcher.appends(Ids.of(client, missing)),
                        WitnessMatcher.saw(offset, id));
            }
            if (offset >= to) {
                last = sequence;
                to = offset + 1;
            }
            missing = NONE;
        }
    }
}
