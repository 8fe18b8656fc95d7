package io.walnut.node.service.key;

import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import java.nio.ByteBuffer;
import java.time.Duration;

/**
 * What a reader wants of the history of a key.
 *
 * @param newestFirst whether to go back from {@code start}. {@link Start.Last} and {@link Start.After} go only forwards
 * @param limit the most records of the page
 * @param patience how long to wait if there is no record after {@code start}
 */
public record HistoryQuery(
        TopicName name,
        ByteBuffer key,
        Start start,
        boolean newestFirst,
        int limit,
        Duration patience,
        Consistency consistency) {
    public static final int DEFAULT_RECORDS = 1_000;
    public static final int MAX_RECORDS = 10_000;
    public static final Duration MAX_PATIENCE = Duration.ofMinutes(1);

    /** Where a page begins. */
    public sealed interface Start {
        /** At the oldest record, or at the newest one if the query goes backwards. */
        record Edge() implements Start {}

        /** This many records of the key before the end. */
        record Last(long records) implements Start {}

        /** After a record of the key. */
        record After(String log, long offset) implements Start {}

        /** Where an earlier page has ended. */
        record Resume(TopicPosition position) implements Start {}
    }

    HistoryQuery withLimit(int records) {
        return new HistoryQuery(name, key, start, newestFirst, records, patience, consistency);
    }

    void check() throws ServiceException {
        if (limit < 1 || limit > MAX_RECORDS) {
            throw ServiceException.invalid(
                    "the limit is " + Integer.toUnsignedString(limit) + " records; expected 1 to " + MAX_RECORDS);
        }
        if (patience.isNegative() || patience.compareTo(MAX_PATIENCE) > 0) {
            throw ServiceException.invalid("cannot wait " + patience.toMillis() + " ms for a record; expected at most "
                    + MAX_PATIENCE.toMillis());
        }
        if (newestFirst && (start instanceof Start.Last || start instanceof Start.After || !patience.isZero())) {
            throw ServiceException.invalid(
                    "a history with the newest record first begins at the end or at a position, and does not wait; leave out the other choices");
        }
        if (start instanceof Start.Last(long records) && (records < 0 || records > MAX_RECORDS)) {
            throw ServiceException.invalid("cannot begin " + Long.toUnsignedString(records)
                    + " records before the end; expected at most " + MAX_RECORDS + ", or read the newest first");
        }
        if (start instanceof Start.After(String _, long offset)) {
            ArgumentChecks.checkOffset(offset);
        }
    }
}
