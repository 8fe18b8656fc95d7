package io.walnut.node.service.batch;

import io.walnut.text.DueHeader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks the due time of each new record, in any encoding of a batch. It looks at the headers in place, and allocates nothing for a record
 * without a due time. For one thread.
 *
 * <p>A dead letter passes with any due time, because it must keep the headers of the record that has failed. It is recognized by its whole
 * description, which follows those headers.
 */
public final class DueCheck {
    private static final List<ByteBuffer> DESCRIPTION = Stream.of(
                    "log", "offset", "group", "attempts", "error", "complete")
            .map(field -> StandardCharsets.US_ASCII.encode("walnut-dead-letter-" + field))
            .toList();

    private final ByteBuffer batch;

    /** The last due time of the current record, which is the one that queues use. */
    private @Nullable ByteBuffer due;

    /** Has one bit for each header of {@link #DESCRIPTION} that has followed the due time. */
    private int described;

    /** @param batch the buffer to which the indexes of {@link #header} refer */
    public DueCheck(ByteBuffer batch) {
        this.batch = batch;
    }

    /** Notes the next header of the current record. */
    public void header(int nameAt, int nameLength, int valueAt, int valueLength) {
        if (DueHeader.isNamed(batch, nameAt, nameLength)) {
            due = batch.slice(valueAt, valueLength);
            described = 0;
        } else if (due != null) {
            int field = DESCRIPTION.indexOf(batch.slice(nameAt, nameLength));
            described |= field < 0 ? 0 : 1 << field;
        }
    }

    /** Ends the current record. Returns why it must be refused, or null if it passes. */
    public @Nullable String endRecord() {
        ByteBuffer value = due;
        due = null;
        if (value == null || Integer.bitCount(described) == DESCRIPTION.size()) {
            return null;
        }
        try {
            var _ = DueHeader.parse(value);
            return null;
        } catch (IllegalArgumentException e) {
            return String.valueOf(e.getMessage());
        }
    }
}
