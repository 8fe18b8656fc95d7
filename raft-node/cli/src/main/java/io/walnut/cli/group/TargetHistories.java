package io.walnut.cli.group;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.KeyHistoryReader;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Compares records with the histories of their keys in the target of a replay. A record does not say that it was replayed, into a log for
 * retries or into the target itself, so only its content shows that another replay would repeat it.
 */
final class TargetHistories {
    /** Keys have no versions until the upgrade to 0.6.0 is finalized. */
    static final String NO_VERSION = "";

    private static final int MAX_COMPARED = 100_000;
    private static final int MAX_CACHED = 5 * MAX_COMPARED;
    private static final String USE_ANOTHER_LOG = "replay into another log with --to";

    private final Walnut walnut;

    /** What is known of the history of one key. */
    private static final class History {
        /** Without the records of this run. */
        final Set<HashCode> contents = new HashSet<>();

        /** What this run has appended, or is about to. */
        final Set<HashCode> own = new HashSet<>();

        /** What this run has appended since the last read. */
        final Multiset<HashCode> unreadOwn = HashMultiset.create();

        Optional<Map.Entry<String, Long>> newest = Optional.empty();
        boolean isComplete = true;
        boolean isStale = true;
        String version = NO_VERSION;
    }

    private final Cache<ByteBuffer, History> byKey = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(MAX_CACHED)
            .<ByteBuffer, History>weigher(
                    (key, history) -> 4 + key.remaining() / 64 + history.contents.size() + history.own.size())
            .build();

    TargetHistories(Walnut walnut) {
        this.walnut = walnut;
    }

    /**
     * Compares a record, which must have a key.
     *
     * @param target has the same name in every call
     * @param letter names the record's letter in an error
     * @return empty if the target has an identical record, and otherwise the version of the key or {@link #NO_VERSION}
     * @throws BadInputException if the history is too long, or cannot be read as a whole
     */
    Optional<String> versionWithout(HistoryScopes.Scope target, Record record, String letter) throws BadInputException {
        try {
            History history = history(target, record.key().orElseThrow());
            if (history.contents.contains(content(record))) {
                return Optional.empty();
            }
            if (!history.isComplete) {
                throw new NotComparableException(
                        "that key has more than " + MAX_COMPARED + " records there", USE_ANOTHER_LOG);
            }
            return Optional.of(history.version);
        } catch (NotComparableException e) {
            // Not an error of one letter, because no option must skip those that may be new.
            throw new BadInputException("cannot tell whether the record of " + letter + ", with the key "
                    + Printable.quoted(new String(record.key().orElseThrow(), UTF_8))
                    + ", is already in the histories of '" + target.name() + "', because " + e.getMessage()
                    + ", or use --force without --skip-reason maybe-in-history if none of the records is there. "
                    + GroupReplayCommand.FORCE_EFFECTS);
        }
    }

    /** Notes that this run is to append a record that it has just compared, and returns false if it has had an identical one. */
    boolean isFirstOfItsKind(Record record) {
        return cached(record).map(history -> history.own.add(content(record))).orElse(true);
    }

    /** Notes that this run has appended a record. */
    void appended(Record record) {
        cached(record).ifPresent(history -> history.unreadOwn.add(content(record)));
        mayHaveChanged(record);
    }

    /** Makes the next comparison read what has been added to the history of a record's key. */
    void mayHaveChanged(Record record) {
        cached(record).ifPresent(history -> history.isStale = true);
    }

    private Optional<History> cached(Record record) {
        return record.key().map(key -> byKey.getIfPresent(ByteBuffer.wrap(key)));
    }

    private History history(HistoryScopes.Scope target, byte[] key) throws NotComparableException {
        if (target.kind() == HistoryScopes.Kind.HIDDEN) {
            throw notReadable();
        }
        Optional<String> deleted = target.deletedPartition();
        if (deleted.isPresent()) {
            throw new NotComparableException(
                    "'" + deleted.get() + "' is deleted, and may return with it", "undelete that log");
        }
        History history = Objects.requireNonNullElseGet(byKey.getIfPresent(ByteBuffer.wrap(key)), History::new);
        if (history.isStale) {
            try {
                readNewRecords(walnut.history(target.name(), key).readBackwards(), history);
            } catch (WalnutException.PermissionDenied e) {
                throw notReadable();
            } catch (WalnutException.InvalidRequest e) {
                throw new NotComparableException(
                        "the cluster refuses to read them as a whole (" + e.getMessage() + ")", USE_ANOTHER_LOG);
            }
            byKey.put(ByteBuffer.wrap(key), history); // with its new weight
        }
        return history;
    }

    private static void readNewRecords(KeyHistoryReader reader, History history) {
        Optional<Map.Entry<String, Long>> known = history.newest;
        int count = 0;
        for (TopicRecord each : reader) {
            var place = Optional.of(Map.entry(each.log(), each.record().offset()));
            if (count == 0) {
                history.newest = place;
            }
            if (place.equals(known)) {
                break;
            }
            if (++count > MAX_COMPARED) {
                history.isComplete = false;
                break;
            }
            HashCode content = content(each.record().record());
            if (!history.unreadOwn.remove(content)) {
                history.contents.add(content);
            }
        }
        history.version = reader.version();
        history.isStale = false;
    }

    /** Leaves out the event time, because a Kafka client gives its copy of a record one of its own. */
    private static HashCode content(Record record) {
        Hasher hasher = Hashing.murmur3_128()
                .newHasher()
                .putInt(record.value().length)
                .putBytes(record.value())
                .putBoolean(record.isDelete());
        LetterOrigins.headers(record)
                .forEach(header -> hasher.putInt(header.getKey().length())
                        .putUnencodedChars(header.getKey())
                        .putInt(header.getValue().remaining())
                        .putBytes(header.getValue()));
        return hasher.hash();
    }

    private static NotComparableException notReadable() {
        return new NotComparableException("you may not read it", "run the command with the right 'read' on it");
    }

    private static final class NotComparableException extends Exception {
        private static final long serialVersionUID = 1L;

        NotComparableException(String reason, String remedy) {
            super(reason + "; " + remedy);
        }
    }
}
