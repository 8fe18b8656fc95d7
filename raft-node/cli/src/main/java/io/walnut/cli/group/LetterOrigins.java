package io.walnut.cli.group;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks what the dead letters of a group say about their origin. Any client that may append to a dead-letter log can write these headers,
 * whereas a replay reads and appends with the permissions of an operator. Where clients have different permissions, the operator must
 * therefore name a log if the choice would otherwise be left to a letter.
 */
final class LetterOrigins {
    static final String HEADER_PREFIX = "walnut-dead-letter-";

    /** The maximum number of topics that the description of a group lists. */
    private static final int MAX_LISTED_TOPICS = 20;

    private final Walnut walnut;
    private final String group;
    private final String letters;
    private final Set<String> named = new HashSet<>();
    private final boolean unrestricted;
    private final Map<String, LogDetails> confirmed = new HashMap<>();
    private final Set<String> queues = new HashSet<>();

    /** Says why one letter cannot be used. The message may quote the letter. */
    static final class BadLetterException extends Exception {
        private static final long serialVersionUID = 1L;

        /** What the operator can do about a letter that is probably genuine, or null for any other letter. */
        final @Nullable String remedy;

        /** The value of {@code --skip-reason} that passes over the letter, or empty if {@code --skip} does. */
        final String skipReason;

        BadLetterException(String reason) {
            this(reason, null);
        }

        BadLetterException(String reason, @Nullable String remedy) {
            this(reason, remedy, "");
        }

        BadLetterException(String reason, @Nullable String remedy, String skipReason) {
            super(reason);
            this.remedy = remedy;
            this.skipReason = skipReason;
        }
    }

    /**
     * @param letters the dead-letter log or topic, or one of its partitions
     * @param named the logs and topics that the operator allows the letters to name, or empty
     */
    LetterOrigins(Walnut walnut, String group, String letters, List<String> named) {
        this.walnut = walnut;
        this.group = group;
        this.letters = letters;
        named.forEach(name -> this.named.addAll(Partitions.orLog(walnut, name)));
        this.unrestricted = walnut.admin()
                .call(ClusterServiceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance())
                .getUnrestricted();
    }

    private boolean isTrusted() {
        return unrestricted || !named.isEmpty();
    }

    /** Handles a letter whose original record is gone: throws unless its content may still be appended to the log that it names. */
    void requireTrusted(DeadLetter letter) throws BadLetterException {
        if (!isTrusted()) {
            throw new BadLetterException(
                    "its record in log '" + letter.log() + "' is gone, so its content cannot be checked",
                    "if you trust all clients that may append to '" + letters
                            + "', name that log or its topic with --log");
        }
    }

    /** Throws if the operator has named logs, and the letter names another one. */
    void requireNamed(DeadLetter letter) throws BadLetterException {
        if (!named.isEmpty() && !named.contains(letter.log())) {
            throw new BadLetterException(
                    "it names log '" + letter.log() + "', which --log does not include",
                    "add another --log for that log or its topic");
        }
    }

    /** Returns the log that a letter names, if the group's letters can come from there. */
    LogDetails log(DeadLetter letter) throws BadLetterException, BadInputException {
        LogDetails log = confirmed.get(letter.log());
        if (log == null) {
            log = confirm(letter.log());
            if (confirmed.isEmpty() && !isTrusted()) {
                requireSingleOrigin();
            }
            confirmed.put(letter.log(), log);
        }
        return log;
    }

    /** Returns whether the group is a queue in a log that {@link #log} has returned. It may consist of workers in other logs. */
    boolean isQueue(LogDetails log) {
        return queues.contains(log.log().name());
    }

    private LogDetails confirm(String name) throws BadLetterException {
        LogDetails log;
        try {
            log = walnut.details(name);
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
            throw new BadLetterException("its log is not available: " + e.getMessage());
        }
        if (!log.cursors().containsKey(group)) {
            throw new BadLetterException("it names log '" + name + "', which group '" + group + "' does not read");
        }
        if (!maySendLettersHere(name) && !named.contains(name)) {
            throw new BadLetterException(
                    "it names log '" + name + "', whose queue does not send its dead letters to '" + letters + "'",
                    "if they are its letters, as after an undelete or a restore under another name, name that log or its topic with --log");
        }
        return log;
    }

    private boolean maySendLettersHere(String logOrTopic) {
        try {
            String expected = walnut.queue(logOrTopic, group).describe().deadLetterLog();
            queues.add(logOrTopic);
            return letters.equals(expected)
                    || letters.replaceFirst("/[0-9]+$", "").equals(expected);
        } catch (WalnutException.QueueNotFound | WalnutException.LogNotFound e) {
            // The group is not a queue in this log. It may consist of workers, and only they know their dead-letter
            // log.
            return true;
        }
    }

    /** A client that may consume a log can give any group a position there, so a position alone proves nothing. */
    private void requireSingleOrigin() throws BadInputException {
        List<String> topics = walnut.groups().describe(group).summary().topics();
        List<String> origins = topics.size() < MAX_LISTED_TOPICS
                ? topics.stream().filter(this::maySendLettersHere).toList()
                : topics;
        if (origins.size() > 1) {
            throw new BadInputException("the letters of group '" + group + "' can come from several logs ("
                    + String.join(", ", origins) + "); name each log or topic that may get records with --log");
        }
    }

    /** Returns the record that a letter names, or empty if it is gone or the operator may not read it. */
    Optional<StoredRecord> record(DeadLetter letter, StoredRecord stored) throws BadLetterException, BadInputException {
        LogDetails log = log(letter);
        if (log.log().created().isAfter(stored.timestamp()) && letter.offset() >= log.stableOffset()) {
            return Optional.empty(); // the letter is from an earlier log of that name
        }
        String place = "offset " + letter.offset() + " of log '" + letter.log() + "'";
        if (letter.offset() < 0 || letter.offset() >= log.stableOffset()) {
            throw new BadLetterException("it names " + place + ", which has never had a record");
        }
        StoredRecord source;
        try (LogReader reader = walnut.read(
                letter.log(),
                ReadOptions.from(letter.offset()).max(1).skipTrimmed().skipLost())) {
            source = reader.next();
        } catch (WalnutException.PermissionDenied e) {
            if (!letter.complete() || !isTrusted()) {
                throw e;
            }
            return Optional.empty();
        }
        if (source == null || source.offset() != letter.offset()) {
            return Optional.empty();
        }
        boolean same = Arrays.equals(source.value(), stored.value())
                && Arrays.equals(source.key().orElse(null), stored.key().orElse(null));
        // A record that is younger than its letter is either a restored copy, or from a later log of that name.
        boolean isOther = source.timestamp().isAfter(stored.timestamp())
                && !headers(source.record()).equals(headers(DeadLetter.original(stored)));
        if (letter.complete() && same && !isOther) {
            return Optional.of(source);
        }
        if (log.log().created().isAfter(stored.timestamp())) {
            return Optional.empty();
        }
        if (letter.complete() || source.timestamp().isAfter(stored.timestamp())) {
            throw new BadLetterException("it does not match the record at " + place);
        }
        return Optional.of(source);
    }

    /** Returns the headers by which records are compared. A letter has its own in place of any with their prefix. */
    static List<Map.Entry<String, ByteBuffer>> headers(Record record) {
        return record.headers().stream()
                .filter(header -> !header.name().startsWith(HEADER_PREFIX))
                .map(header -> Map.entry(header.name(), ByteBuffer.wrap(header.value())))
                .toList();
    }
}
