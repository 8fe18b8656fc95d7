package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RemovedCursorTableTest {
    private final LogStateMachine state = new LogStateMachine();

    private void accept(Command command) {
        assertThat(state.apply(state.nextLsn(), command.encode())).isNotInstanceOf(Result.Rejected.class);
    }

    private void create(int version) {
        accept(new Command.Upgrade(version));
        accept(new Command.Configure(1, "log", Command.ANY_LOG, true, Map.of()));
        append(1);
    }

    private void append(long timeMs) {
        accept(new Command.Append(
                timeMs,
                List.of(new Command.AppendItem(1, 0, 0, 0, 10, 0, ByteBuffer.allocate(10), Command.ANY_OFFSET, 0))));
    }

    private void move(String cursor, long... offsets) {
        for (long offset : offsets) {
            accept(new Command.CommitCursor("log", 1, cursor, offset));
        }
    }

    private RemovedCursors removed(String cursor) {
        return state.backlogs().removed(cursor);
    }

    private void assertSurvivesAnImage(String cursor) throws Exception {
        var image = new ByteArrayOutputStream();
        state.save(image);
        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        assertThat(loaded.backlogs().removed(cursor)).isEqualTo(removed(cursor));
    }

    @Test
    void aCursorThatIsRemovedTwiceKeepsItsHighestOffsetAndItsLastMoves() throws Exception {
        create(StateVersion.latest());
        move("reader", 9, Command.NO_CURSOR);
        append(20);
        move("reader", 5);
        append(30);
        move("reader", 3);
        accept(new Command.Delete("log", 1));

        assertThat(removed("reader").entries()).singleElement().satisfies(entry -> {
            assertThat(entry.removedMs()).isEqualTo(30);
            assertThat(entry.cursor().reached()).isEqualTo(9);
            assertThat(entry.cursor().rereads()).containsExactly(new Reread(0, 20), new Reread(3, 30));
        });
        assertThat(removed("other").entries()).isEmpty();
        assertSurvivesAnImage("reader");
    }

    @Test
    void removalsAreKnownFromTheUpgradeOn() throws Exception {
        create(StateVersion.REDELIVERIES - 1);
        move("reader", 9, Command.NO_CURSOR);
        append(20);
        accept(new Command.Upgrade(StateVersion.latest()));

        assertThat(removed("reader")).isEqualTo(new RemovedCursors(20, RemovedCursors.Evicted.NONE, List.of()));
        assertSurvivesAnImage("reader");
    }

    @Test
    void aFullTableEvictsTheOldestRemovalAndSaysSo() throws Exception {
        create(StateVersion.latest());
        append(20);
        move("oldest", 9, Command.NO_CURSOR);
        append(30);
        for (int number = 1; number < RemovedCursorTable.MAX; number++) {
            move("reader-" + number, 9, Command.NO_CURSOR);
        }
        assertThat(removed("oldest").entries()).hasSize(1);

        move("newest", 9, Command.NO_CURSOR);
        assertThat(removed("oldest")).isEqualTo(new RemovedCursors(0, new RemovedCursors.Evicted(20, 0, 0), List.of()));
        assertThat(removed("reader-1").entries()).hasSize(1);
        assertSurvivesAnImage("newest");
    }
}
