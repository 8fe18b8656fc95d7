package io.walnut.client;

import io.walnut.protocol.v1.DescribeTopicResponse;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A topic with its settings and consumers.
 *
 * @param logs the first 1,000 partitions
 * @param settings those of partition 0, except that a setting which removes records has the strictest value of any partition
 * @param differingSettings the settings on which the partitions disagree, with names such as {@code max_age_ms}
 * @param lag the number of unread records of each {@linkplain ConsumerGroups group}, sorted by name
 * @param declared whether the logs are a topic, and do not merely have numbers; see {@link PartitionedLog#declare}
 * @param writerEpoch the lowest one of any partition
 */
public record TopicDetails(
        TopicInfo topic,
        List<LogInfo> logs,
        long bytes,
        LogSettings settings,
        List<String> differingSettings,
        WebHookSettings webHook,
        Map<String, Long> lag,
        boolean declared,
        long writerEpoch) {

    /** Creates the details of numbered logs without a writer epoch. */
    public TopicDetails(
            TopicInfo topic,
            List<LogInfo> logs,
            long bytes,
            LogSettings settings,
            List<String> differingSettings,
            WebHookSettings webHook,
            Map<String, Long> lag) {
        this(topic, logs, bytes, settings, differingSettings, webHook, lag, false, 0);
    }

    static TopicDetails of(DescribeTopicResponse answer) {
        return new TopicDetails(
                TopicInfo.of(answer.getTotals()),
                answer.getLogsList().stream().map(LogInfo::of).toList(),
                answer.getBytes(),
                LogSettings.described(answer.getSettings()),
                List.copyOf(answer.getDifferingSettingsList()),
                WebHookSettings.of(answer.getWebHook()),
                Collections.unmodifiableMap(new TreeMap<>(answer.getLagMap())),
                answer.getDeclared(),
                answer.getWriterEpoch());
    }
}
