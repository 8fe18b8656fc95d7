package io.walnut.client;

/**
 * A record of a topic.
 *
 * @param log its partition, such as {@code orders/3}
 */
public record TopicRecord(String log, StoredRecord record) {}
