package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BackupMark;
import java.util.List;
import org.junit.jupiter.api.Test;

class BackupMarksTest {
    @Test
    void aLateMarkDoesNotReplaceThatOfANewerBackup() {
        var marks = new BackupMarks();
        var older = new BackupMark(1, 10, 111, 0);
        var newer = new BackupMark(1, 20, 222, 0);
        var elsewhere = new BackupMark(2, 15, 333, 0);

        for (BackupMark mark : List.of(older, newer, older, elsewhere)) {
            var _ = marks.apply(30, mark);
        }

        assertThat(marks.all()).containsExactly(newer, elsewhere);
    }
}
