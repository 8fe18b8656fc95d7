package io.walnut.client;

import io.walnut.protocol.v1.DescribeLogResponse;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How far a cursor is behind the end of its log.
 *
 * @param cursor the cursor, with its lag in records
 * @param time the age of the oldest record that the cursor has not passed, or zero if there is none; null if the node is too old to know
 */
public record ConsumerLag(CursorInfo cursor, @Nullable Duration time) {
    static List<ConsumerLag> of(DescribeLogResponse response) {
        return response.getDetails().getCursorsList().stream()
                .map(cursor -> new ConsumerLag(
                        CursorInfo.of(cursor, response.getLog()),
                        cursor.hasLagMs() ? Duration.ofMillis(cursor.getLagMs()) : null))
                .toList();
    }
}
