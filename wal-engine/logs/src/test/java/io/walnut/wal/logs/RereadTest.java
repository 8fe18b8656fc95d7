package io.walnut.wal.logs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class RereadTest {
    @Test
    void aMoveFurtherBackCoversTheEarlierOnes() {
        assertThat(new Reread(5, 3).after(List.of(new Reread(0, 1), new Reread(5, 2), new Reread(9, 2))))
                .containsExactly(new Reread(0, 1), new Reread(5, 3));
    }

    @Test
    void manyMovesStayCoveredAndLeaveTheLettersFarBelowThemAlone() {
        List<Reread> kept = List.of(new Reread(0, 1));
        for (int offset = 1_000; offset < 1_020; offset++) {
            kept = new Reread(offset, offset).after(kept);
        }
        assertThat(kept).hasSize(8).startsWith(new Reread(0, 1));
        for (int offset = 1_000; offset < 1_020; offset++) {
            long moved = offset;
            assertThat(kept).anyMatch(each -> each.offset() <= moved && each.timeMs() >= moved);
        }
    }

    @Test
    void anAssumedOneCoversNoMoveAndNoMoveCoversIt() {
        List<Reread> both = new Reread(0, 5, true).after(List.of(new Reread(0, 1, true), new Reread(7, 2)));
        assertThat(both).containsExactly(new Reread(0, 5, true), new Reread(7, 2));
        assertThat(new Reread(0, 6).after(both)).containsExactly(new Reread(0, 5, true), new Reread(0, 6));
    }
}
