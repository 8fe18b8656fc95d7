package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class AccessTableTest {

    private static Command change(Map<String, String> changes) {
        return new Command.ChangeAccess(new TreeMap<>(changes));
    }

    @Test
    void anImageHasTheEntriesOfItsMoment() throws Exception {
        var logs = new IndexWithFiles(1000);
        String longest = "x".repeat(AccessTable.MAX_TEXT_BYTES);
        logs.apply(change(Map.of("a", "1", "b", "2", longest, "\u00e4")));
        logs.apply(change(Map.of("a", "")));
        long heapBytes = logs.state.heapUsage().bytes();

        logs.restart(change(Map.of("b", "", "c", "3")));

        assertThat(logs.state.access().startingWith("")).isEqualTo(Map.of("b", "2", longest, "\u00e4"));
        assertThat(logs.state.heapUsage().bytes()).isEqualTo(heapBytes).isGreaterThan(longest.length());
    }

    @Test
    void version3RefusesAChange() throws Exception {
        assertThat(new IndexWithFiles(1000, 3).refusal(change(Map.of("a", "1"))))
                .isEqualTo(Result.Reason.MALFORMED);
    }
}
