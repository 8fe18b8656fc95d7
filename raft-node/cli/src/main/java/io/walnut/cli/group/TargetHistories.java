package io.walnut.cli.group;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Iterables;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Compares records with the histories of their keys in the target of a replay. A record that was replayed into a log for retries does not say
 * where it came from, so only its content shows that a second replay would bring it back.
 */
final class TargetHistories {
    private static final int MAX_COMPARED = 100_000;
    private static final int MAX_CACHED = 5 * MAX_COMPARED;

    private final Walnut walnut;

    /** For each key, when each content was first appended, in milliseconds. */
    private final Cache<ByteBuffer, Map<HashCode, Long>> byKey = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(MAX_CACHED)
            .<ByteBuffer, Map<HashCode, Long>>weigher((key, history) -> 2 + key.remaining() / 64 + history.size())
            .build();

    private @Nullable String refusal;

    TargetHistories(Walnut walnut) {
        this.walnut = walnut;
    }

    /**
     * Returns whether an identical record was appended up to a time. The record must have a key.
     *
     * @param target a log or topic that keeps histories; the same in every call
     */
    boolean hadIdentical(String target, Record record, Instant time) {
        byte[] key = record.key().orElseThrow();
        Map<HashCode, Long> history = byKey.asMap().computeIfAbsent(ByteBuffer.wrap(key), _ -> read(target, key));
        return history.getOrDefault(content(record), Long.MAX_VALUE) <= time.toEpochMilli();
    }

    /** Returns why the cluster has refused to read a history. From then on, all of them count as empty. */
    Optional<String> refusal() {
        return Optional.ofNullable(refusal);
    }

    private Map<HashCode, Long> read(String target, byte[] key) {
        Map<HashCode, Long> history = new HashMap<>();
        if (refusal == null) {
            try {
                for (TopicRecord each :
                        Iterables.limit(walnut.history(target, key).readBackwards(), MAX_COMPARED)) {
                    StoredRecord stored = each.record();
                    history.merge(content(stored.record()), stored.timestamp().toEpochMilli(), Math::min);
                }
            } catch (WalnutException.PermissionDenied | WalnutException.Refused e) {
                refusal = String.valueOf(e.getMessage());
            }
        }
        return history;
    }

    private static HashCode content(Record record) {
        Hasher hasher =
                Hashing.murmur3_128().newHasher().putInt(record.value().length).putBytes(record.value());
        LetterOrigins.headers(record)
                .forEach(header -> hasher.putInt(header.getKey().length())
                        .putUnencodedChars(header.getKey())
                        .putInt(header.getValue().remaining())
                        .putBytes(header.getValue()));
        return hasher.hash();
    }
}
