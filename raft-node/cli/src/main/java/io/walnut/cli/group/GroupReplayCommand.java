package io.walnut.cli.group;

import com.google.common.base.Ascii;
import com.google.common.base.Joiner;
import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Appended;
import io.walnut.client.CursorMove;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogAppend;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.DueHeader;
import io.walnut.text.Printable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut group replay GROUP LOG}. Each step atomically appends records and moves a cursor past their dead letters. */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Append the dead letters of workers or of a queue again to the logs that they came from.",
            "The cursor replay/GROUP in the dead-letter log makes sure that each is replayed once."
        })
final class GroupReplayCommand extends ClientCommand {
    private static final String CURSOR_PREFIX = "replay/";
    private static final int STEP_RECORDS = 100;
    private static final int STEP_BYTES = 256 << 10;
    private static final int MAX_REASON_LENGTH = 1_000;

    @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
    String group;

    @Parameters(index = "1", paramLabel = "LOG", description = "Name of the dead-letter log or topic.")
    String letters;

    @Option(names = "--to", paramLabel = "LOG", description = "Append the records to this log or topic instead.")
    @Nullable
    String to;

    @Option(
            names = "--log",
            paramLabel = "LOG",
            description =
                    "Accept only letters from this log or topic, even if their records are gone. Can be repeated.")
    List<String> named = List.of();

    @Option(
            names = "--force",
            description = "Replay even into a log that is compacted or has other consumers. Includes --skip, except for"
                    + " the letters that --log would allow.")
    boolean force;

    @Option(
            names = "--skip",
            description = "Report and skip the letters that cannot be replayed, instead of stopping at the first one.")
    boolean skip;

    @Option(names = "--dry-run", description = "Count the letters for each target, and change nothing.")
    boolean dryRun;

    private final Map<String, Long> targets = new TreeMap<>();
    private @Nullable String otherGroup;
    private long replayed;
    private long skipped;
    private long unchecked;

    /**
     * A record to replay.
     *
     * @param letterOffset the offset of the record's dead letter
     * @param target the log that the record came from, and is replayed to unless {@code --to} is given
     * @param holder the log that stores the record at {@code offset}: either the log that it came from, or the dead-letter log
     */
    private record Original(long letterOffset, String target, Record record, String holder, long offset) {
        long sizeBytes() {
            return record.value().length
                    + record.key().map(key -> key.length).orElse(0)
                    + record.headers().stream()
                            .mapToLong(header -> header.name().length() + header.value().length)
                            .sum();
        }
    }

    GroupReplayCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        PartitionedLog target = to == null ? null : walnut.partitioned(to);
        // A record that fails again becomes a new letter, which this run must leave alone.
        List<LogDetails> logs =
                Partitions.orLog(walnut, letters).stream().map(walnut::details).toList();
        if (target != null
                && logs.stream()
                        .anyMatch(log -> target.logs().contains(log.log().name()))) {
            throw new BadInputException("--to names the dead-letter log itself; expected another log");
        }
        try {
            var origins = new LetterOrigins(walnut, group, letters, named);
            for (LogDetails log : logs) {
                new LogReplay(walnut, origins, log, target).run();
            }
        } catch (WalnutException | BadInputException e) {
            if (replayed > 0 && !dryRun) {
                terminal.err()
                        .println("walnut: " + replayed + " letters were replayed to "
                                + String.join(", ", targets.keySet())
                                + " before this error; another run continues after them");
            }
            if (e instanceof WalnutException.CursorMoved) {
                terminal.err().println("walnut: another replay of this group may be running");
            }
            throw e;
        }
        if (skipped > 0 && !dryRun) {
            terminal.err()
                    .println("walnut: to return to skipped letters, move the cursor '" + CURSOR_PREFIX
                            + Printable.of(group)
                            + "' back with 'walnut cursor set'; that also repeats the letters after them");
        }
        if (replayed == 0 && otherGroup != null) {
            terminal.err()
                    .println("walnut: there are no new letters of '" + Printable.of(group) + "', but some of '"
                            + Printable.of(otherGroup) + "'");
        }
        if (replayed == 0 && skipped == 0 && otherGroup == null) {
            terminal.err()
                    .println("walnut: there are no new letters; the cursor 'replay/" + Printable.of(group)
                            + "' marks how far earlier runs have got");
        }
        if (unchecked > 0) {
            terminal.err()
                    .println(
                            "walnut: letters that could not be compared with their records, which are gone or not readable: "
                                    + unchecked);
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put(dryRun ? "to_replay" : "replayed", replayed);
        fields.put("skipped", skipped);
        fields.put(
                "targets",
                client.output == Output.TABLE
                        ? Joiner.on(", ").withKeyValueSeparator("=").join(targets)
                        : targets);
        client.output.print(terminal, fields);
    }

    private void requireHarmless(LogDetails source) throws BadInputException {
        String advice = "; replay them into another log with --to, or add --force";
        String name = source.log().name();
        if (source.settings().compactByKey()) {
            throw new BadInputException(
                    "log '" + name + "' is compacted by key, so the old records would replace newer ones" + advice);
        }
        Optional<String> other = source.cursors().keySet().stream()
                .filter(cursor -> !cursor.equals(group) && !cursor.startsWith(CURSOR_PREFIX))
                .findFirst();
        if (other.isPresent()) {
            throw new BadInputException("group '" + other.get() + "' also reads log '" + name
                    + "', and would get the records a second time" + advice);
        }
    }

    /** The replay of one dead-letter log, or of one partition. */
    private final class LogReplay {
        private final Walnut walnut;
        private final LetterOrigins origins;
        private final LogDetails log;
        private final String name;
        private final @Nullable PartitionedLog target;
        private final boolean compactedTarget;
        private final Map<String, Boolean> keepsHistory = new HashMap<>();
        private final List<Original> pending = new ArrayList<>();
        private long pendingBytes;
        private long position;

        LogReplay(Walnut walnut, LetterOrigins origins, LogDetails log, @Nullable PartitionedLog target) {
            this.walnut = walnut;
            this.origins = origins;
            this.log = log;
            this.name = log.log().name();
            this.target = target;
            this.compactedTarget = target != null
                    && walnut.details(target.logs().getFirst()).settings().compactByKey();
            this.position = log.cursors().getOrDefault(CURSOR_PREFIX + group, 0L);
        }

        void run() throws IOException {
            try (LogReader reader =
                    walnut.read(name, Math.max(position, log.log().startOffset()))) {
                for (StoredRecord letter; (letter = reader.next()) != null && letter.offset() < log.stableOffset(); ) {
                    try {
                        add(letter);
                    } catch (BadLetterException e) {
                        flush(letter.offset());
                        skip(letter.offset(), e);
                    }
                }
            }
            flush(log.stableOffset());
            if (skipped > 0 && position < log.stableOffset()) {
                append(List.of(), log.stableOffset());
            }
        }

        private void add(StoredRecord stored) throws IOException, BadLetterException {
            DeadLetter letter;
            try {
                letter = DeadLetter.of(stored);
            } catch (IllegalArgumentException e) {
                throw new BadLetterException(
                        "it is not a dead letter, because it lacks their headers; check the name of the log");
            }
            if (!letter.group().equals(group)) {
                otherGroup = shortened(letter.group());
                return;
            }
            Original original = original(letter, stored);
            requireNoRepeatInHistory(original);
            requireValidDueTime(original.record);
            if (pending.size() == STEP_RECORDS || pendingBytes + original.sizeBytes() > STEP_BYTES) {
                flush(stored.offset());
            }
            pending.add(original);
            pendingBytes += original.sizeBytes();
        }

        /** The partitions of a topic have one history, so {@code --to} must not name any of them either. */
        private void requireNoRepeatInHistory(Original original) throws BadLetterException {
            String destination =
                    target == null ? original.target : target.logs().getFirst();
            if (original.record.key().isPresent()
                    && withoutPartition(destination).equals(withoutPartition(original.target))
                    && keepsHistory.computeIfAbsent(
                            destination, log -> walnut.details(log).settings().indexKeys())) {
                throw new BadLetterException(
                        "log '" + original.target
                                + "' keeps the history of its keys, which would then have the record twice",
                        "replay into another log with --to, or pass over such letters with --skip");
            }
        }

        private Original original(DeadLetter letter, StoredRecord stored) throws IOException, BadLetterException {
            var inLetter =
                    new Original(stored.offset(), letter.log(), DeadLetter.original(stored), name, stored.offset());
            origins.requireNamed(letter);
            if (target != null && letter.complete()) {
                // The origin needs no check, because the letter's headers decide neither what is read nor where it
                // goes.
                return inLetter;
            }
            LogDetails origin = origins.log(letter);
            if (target == null && !force) {
                requireHarmless(origin);
            }
            StoredRecord source = origins.record(letter, stored).orElse(null);
            if (source == null) {
                if (!letter.complete()) {
                    throw new BadLetterException(
                            "it does not hold its record, and log '" + letter.log() + "' no longer has that");
                }
                origins.requireTrusted(letter);
                unchecked++;
                return inLetter;
            }
            boolean compacted = target == null ? origin.settings().compactByKey() : compactedTarget;
            Record record = compacted ? source.record() : source.record().withoutTimeToLive();
            return new Original(stored.offset(), letter.log(), record, letter.log(), source.offset());
        }

        /** Replays the pending records, whose letters are all below {@code next}. */
        private void flush(long next) throws IOException {
            List<Original> records = List.copyOf(pending);
            pending.clear();
            pendingBytes = 0;
            if (records.size() == 1) {
                appendAlone(records.getFirst(), next);
            } else if (!records.isEmpty()) {
                try {
                    append(records, next);
                } catch (WalnutException.RecordTooLarge e) {
                    for (Original each : records) {
                        appendAlone(each, each.letterOffset + 1);
                    }
                }
            }
        }

        private void appendAlone(Original original, long next) throws IOException {
            try {
                try {
                    append(List.of(original), next);
                } catch (WalnutException.RecordTooLarge e) {
                    List<LogAppend> appends = split(List.of(original));
                    if (appends.size() > 1
                            || !walnut.groups()
                                    .replay(
                                            original.holder,
                                            original.offset,
                                            appends.getFirst().log(),
                                            move(next))) {
                        throw e;
                    }
                    advance(1, appends, next);
                }
            } catch (WalnutException.RecordTooLarge | WalnutException.OffsetTrimmed e) {
                skip(original.letterOffset, e);
            }
        }

        private void append(List<Original> records, long next) {
            List<LogAppend> appends = split(records);
            if (!dryRun) {
                List<Appended> _ = walnut.appendAll(appends, move(next));
            }
            advance(records.size(), appends, next);
        }

        private List<LogAppend> split(List<Original> records) {
            if (target != null) {
                return target.split(records.stream().map(Original::record).toList());
            }
            return records.stream()
                    .collect(Collectors.groupingBy(
                            Original::target, Collectors.mapping(Original::record, Collectors.toList())))
                    .entrySet()
                    .stream()
                    .map(each -> LogAppend.to(each.getKey(), each.getValue().toArray(Record[]::new)))
                    .toList();
        }

        private CursorMove move(long next) {
            return CursorMove.of(log.log(), CURSOR_PREFIX + group, position, next);
        }

        private void advance(int count, List<LogAppend> appends, long next) {
            position = next;
            replayed += count;
            appends.forEach(
                    each -> targets.merge(each.log(), (long) each.records().size(), Long::sum));
        }

        private void skip(long offset, Exception reason) throws BadInputException {
            String letter = "the letter at offset " + offset + " of '" + name + "': "
                    + Printable.of(shortened(String.valueOf(reason.getMessage())));
            if (!skip && reason instanceof BadLetterException bad && bad.remedy != null) {
                throw new BadInputException("cannot replay " + letter + "; " + bad.remedy);
            }
            if (!skip && !force) {
                throw new BadInputException("cannot replay " + letter + "; "
                        + (target == null ? "replay into another log with --to, or " : "")
                        + "add --skip to pass over such letters for good");
            }
            terminal.err().println("walnut: " + (dryRun ? "would skip " : "skipping ") + letter);
            skipped++;
        }
    }

    /** The cluster would refuse the record. */
    private static void requireValidDueTime(Record record) throws BadLetterException {
        try {
            var _ = record.headers().stream()
                    .filter(header -> DueHeader.isNamed(header.name()))
                    .reduce((_, last) -> last)
                    .map(header -> DueHeader.parse(ByteBuffer.wrap(header.value())));
        } catch (IllegalArgumentException e) {
            throw new BadLetterException(String.valueOf(e.getMessage()));
        }
    }

    private static String withoutPartition(String log) {
        return log.replaceFirst("/[0-9]+$", "");
    }

    private static String shortened(String text) {
        return Ascii.truncate(text, MAX_REASON_LENGTH, "...");
    }
}
