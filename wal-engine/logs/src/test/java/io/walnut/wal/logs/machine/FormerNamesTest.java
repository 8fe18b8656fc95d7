package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FormerNamesTest {
    private final IndexWithFiles logs = new IndexWithFiles(12);

    FormerNamesTest() throws IOException {}

    private void accept(Command command) {
        assertThat(logs.refusal(command)).isNull();
    }

    /** Returns the id of the new log. */
    private long create(String name, long indexKeys, int records) {
        accept(new Command.Configure(1, name, Command.ANY_LOG, true, Map.of(Setting.INDEX_KEYS, indexKeys)));
        long id = logs.state.logs().describe(name).orElseThrow().id();
        accept(new Command.Append(
                1,
                List.of(new Command.AppendItem(
                        id, 0, 0, 0, records, 0, ByteBuffer.allocate(records), Command.ANY_OFFSET, 0))));
        return id;
    }

    private void createAndDelete(String name, long indexKeys, int records) {
        accept(new Command.Delete(name, create(name, indexKeys, records)));
    }

    private List<Long> ends(String... names) {
        return Stream.of(names).map(logs.state.keys()::formerEnd).toList();
    }

    @Test
    void aNameKeepsTheHighestEndOfItsLogsThatHaveHadKeys() throws Exception {
        createAndDelete("twice", 1, 5);
        createAndDelete("twice", 1, 3);
        createAndDelete("plain", 0, 4);
        createAndDelete("account/7", 1, 2);
        createAndDelete("topic/0", 1, 7);
        long id = create("switched", 1, 6);
        accept(new Command.Configure(1, "switched", id, false, Map.of(Setting.INDEX_KEYS, 0L)));
        accept(new Command.Delete("switched", id));
        logs.restart();

        assertThat(ends("twice", "plain", "switched")).containsExactly(5L, 0L, 6L);
        assertThat(ends("account/7", "account", "account/8", "topic/0", "topic"))
                .containsExactly(2L, 0L, 0L, 7L, 7L);
    }

    @Test
    void aDeletedLogCountsOnlyOnceItIsPurgedOrHasAnotherName() {
        long id = create("first", 1, 3);
        accept(new Command.SoftDelete(1, new LogSeries("first", id, 0), Command.ANY_OFFSET));
        accept(new Command.Undelete(id, "first", false, false));
        accept(new Command.SoftDelete(1, new LogSeries("first", id, 0), Command.ANY_OFFSET));
        assertThat(ends("first")).containsExactly(0L);

        accept(new Command.Undelete(id, "second", false, false));
        accept(new Command.SoftDelete(1, new LogSeries("second", id, 0), Command.ANY_OFFSET));
        assertThat(ends("first", "second")).containsExactly(3L, 0L);

        accept(new Command.Purge(Long.MAX_VALUE, List.of(id)));
        assertThat(ends("first", "second")).containsExactly(3L, 3L);
    }

    @Test
    void theLogsBehindANewGapLeaveOnlyTheirCommonName() {
        long _ = create("n/0", 1, 1);
        long middle = create("n/1", 1, 2);
        long _ = create("n/2", 1, 9);
        accept(new Command.SoftDelete(1, new LogSeries("n/1", middle, 0), Command.ANY_OFFSET));

        assertThat(ends("n", "n/0", "n/1", "n/2")).containsExactly(9L, 0L, 0L, 0L);
    }

    @Test
    void aFullTableForgetsNoNameAndStopsGrowing() {
        int count = FormerNames.MAX_NAMES + 2 * FormerNames.SHARED_SLOTS;
        IntStream.range(0, count).forEach(number -> createAndDelete("account/" + number, 1, 1));

        assertThat(IntStream.range(0, count).filter(number -> logs.state.keys().formerEnd("account/" + number) == 0))
                .isEmpty();
        assertThat(logs.state.keyState.formerNames.save()).hasSize(FormerNames.MAX_NAMES + 1);
        assertThat(ends("unrelated")).containsExactly(0L);
    }
}
