package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.UnsyncedWal;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.LsnRange;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three cleaned segments of four entries, of which the second and the third are live and the first is gone. */
class GapCheckTest {
    private static final LsnRange SECOND = new LsnRange(4, 8);

    @TempDir
    Path directory;

    private UnsyncedWal log;
    private Damage damage = new Damage("test");

    @BeforeEach
    void fill() throws IOException {
        log = new UnsyncedWal(directory, 64 << 10);
        for (long id = 1; id <= 3; id++) {
            log.create("log" + id);
            log.append(id, 100);
            log.append(id, 100);
            log.apply(new Command.Seal("log" + id, id));
            log.wal.roll();
            log.rewrite(log.parts().getLast().lsns(), lsn -> lsn % 4 > 0);
        }
    }

    @AfterEach
    void close() throws IOException {
        log.close();
    }

    /** Runs the check of a start at which this entry is applied, and returns the number of segments that it has looked at. */
    private int start(long applied) throws IOException {
        log.reopen();
        damage = new Damage("test");
        GapCheck check = new GapCheck(log.wal, log.state, damage, directory);
        check.begin(applied);
        int segments = check.waiting();
        assertThat(check.step(applied + 1)).isFalse();
        return segments;
    }

    @Test
    void aStartChecksOnlySegmentsThatAreNew() throws IOException {
        assertThat(start(11)).isEqualTo(3);
        assertThat(start(11)).isZero();
        assertThat(damage.places()).isZero();
    }

    @Test
    void aSegmentThatLacksALiveEntryIsFoundAtEveryStartAlthoughItsPredecessorHadPassed() throws IOException {
        int _ = start(11);
        var before = log.parts();
        log.rewrite(SECOND, lsn -> lsn == 5 || lsn == 7);
        assertThat(log.parts()).as("LSNs and sizes do not show the change").isEqualTo(before);
        for (int i = 0; i < 2; i++) {
            assertThat(start(11)).isEqualTo(1);
            assertThat(damage.entries()).hasToString("[6, 7]");
        }
    }

    @Test
    void aResultDoesNotCountForAnEarlierState() throws IOException {
        log.apply(new Command.Delete("log2", 2));
        int _ = start(12);
        assertThat(start(11)).isEqualTo(3);
    }
}
