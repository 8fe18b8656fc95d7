package io.walnut.node.service.key;

import io.walnut.node.service.log.TopicPosition;
import java.util.List;

/**
 * A part of the history of a key.
 *
 * @param records each is a batch of one record
 * @param position where the next page in the same direction begins
 * @param atEnd whether the key has no further record in that direction now
 * @param sealed whether all logs are sealed, so that no record will follow the end
 * @param version the key's version if the page reaches its newest record, and otherwise empty
 */
public record HistoryPage(
        List<GetOperations.Found> records, TopicPosition position, boolean atEnd, boolean sealed, String version) {
    HistoryPage with(List<GetOperations.Found> kept, long generation, String keyVersion) {
        var next = new TopicPosition(position.newestLogId(), position.offsets(), generation);
        return new HistoryPage(kept, next, atEnd, sealed, keyVersion);
    }
}
