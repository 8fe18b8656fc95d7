package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.Boundaries.Boundary;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.LogState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class BoundariesTest {
    private IndexWithFiles logs = new IndexWithFiles(12);

    BoundariesTest() throws IOException {}

    private void accept(Command command) {
        assertThat(logs.refusal(command)).isNull();
    }

    private long id(String log) {
        return logs.state.logs().describe(log).orElseThrow().id();
    }

    private void append(String log) {
        accept(new Command.Append(
                1,
                List.of(new Command.AppendItem(
                        id(log), 0, 0, 0, 1, 0, ByteBuffer.allocate(1), Command.ANY_OFFSET, 0))));
    }

    private Command grow(int count) {
        return new Command.GrowSeries(
                1, new LogSeries("t", id("t/0"), logs.state.topics().partitions("t")), count);
    }

    private List<Boundaries> boundaries() {
        return logs.state.topics().boundaries("t");
    }

    @Test
    void eachChangeOfTheSizeNotesTheEndsOfThePartitionsThatGotRecords() throws Exception {
        accept(new Command.CreateSeries(1, "t", 2, Map.of(), ""));
        append("t/0");
        accept(grow(3));
        append("t/1");
        accept(new Command.Create(1, "t/3"));
        append("t/0");
        accept(new Command.Delete("t/3", id("t/3")));
        append("t/2");
        accept(grow(4));
        logs.restart();

        assertThat(boundaries())
                .containsExactly(
                        new Boundaries(4, List.of(new Boundary(1, 1, true), new Boundary(3, 2, true))),
                        new Boundaries(4, List.of(new Boundary(2, 1, true))),
                        new Boundaries(4, List.of(new Boundary(4, 1, true))),
                        new Boundaries(4, List.of()));
        assertThat(List.of(0, 1, 2).stream().map(boundaries().getFirst()::after))
                .containsExactly(new Boundary(1, 1, true), new Boundary(3, 2, true), Boundary.FUTURE);
        assertThat(logs.state.check()).isEmpty();
    }

    @Test
    void aBatchThatWasRoutedByAnOutdatedNumberGetsABoundaryOnEachSide() {
        accept(new Command.CreateSeries(1, "t", 2, Map.of(), ""));
        accept(grow(3));
        for (int routedBy : new int[] {3, 2, 3}) {
            var item = new Command.AppendItem(id("t/0"), 0, 0, 0, 1, 0, ByteBuffer.allocate(1), Command.ANY_OFFSET, 0);
            accept(new Command.Append(
                    1, List.of(item.withKeys(new KeyChecks(null, null, null, null, 0, null, routedBy)))));
        }
        assertThat(boundaries().getFirst())
                .isEqualTo(new Boundaries(3, List.of(new Boundary(2, 1, false), new Boundary(3, 2, false))));
    }

    @Test
    void aValueThatWaitsForTheTrimsOfTwoPartitionsIsGoneAfterTheFirst() {
        accept(new Command.CreateSeries(1, "t", 3, Map.of(), ""));
        List.of("t/0", "t/1", "t/2").forEach(this::append);
        var value = new OffsetRanges.Builder();
        value.add(0, 1);
        OffsetRanges offsets = value.build();
        accept(new Command.Supersede(id("t/0"), offsets, id("t/1"), 1));
        accept(new Command.Supersede(id("t/0"), offsets, id("t/2"), 1));
        assertThat(logs.state.keys().isPending(id("t/1"), 0, 0)).isTrue();

        accept(new Command.Trim("t/2", id("t/2"), 1));

        assertThat(logs.state.keys().isPending(id("t/1"), 0, 0)).isFalse();
        assertThat(logs.state.keys().isSuperseded(id("t/0"), 0)).isTrue();
    }

    @Test
    void numberedLogsGetBoundariesOnlyOnceTheyHaveGrownAsATopic() {
        accept(new Command.Create(1, "t/0"));
        append("t/0");
        accept(new Command.Create(1, "t/1"));
        assertThat(boundaries()).containsOnly(Boundaries.NONE);

        accept(grow(3));
        accept(new Command.Create(1, "t/3"));
        assertThat(boundaries()).extracting(Boundaries::last).containsExactly(2L, 2L, 2L, 2L);
    }

    @Test
    void aPartitionKeepsTheNewestBoundaries() {
        Boundaries all = Boundaries.NONE;
        for (int number = 1; number <= 12; number++) {
            all = all.with(new Boundary(number, number, true), 50_000);
        }
        assertThat(all.ends()).hasSize(10).startsWith(new Boundary(3, 3, true)).endsWith(new Boundary(12, 12, true));
    }

    @Test
    void lateProducersDoNotDisplaceTheBoundaryOfAGrowth() {
        Boundaries all = Boundaries.NONE.with(new Boundary(1, 5, false), 2).with(new Boundary(2, 5, true), 3);
        for (int number = 3; number <= 2_000; number++) {
            all = all.with(new Boundary(number, 5 + number, false), 3);
        }
        assertThat(all.ends())
                .hasSize(1_000)
                .startsWith(new Boundary(1, 5, true), new Boundary(1_002, 1_007, false))
                .endsWith(new Boundary(2_000, 2_005, false));
    }

    @Test
    void anOlderStateHasNoBoundaries() throws IOException {
        logs = new IndexWithFiles(12, StateVersion.BOUNDARIES - 1);
        accept(new Command.CreateSeries(1, "t", 2, Map.of(), ""));
        append("t/0");
        accept(grow(3));
        assertThat(boundaries()).containsOnly(Boundaries.NONE);

        var copy = new LogState(1, new byte[] {'c'}, 0);
        copy.setBoundaries(Boundaries.NONE.with(new Boundary(1, 1, true), 2));
        copy.limitTo(StateVersion.BOUNDARIES - 1);
        assertThat(copy.boundaries()).isEqualTo(Boundaries.NONE);
    }
}
