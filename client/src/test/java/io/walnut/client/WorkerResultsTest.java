package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class WorkerResultsTest {
    private static final AppendCondition GUARD = AppendCondition.keyUnchanged("version");

    private static LogAppend to(String log) {
        return LogAppend.to(log, Record.of(new byte[1]));
    }

    @Test
    void twoGuardedTransfersToOnePartitionDoNotShareACommit() throws Exception {
        List<LogAppend> both = List.of(
                to("accounts/0").onlyIf(GUARD),
                to("accounts/1"),
                to("accounts/2").onlyIf(GUARD),
                to("accounts/1"));
        assertThatThrownBy(() -> WorkerResults.join(both, 2)).isInstanceOf(WorkerResults.NotJoinable.class);
        assertThat(WorkerResults.join(both.subList(0, 2), 1)).hasSize(2);
        assertThat(WorkerResults.join(List.of(to("accounts/0").onlyIf(GUARD), to("mails/0"), to("mails/0")), 2))
                .hasSize(2);
    }

    @Test
    void theUpdateOfOneRecordDoesNotCheckTheConditionOfAnother() {
        List<LogAppend> results =
                List.of(to("accounts").onlyIf(GUARD), LogAppend.to("accounts").onlyIf(GUARD), to("mails"));
        assertThatThrownBy(() -> WorkerResults.join(results, 2)).isInstanceOf(WorkerResults.NotJoinable.class);
    }

    @Test
    void aConditionIsNotDroppedWithAnEmptyAppend() throws Exception {
        for (AppendCondition condition : List.of(GUARD, new AppendCondition(0, 0), new AppendCondition(-1, 7))) {
            LogAppend empty = LogAppend.to("accounts").onlyIf(condition);
            assertThatThrownBy(() -> WorkerResults.join(List.of(empty, to("mails")), 1))
                    .hasMessageContaining("without records");
            assertThat(WorkerResults.join(List.of(empty), 1)).isEmpty();
            assertThat(WorkerResults.join(List.of(empty, to("accounts").onlyIf(condition)), 1))
                    .hasSize(1);
        }
        assertThat(WorkerResults.join(List.of(LogAppend.to("accounts"), to("mails")), 1))
                .hasSize(1);
    }
}
