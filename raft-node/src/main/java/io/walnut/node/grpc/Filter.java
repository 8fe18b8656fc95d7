package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.Header;
import io.walnut.protocol.v1.RecordFilter;
import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Selects the records that a reader wants. */
record Filter(RecordFilter wanted) implements Predicate<BatchView> {
    private static final int MOST_HEADERS = 16;

    /** Returns null if the request has no filter. */
    static @Nullable Filter of(RecordFilter wanted) throws RequestException {
        if (wanted.getHeadersCount() > MOST_HEADERS) {
            throw RequestException.invalid(
                    "the filter has " + wanted.getHeadersCount() + " headers; expected at most " + MOST_HEADERS);
        }
        return wanted.equals(RecordFilter.getDefaultInstance()) ? null : new Filter(wanted);
    }

    @Override
    public boolean test(BatchView record) {
        ByteBuffer key = record.key();
        return (!wanted.hasKey() || wanted.getKey().asReadOnlyByteBuffer().equals(key))
                && (!wanted.hasKeyPrefix() || (key != null && startsWith(key, wanted.getKeyPrefix())))
                && wanted.getHeadersList().stream().allMatch(header -> has(record, header));
    }

    private static boolean startsWith(ByteBuffer key, ByteString prefix) {
        return key.remaining() >= prefix.size() && key.slice(0, prefix.size()).equals(prefix.asReadOnlyByteBuffer());
    }

    private static boolean has(BatchView record, Header header) {
        boolean[] found = {false};
        record.eachHeader((name, value) -> found[0] |=
                name.equals(header.getName()) && value.equals(header.getValue().asReadOnlyByteBuffer()));
        return found[0];
    }
}
