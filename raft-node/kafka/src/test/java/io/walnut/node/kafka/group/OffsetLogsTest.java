package io.walnut.node.kafka.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogAncestry;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OffsetLogsTest {
    @ParameterizedTest
    @CsvSource({"-1, 0, 9, -1", "3, 5, 0, 3", "5, 5, 0, 5", "8, 5, 0, 5", "8, 0, 20, 20", "0, 0, 20, 20", "3, 5, 4, 3"})
    void aGroupContinuesAtTheFirstRecordThatItHasNotSeen(long committed, long sharedEnd, long start, long expected) {
        assertThat(new OffsetLogs.Limit(sharedEnd, start).apply(committed)).isEqualTo(expected);
    }

    @Test
    void theSourcesOfALogAreStoredWithAnOffset() {
        var log = new LogAncestry(9, 1_000, Map.of(3L, 40L, 5L, 70L));
        assertThat(GroupRecord.decodeLog(GroupRecord.encodeLog(log))).isEqualTo(log);
    }
}
