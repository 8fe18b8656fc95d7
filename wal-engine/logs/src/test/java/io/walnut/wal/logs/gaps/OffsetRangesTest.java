package io.walnut.wal.logs.gaps;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class OffsetRangesTest {
    private static final int OFFSETS = 30_000;

    private record Version(OffsetRanges ranges, BitSet model) {}

    private static OffsetRanges of(BitSet bits) {
        var ranges = new OffsetRanges.Builder();
        for (int from = bits.nextSetBit(0); from >= 0; from = bits.nextSetBit(bits.nextClearBit(from))) {
            ranges.add(from, bits.nextClearBit(from));
        }
        return ranges.build();
    }

    private static BitSet randomBits(Random random) {
        BitSet bits = new BitSet();
        int from = random.nextBoolean() ? 0 : random.nextInt(OFFSETS);
        int longest = random.nextInt(8) == 0 ? 5_000 : 2;
        for (int i = random.nextInt(longest > 2 || random.nextBoolean() ? 4 : 6_000); i > 0; i--) {
            int at = random.nextInt(from, OFFSETS);
            bits.set(at, at + random.nextInt(1, longest + 1));
        }
        return bits;
    }

    @Test
    void everyVersionEqualsASetOfBitsAndStaysAsItIs() {
        long first = Long.getLong("walnut.seed", 1);
        for (long seed = first; seed < first + 20; seed++) {
            try {
                round(new Random(seed));
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("repeat with -Dwalnut.seed=" + seed, e);
            }
        }
    }

    private static void round(Random random) {
        List<Version> versions = new ArrayList<>(List.of(new Version(OffsetRanges.NONE, new BitSet())));
        for (int step = 0; step < 30; step++) {
            Version old = random.nextInt(4) == 0 ? versions.get(random.nextInt(versions.size())) : versions.getLast();
            BitSet model = (BitSet) old.model.clone();
            if (random.nextInt(4) == 0) {
                int from = random.nextInt(OFFSETS / 2);
                int to = from + random.nextInt(OFFSETS);
                model.clear(0, from);
                model.clear(to, 2 * OFFSETS);
                versions.add(new Version(old.ranges.within(from, to), model));
            } else {
                BitSet added = randomBits(random);
                if (random.nextInt(4) == 0) { // ranges that only touch the old ones, also at the ends of chunks
                    model.stream().forEach(bit -> added.set(bit + 1, !model.get(bit + 1)));
                }
                model.or(added);
                versions.add(new Version(
                        random.nextBoolean()
                                ? old.ranges.union(of(added))
                                : of(added).union(old.ranges),
                        model));
            }
        }
        versions.forEach(version -> check(version.ranges, version.model, random));
    }

    private static void check(OffsetRanges ranges, BitSet model, Random random) {
        BitSet found = new BitSet();
        for (int i = 0; i < ranges.size(); i++) {
            found.set((int) ranges.from(i), (int) ranges.to(i));
        }
        assertThat(found).isEqualTo(model);
        assertThat(ranges.offsets()).isEqualTo(model.cardinality());
        assertThat(ranges).isEqualTo(of(model)).hasSameHashCodeAs(of(model));
        for (int i = 0; i < 20; i++) {
            int at = random.nextInt(OFFSETS);
            assertThat(ranges.skip(at)).isEqualTo(model.nextClearBit(at));
            assertThat(ranges.skipBack(at)).isEqualTo(model.previousClearBit(at - 1) + 1);
            assertThat(ranges.previous(at)).isEqualTo(model.previousSetBit(at - 1));
            assertThat(ranges.next(at)).isEqualTo(model.nextSetBit(at) < 0 ? Long.MAX_VALUE : model.nextSetBit(at));
        }
    }

    @Test
    void aDifferenceEqualsThatOfTwoSetsOfBits() {
        var random = new Random(1);
        for (int round = 0; round < 200; round++) {
            BitSet left = randomBits(random);
            BitSet right = randomBits(random);
            OffsetRanges difference = of(left).minus(of(right));
            left.andNot(right);
            assertThat(difference).isEqualTo(of(left));
        }
    }

    @Test
    void aSmallChangeOfAMillionRangesCopiesLessThanAHundredthOfThem() {
        var builder = new OffsetRanges.Builder();
        for (long i = 0; i < 1_000_000; i++) {
            builder.add(4 * i, 4 * i + 1);
        }
        Compaction all = new Compaction(builder.build(), 4_000_000, 0, Compaction.NEVER);
        Compaction next = new Compaction(
                new OffsetRanges.Builder().add(2_000_002, 2_000_003).build(), 4_000_000, 0, Compaction.NEVER);

        assertThat(allocatedBytes(() -> all.then(next), 1_000_001)).isLessThan(160_000);
        assertThat(allocatedBytes(() -> all.within(5, 4_000_000), 999_998)).isLessThan(160_000);
        assertThat(allocatedBytes(() -> all.within(2_000_000, 2_000_040), 10)).isLessThan(2_000);
    }

    private static long allocatedBytes(Supplier<Compaction> change, int expectedRanges) {
        assertThat(change.get().removed().size()).isEqualTo(expectedRanges); // also loads the classes
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        Compaction _ = change.get();
        return threads.getCurrentThreadAllocatedBytes() - before;
    }

    @Test
    void rangesOfEveryLengthKeepTheirBounds() {
        for (int bits = 0; bits < Long.SIZE - 2; bits++) {
            long to = Long.MAX_VALUE >>> bits;
            OffsetRanges ranges =
                    new OffsetRanges.Builder().add(0, 1).add(2, to).build();
            assertThat(ranges).hasToString("[0, 1, 2, " + to + "]");
            assertThat(ranges.skip(2)).isEqualTo(to);
        }
    }

    @Test
    void countingBackSkipsTheRangesOfSeveralChunks() {
        var builder = new OffsetRanges.Builder();
        for (long from = 1; from < 15_000; from += 5) {
            builder.add(from, from + 1 + from % 4);
        }
        OffsetRanges ranges = builder.build();

        for (long to : new long[] {0, 14_002, 15_010}) {
            long count = 0;
            for (long offset = to - 1; offset >= 0; offset--) {
                if (ranges.skip(offset) == offset) {
                    assertThat(ranges.countBack(to, ++count)).isEqualTo(offset);
                }
            }
            assertThat(ranges.countBack(to, Long.MAX_VALUE)).isZero();
        }
    }
}
