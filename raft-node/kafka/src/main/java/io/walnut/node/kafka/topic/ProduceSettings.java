package io.walnut.node.kafka.topic;

import java.util.Map;
import org.apache.kafka.common.config.TopicConfig;

/**
 * The settings of a topic that apply to batches from Kafka's producers.
 *
 * @param logAppendTime whether records get the time of their append instead of the producer's
 * @param maxMessageBytes the limit for a batch as the producer has sent it
 * @param maxPastMs how far the time of a record may lie in the past
 */
public record ProduceSettings(boolean logAppendTime, int maxMessageBytes, long maxPastMs, long maxFutureMs) {

    static ProduceSettings of(Map<String, String> stored, int defaultMaxBytes) {
        return new ProduceSettings(
                "LogAppendTime".equals(stored.get(TopicConfig.MESSAGE_TIMESTAMP_TYPE_CONFIG)),
                (int) number(stored, TopicConfig.MAX_MESSAGE_BYTES_CONFIG, defaultMaxBytes),
                number(stored, TopicConfig.MESSAGE_TIMESTAMP_BEFORE_MAX_MS_CONFIG, Long.MAX_VALUE),
                number(stored, TopicConfig.MESSAGE_TIMESTAMP_AFTER_MAX_MS_CONFIG, Long.MAX_VALUE));
    }

    private static long number(Map<String, String> stored, String name, long absent) {
        String value = stored.get(name);
        return value == null ? absent : Long.parseLong(value);
    }

    public boolean limitsTimes() {
        return !logAppendTime && (maxPastMs != Long.MAX_VALUE || maxFutureMs != Long.MAX_VALUE);
    }
}
