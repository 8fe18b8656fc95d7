package io.walnut.node.service.queue;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** The headers that describe a dead letter. They are those of the client's {@code DeadLetter}. */
final class LetterHeaders {
    static final String PREFIX = "walnut-dead-letter-";

    private LetterHeaders() {}

    static List<Header> of(String log, long offset, String group, int attempts, String error, boolean complete) {
        return List.of(
                header("log", log),
                header("offset", offset),
                header("group", group),
                header("attempts", attempts),
                header("error", error),
                header("complete", complete));
    }

    private static Header header(String name, Object value) {
        return new Header(PREFIX + name, value.toString().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns a record in which these headers replace those of an earlier letter. It has no time to live, because only a compacted log
     * accepts one.
     *
     * @param one a batch of one record
     */
    static ByteBuffer replace(RecordPage.Run one, List<Header> description) throws ServiceException {
        BatchView record = new BatchView().over(one.bytes());
        if (!JobReader.next(record, one.baseOffset())) {
            throw new IllegalArgumentException("the batch has no record");
        }
        List<Header> headers = new ArrayList<>();
        record.eachHeader((name, value) -> {
            if (!name.startsWith(PREFIX)) {
                headers.add(record.hasNullHeaderValue() ? Header.withNullValue(name) : new Header(name, array(value)));
            }
        });
        headers.addAll(description);
        return new BatchWriter()
                .add(
                        record.key(),
                        record.hasNullValue() ? null : record.value(),
                        headers,
                        record.timeMs(BatchWriter.BATCH_TIME))
                .bytes();
    }

    private static byte[] array(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(buffer.position(), bytes);
        return bytes;
    }
}
