package io.walnut.client;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A record of a topic. Two are equal if their logs and records are.
 *
 * @param log its partition, such as {@code orders/3}
 * @param keyVersion the version of its key if a get or a history has returned it as the newest record, and otherwise empty
 */
public record TopicRecord(String log, StoredRecord record, String keyVersion) {
    public TopicRecord(String log, StoredRecord record) {
        this(log, record, "");
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof TopicRecord that && log.equals(that.log) && record.equals(that.record);
    }

    @Override
    public int hashCode() {
        return Objects.hash(log, record);
    }
}
