package io.walnut.chaos.workload;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.chaos.history.Ids;
import io.walnut.client.Header;
import io.walnut.client.Record;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.SplittableRandom;

/** The bytes of a record: its id, and eight or more bytes that are derived from it, so that any altered byte is detected. */
public final class Payload {
    public static final int SMALLEST_BYTES = 2 * Long.BYTES;

    private Payload() {}

    /**
     * Returns the bytes of the record with this id.
     *
     * @param bytes length of the result, {@link #SMALLEST_BYTES} or more
     */
    public static byte[] of(long id, int bytes) {
        byte[] payload = new byte[bytes];
        new SplittableRandom(id).nextBytes(payload);
        ByteBuffer.wrap(payload).putLong(0, id);
        return payload;
    }

    /** Returns the id of the record with these bytes, or {@link Ids#ALTERED} if no record has them. */
    public static long id(byte[] payload) {
        if (payload.length < SMALLEST_BYTES) {
            return Ids.ALTERED;
        }
        long id = ByteBuffer.wrap(payload).getLong(0);
        return id >= 0 && Arrays.equals(payload, of(id, payload.length)) ? id : Ids.ALTERED;
    }

    /** Gives a record a key, or turns it into a delete. A delete has no value, so a header repeats the value and names the key. */
    static Record keyed(Record plain, long key, boolean delete) {
        byte[] bytes = key(key);
        return (delete ? Record.delete(bytes) : Record.of(bytes, plain.value()))
                .withHeaders(Header.of(headerName(Long.toString(key), delete), plain.value()));
    }

    static byte[] key(long key) {
        return Long.toString(key).getBytes(UTF_8);
    }

    /** Returns the name of the first header of a record with a key. */
    public static String headerName(String key, boolean delete) {
        return key + "/" + delete;
    }

    /** Returns the id of a plain or {@link #keyed} record, or {@link Ids#ALTERED}. */
    static long idOf(Record record) {
        if (record.key().isEmpty() || record.headers().isEmpty()) {
            return id(record.value());
        }
        Header header = record.headers().getFirst();
        boolean intact = header.name().equals(headerName(new String(record.key().get(), UTF_8), record.isDelete()))
                && (record.isDelete() || Arrays.equals(record.value(), header.value()));
        return intact ? id(header.value()) : Ids.ALTERED;
    }
}
