package io.walnut.wal.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ZerosAheadTest {
    private static final int BLOCK = 4096;
    private static final int LENGTH = 8 << 20;

    @Test
    void zerosNeverCoverAWriteThatHasBegunInAnyOrder() throws IOException {
        int[] filled = {0};
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            List<int[]> writes = new ArrayList<>();
            for (int at = 0, bytes = BLOCK;
                    at + bytes <= LENGTH;
                    at += bytes, bytes = BLOCK * (random.nextInt(20) == 0 ? 64 : 1)) {
                writes.add(Math.max(0, writes.size() - random.nextInt(4)), new int[] {at, bytes});
            }
            ZerosAhead zeros = new ZerosAhead(LENGTH);
            BitSet begun = new BitSet();
            for (int[] write : writes) {
                zeros.beforeDurable(write[0], write[1], (source, at) -> {
                    assertThat(begun.nextSetBit((int) (at / BLOCK))).isEqualTo(-1);
                    assertThat(at + source.remaining()).isLessThanOrEqualTo(LENGTH);
                    filled[0]++;
                });
                begun.set(write[0] / BLOCK, (write[0] + write[1]) / BLOCK);
            }
        }
        assertThat(filled[0]).isGreaterThan(200);
    }

    @Test
    void largeWritesNeedNoZeros() throws IOException {
        ZerosAhead zeros = new ZerosAhead(LENGTH);
        for (int at = 0; at < LENGTH; at += 32 * BLOCK) {
            zeros.beforeDurable(at, 32 * BLOCK, (_, _) -> {
                throw new AssertionError("zeros were written");
            });
        }
    }
}
