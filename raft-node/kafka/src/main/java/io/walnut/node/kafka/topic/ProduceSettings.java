package io.walnut.node.kafka.topic;

import java.util.Map;
import org.apache.kafka.common.config.TopicConfig;

/**
 * The settings of a topic that apply to batches from Kafka's producers.
 *
 * @param logAppendTime whether records get the time of their append instead of the producer's
 * @param maxMessageBytes the limit for a batch as the producer has sent it; {@link Integer#MAX_VALUE} if the topic has none of its own
 */
public record ProduceSettings(boolean logAppendTime, int maxMessageBytes) {
    static final ProduceSettings DEFAULT = new ProduceSettings(false, Integer.MAX_VALUE);

    static ProduceSettings of(String attributes) {
        if (!attributes.contains("message.")) { // a part of both names; saves decoding for each request
            return DEFAULT;
        }
        Map<String, String> stored = StoredConfigs.decode(attributes);
        String maxBytes = stored.get(TopicConfig.MAX_MESSAGE_BYTES_CONFIG);
        return new ProduceSettings(
                "LogAppendTime".equals(stored.get(TopicConfig.MESSAGE_TIMESTAMP_TYPE_CONFIG)),
                maxBytes == null ? DEFAULT.maxMessageBytes : Integer.parseInt(maxBytes));
    }
}
