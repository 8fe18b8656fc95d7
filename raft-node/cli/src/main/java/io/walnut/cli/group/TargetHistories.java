package io.walnut.cli.group;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.EvictingQueue;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;

/**
 * Compares records with the histories of their keys in the target of a replay. A record does not say that it was replayed, into a log for
 * retries or into the target itself, so only its content shows that another replay would repeat it.
 */
final class TargetHistories {
    private static final int MAX_COMPARED = 100_000;
    private static final int MAX_CACHED = 5 * MAX_COMPARED;
    private static final String USE_ANOTHER_LOG = "replay into another log with --to";

    private final Walnut walnut;

    private record History(Set<HashCode> contents, boolean isComplete) {}

    private final Cache<ByteBuffer, History> byKey = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(MAX_CACHED)
            .<ByteBuffer, History>weigher((key, history) -> 2 + key.remaining() / 64 + history.contents.size())
            .build();

    /** A history that is read again lacks the records that still wait for their step. */
    private final Queue<HashCode> lastAdded = EvictingQueue.create(LetterCommand.STEP_RECORDS);

    TargetHistories(Walnut walnut) {
        this.walnut = walnut;
    }

    /**
     * Returns whether the target has an identical record, or is about to get one. The record must have a key.
     *
     * @param target has the same name in every call
     * @param letter names the record's letter in an error
     * @throws BadInputException if the history is too long, or cannot be read as a whole
     */
    boolean hasIdentical(HistoryScopes.Scope target, Record record, String letter) throws BadInputException {
        try {
            return hasIdentical(target, record);
        } catch (NotComparableException e) {
            // Not an error of one letter, because an option that skips letters must not pass over those that may be
            // new.
            throw new BadInputException("cannot tell whether the record of " + letter + ", with the key "
                    + Printable.quoted(new String(record.key().orElseThrow(), UTF_8))
                    + ", is already in the histories of '" + target.name() + "', because " + e.getMessage()
                    + ", or add --force if none of the records is there. " + GroupReplayCommand.FORCE_WARNING);
        }
    }

    private boolean hasIdentical(HistoryScopes.Scope target, Record record) throws NotComparableException {
        if (target.kind() == HistoryScopes.Kind.HIDDEN) {
            throw notReadable();
        }
        Optional<String> deleted = target.deletedPartition();
        if (deleted.isPresent()) {
            throw new NotComparableException(
                    "'" + deleted.get() + "' is deleted, and may return with it", "undelete or purge that log");
        }
        byte[] key = record.key().orElseThrow();
        History history;
        try {
            history = byKey.asMap().computeIfAbsent(ByteBuffer.wrap(key), _ -> read(target.name(), key));
        } catch (WalnutException.PermissionDenied e) {
            throw notReadable();
        } catch (WalnutException.InvalidRequest e) {
            throw new NotComparableException(
                    "the cluster refuses to read them as a whole (" + e.getMessage() + ")", USE_ANOTHER_LOG);
        }
        HashCode content = content(record);
        boolean found = history.contents.contains(content) || lastAdded.contains(content);
        if (!found && !history.isComplete) {
            throw new NotComparableException(
                    "that key has more than " + MAX_COMPARED + " records there", USE_ANOTHER_LOG);
        }
        return found;
    }

    /** Notes that a record is to be appended to the target. Does nothing unless the history of its key has just been compared. */
    void add(Record record) {
        record.key()
                .ifPresent(key -> byKey.asMap().computeIfPresent(ByteBuffer.wrap(key), (_, history) -> {
                    HashCode content = content(record);
                    lastAdded.add(content);
                    history.contents.add(content);
                    return history;
                }));
    }

    private History read(String target, byte[] key) {
        Set<HashCode> contents = new HashSet<>();
        int count = 0;
        for (TopicRecord each : walnut.history(target, key).readBackwards()) {
            if (++count > MAX_COMPARED) {
                return new History(contents, false);
            }
            contents.add(content(each.record().record()));
        }
        return new History(contents, true);
    }

    private static HashCode content(Record record) {
        byte[] key = record.key().orElseThrow();
        Hasher hasher = Hashing.murmur3_128().newHasher().putInt(key.length).putBytes(key);
        hasher.putInt(record.value().length).putBytes(record.value());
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
