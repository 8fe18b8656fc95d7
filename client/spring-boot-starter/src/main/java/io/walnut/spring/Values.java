package io.walnut.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.StoredRecord;
import io.walnut.client.TopicRecord;
import java.lang.reflect.Type;
import org.jspecify.annotations.Nullable;

/** Converts between records and what the application's methods take. Strings are UTF-8, and byte arrays stay as they are. */
record Values(@Nullable WalnutCodec codec) {
    byte[] encode(Object value) {
        if (value instanceof byte[] bytes) {
            return bytes;
        }
        return value instanceof String text
                ? text.getBytes(UTF_8)
                : codecFor(value.getClass()).encode(value);
    }

    @SuppressWarnings("unchecked") // the caller has passed the type of T
    <T> Received<T> decode(TopicRecord source, Type type) {
        StoredRecord record = source.record();
        Object value;
        if (record.isDelete()) {
            value = null;
        } else if (type.equals(byte[].class)) {
            value = record.value();
        } else {
            value = type.equals(String.class) ? new String(record.value(), UTF_8) : decoded(source, type);
        }
        return new Received<>((T) value, source);
    }

    private @Nullable Object decoded(TopicRecord source, Type type) {
        WalnutCodec decoder = codecFor(type);
        try {
            return decoder.decode(source.record().value(), type);
        } catch (RuntimeException e) {
            throw new IllegalArgumentException(
                    "the record at offset " + source.record().offset() + " of log '" + source.log() + "' is not a "
                            + type.getTypeName() + ": " + e.getMessage(),
                    e);
        }
    }

    /** Throws unless values of a type can be converted. */
    void require(Type type) {
        if (!type.equals(byte[].class) && !type.equals(String.class)) {
            WalnutCodec unused = codecFor(type);
        }
    }

    private WalnutCodec codecFor(Type type) {
        if (codec == null) {
            throw new IllegalStateException(
                    "cannot convert " + type.getTypeName()
                            + " without a JSON mapper; add spring-boot-starter-jackson of Spring Boot 4, which has Jackson 3, or define a WalnutCodec bean");
        }
        return codec;
    }
}
