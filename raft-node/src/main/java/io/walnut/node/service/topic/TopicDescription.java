package io.walnut.node.service.topic;

import io.walnut.node.service.log.SettingValues;
import io.walnut.node.service.log.WebHook;
import io.walnut.wal.logs.LogInfo;
import java.util.List;
import java.util.SortedMap;

/**
 * A topic, or a single log, with its settings and consumers.
 *
 * @param logs the first {@link #MAX_LOGS} partitions
 * @param lagByGroup the number of records that each cursor has not passed, in all partitions that have it
 */
public record TopicDescription(
        TopicSummary summary,
        List<LogInfo> logs,
        long bytes,
        SettingValues.OfTopic settings,
        WebHook webHook,
        SortedMap<String, Long> lagByGroup,
        boolean declared,
        long writerEpoch) {
    public static final int MAX_LOGS = 1_000;
}
