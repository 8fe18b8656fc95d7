package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.service.read.ReadOperations.TimedOffset;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecordTimeScanTest {
    private static final long FUTURE_MS = 1L << 60;

    private final ServedMember member;
    private final List<TimedOffset> records = new ArrayList<>();

    RecordTimeScanTest(@TempDir Path directory) throws Exception {
        member = new ServedMember(ServedMember.options(directory, 1).getFirst()).awaitLeading();
        member.leader.submit(new Command.Upgrade(2)).join();
        member.service.logs().create(CALL, "log", Map.of(LogPolicy.Setting.MIN_COMPACTION_LAG_MS, 0L), false);
    }

    @AfterEach
    void stop() throws IOException {
        member.close();
    }

    @Test
    void searchesAreExactAcrossAnUpgradeACompactionAndTrims() throws Exception {
        append(50, 20);
        append(70);
        assertThat(member.replica.stateVersion()).isEqualTo(2);
        member.service
                .alters()
                .alter(
                        CALL,
                        "log",
                        1,
                        Map.of(LogPolicy.Setting.MIN_COMPACTION_LAG_MS, 1L, LogPolicy.Setting.COMPACT_BY_KEY, 1L));
        append(10, 90, 90);
        append(30, -1);
        append(-1);
        append(FUTURE_MS, 40);
        assertThat(member.replica.skipToRecordTime(1, 3, 11, FUTURE_MS)).contains(9L);

        var gap = new OffsetRanges.Builder().add(9, 10).build();
        member.leader
                .submit(new Command.Compact(1, 0, new Compaction(gap, 0, 0, Compaction.NEVER)))
                .join();
        records.remove(9);
        while (!records.isEmpty()) {
            member.service.trims().trim(CALL, "log", 1, records.removeFirst().offset() + 1);
            compare();
        }
    }

    private void append(long... times) throws ServiceException {
        AppendReceipt receipt = member.append("log", null, times);
        for (long timeMs : times) {
            records.add(new TimedOffset(records.size(), timeMs < 0 ? receipt.timestampMs() : timeMs));
        }
        compare();
    }

    private void compare() throws ServiceException {
        ReadOperations reads = member.service.reads();
        LogInfo log = member.log("log");
        for (long timeMs : List.of(0L, 20L, 50L, 51L, 90L, 91L, FUTURE_MS, Long.MAX_VALUE)) {
            assertThat(reads.findByRecordTime(CALL, log, timeMs, log.endOffset()))
                    .isEqualTo(records.stream()
                            .filter(record -> record.timeMs() >= timeMs)
                            .findFirst());
        }
        assertThat(reads.findHighestRecordTime(CALL, log, log.endOffset()))
                .isEqualTo(records.stream().reduce((first, later) -> later.timeMs() > first.timeMs() ? later : first));
    }
}
