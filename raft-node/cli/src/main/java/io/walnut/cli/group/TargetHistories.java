package io.walnut.cli.group;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;

/**
 * Compares records with the histories of their keys in the target of a replay. A record that was replayed into a log for retries does not say
 * where it came from, so only its content shows that a second replay would bring it back.
 */
final class TargetHistories {
    private static final int MAX_COMPARED = 100_000;
    private static final int MAX_CACHED = 5 * MAX_COMPARED;
    private static final String USE_ANOTHER_LOG = "replay into another log with --to";

    private final Walnut walnut;

    /** @param firstAppendMs when each content was first appended */
    private record History(Map<HashCode, Long> firstAppendMs, boolean isComplete) {}

    private final Cache<ByteBuffer, History> byKey = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(MAX_CACHED)
            .<ByteBuffer, History>weigher((key, history) -> 2 + key.remaining() / 64 + history.firstAppendMs.size())
            .build();

    TargetHistories(Walnut walnut) {
        this.walnut = walnut;
    }

    /**
     * Returns whether an identical record was appended up to a time. The record must have a key.
     *
     * @param target a log or topic that keeps histories; the same in every call
     * @throws BadInputException if the history is too long or not readable
     */
    boolean hadIdentical(String target, Record record, Instant time) throws BadInputException {
        byte[] key = record.key().orElseThrow();
        History history;
        try {
            history = byKey.asMap().computeIfAbsent(ByteBuffer.wrap(key), _ -> read(target, key));
        } catch (WalnutException.PermissionDenied e) {
            throw cannotCompare(target, "you may not read it", "run the command with the right 'read' on it");
        } catch (WalnutException.InvalidRequest e) {
            throw cannotCompare(
                    target, "the cluster refuses to read them as a whole (" + e.getMessage() + ")", USE_ANOTHER_LOG);
        }
        boolean found = history.firstAppendMs.getOrDefault(content(record), Long.MAX_VALUE) <= time.toEpochMilli();
        if (!found && !history.isComplete) {
            throw cannotCompare(
                    target, "the key of a letter has more than " + MAX_COMPARED + " records there", USE_ANOTHER_LOG);
        }
        return found;
    }

    /** Not an error of one letter, because an option that skips letters must not pass over those that may be new. */
    private static BadInputException cannotCompare(String target, String reason, String remedy) {
        return new BadInputException("cannot tell whether the records are already in the histories of '" + target
                + "', because " + reason + "; " + remedy + ", or add --force if none of them came from there");
    }

    private History read(String target, byte[] key) {
        Map<HashCode, Long> firstAppendMs = new HashMap<>();
        int count = 0;
        for (TopicRecord each : walnut.history(target, key).readBackwards()) {
            if (++count > MAX_COMPARED) {
                return new History(firstAppendMs, false);
            }
            StoredRecord stored = each.record();
            firstAppendMs.merge(content(stored.record()), stored.timestamp().toEpochMilli(), Math::min);
        }
        return new History(firstAppendMs, true);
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
