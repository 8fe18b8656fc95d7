package io.walnut.node.raft.vote;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.LongStream;

/**
 * Tells two terms with the same number apart. Members whose directories were reverted can use a number again, and Raft then takes
 * different entries for the same. Appends carry the leader's time, so the first few entries of a term and an append are enough.
 *
 * @param checksums the CRC32C of the command in each of the term's first committed entries, and 0 for an entry without one. The
 *     last possible one is that of the next command with a time
 */
public record TermFingerprint(long term, long firstIndex, List<Long> checksums) {
    public static final int MAX_CHECKSUMS = 8;

    /** Returns whether no log can have both. One of them may have fewer entries. */
    public boolean contradicts(TermFingerprint other) {
        int common = Math.min(checksums.size(), other.checksums.size());
        return term == other.term
                && (firstIndex != other.firstIndex
                        || !checksums.subList(0, common).equals(other.checksums.subList(0, common)));
    }

    /** Returns for each fingerprint its term, its first index, the number of its checksums, and those. */
    public static long[] encode(Collection<TermFingerprint> fingerprints) {
        LongStream.Builder numbers = LongStream.builder();
        for (TermFingerprint each : fingerprints) {
            numbers.add(each.term).add(each.firstIndex).add(each.checksums.size());
            each.checksums.forEach(numbers::add);
        }
        return numbers.build().toArray();
    }

    /** Stops at the first fingerprint that is incomplete. */
    public static List<TermFingerprint> decode(List<Long> numbers) {
        List<TermFingerprint> fingerprints = new ArrayList<>();
        for (int at = 0; at + 3 <= numbers.size(); ) {
            long count = numbers.get(at + 2);
            if (count < 0 || count > numbers.size() - at - 3) {
                break;
            }
            int end = at + 3 + (int) count;
            fingerprints.add(new TermFingerprint(
                    numbers.get(at), numbers.get(at + 1), List.copyOf(numbers.subList(at + 3, end))));
            at = end;
        }
        return fingerprints;
    }
}
