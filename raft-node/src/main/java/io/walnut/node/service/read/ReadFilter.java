package io.walnut.node.service.read;

import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Selects the records that meet all of some conditions. A condition that is null or empty matches every record. */
public record ReadFilter(
        @Nullable ByteBuffer key, @Nullable ByteBuffer keyPrefix, List<RequiredHeader> headers, boolean skipsRedundant)
        implements Predicate<BatchView> {
    private static final int MAX_HEADERS = 16;

    /** A header that a record must have. */
    public record RequiredHeader(String name, ByteBuffer value) {}

    public ReadFilter(@Nullable ByteBuffer key, @Nullable ByteBuffer keyPrefix, List<RequiredHeader> headers) {
        this(key, keyPrefix, headers, false);
    }

    /** Returns a filter that also skips the {@linkplain BatchView#isRedundant redundant copies} of deletes. */
    static ReadFilter forWholeTopic(@Nullable ReadFilter filter) {
        return filter == null
                ? new ReadFilter(null, null, List.of(), true)
                : new ReadFilter(filter.key, filter.keyPrefix, filter.headers, true);
    }

    void check() throws ServiceException {
        if (headers.size() > MAX_HEADERS) {
            throw ServiceException.invalid(
                    "the filter has " + headers.size() + " headers; expected at most " + MAX_HEADERS);
        }
    }

    @Override
    public boolean test(BatchView record) {
        ByteBuffer found = record.key();
        return !(skipsRedundant && record.isRedundant())
                && (key == null || key.equals(found))
                && (keyPrefix == null || (found != null && startsWith(found, keyPrefix)))
                && headers.stream().allMatch(header -> has(record, header));
    }

    private static boolean startsWith(ByteBuffer key, ByteBuffer prefix) {
        return key.remaining() >= prefix.remaining()
                && key.slice(0, prefix.remaining()).equals(prefix);
    }

    private static boolean has(BatchView record, RequiredHeader header) {
        boolean[] found = {false};
        record.eachHeader((name, value) -> found[0] |= name.equals(header.name) && value.equals(header.value));
        return found[0];
    }
}
