package io.walnut.cli.group;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Appended;
import io.walnut.client.CursorMove;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogAppend;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.PartitionedLog;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut group replay GROUP LOG}. Each step appends records and moves a cursor past their letters at once. */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Append the dead letters of workers or of a queue again to the logs that they came from.",
            "The cursor replay/GROUP in the dead-letter log makes sure that each is replayed once."
        })
final class GroupReplayCommand extends ClientCommand {
    private static final int STEP_RECORDS = 100;
    private static final int STEP_BYTES = 256 << 10;

    @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
    String group;

    @Parameters(index = "1", paramLabel = "LOG", description = "Name of the dead-letter log or topic.")
    String letters;

    @Option(names = "--to", paramLabel = "LOG", description = "Append the records to this log or topic instead.")
    @Nullable
    String to;

    @Option(
            names = "--force",
            description =
                    "Replay even into a log that is compacted or has other consumers, and skip letters whose records are gone.")
    boolean force;

    @Option(names = "--dry-run", description = "Count the letters, and change nothing.")
    boolean dryRun;

    private final Set<String> checked = new HashSet<>();
    private @Nullable String otherGroup;
    private long replayed;
    private long skipped;

    /** A record, and the log that it came from. */
    private record Original(String log, Record record) {}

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
            for (LogDetails log : logs) {
                replay(walnut, log, target);
            }
        } catch (WalnutException | BadInputException e) {
            if (replayed > 0 && !dryRun) {
                terminal.err()
                        .println("walnut: " + replayed
                                + " letters were replayed before this error; another run continues after them");
            }
            throw e;
        }
        if (replayed == 0 && otherGroup != null) {
            terminal.err()
                    .println("walnut: there are no new letters of '" + Printable.of(group) + "', but some of '"
                            + Printable.of(otherGroup) + "'");
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put(dryRun ? "to_replay" : "replayed", replayed);
        fields.put("skipped", skipped);
        client.output.print(terminal, fields);
    }

    private void replay(Walnut walnut, LogDetails log, @Nullable PartitionedLog target) throws IOException {
        String name = log.log().name();
        long position = log.cursors().getOrDefault(cursor(), 0L);
        List<Original> pending = new ArrayList<>();
        long bytes = 0;
        try (LogReader reader = walnut.read(name, Math.max(position, log.log().startOffset()))) {
            for (StoredRecord letter; (letter = reader.next()) != null && letter.offset() < log.stableOffset(); ) {
                Optional<Original> original = original(walnut, letter);
                if (original.isEmpty()) {
                    continue;
                }
                int size = original.get().record.value().length;
                if (!pending.isEmpty() && (pending.size() == STEP_RECORDS || bytes + size > STEP_BYTES)) {
                    store(walnut, pending, target, CursorMove.of(name, cursor(), position, letter.offset()));
                    position = letter.offset();
                    bytes = 0;
                }
                pending.add(original.get());
                bytes += size;
            }
        }
        if (!pending.isEmpty() || (skipped > 0 && position < log.stableOffset())) {
            store(walnut, pending, target, CursorMove.of(name, cursor(), position, log.stableOffset()));
        }
    }

    private String cursor() {
        return "replay/" + group;
    }

    /** Returns empty for a letter of another group, and for one that is skipped. */
    private Optional<Original> original(Walnut walnut, StoredRecord stored) throws IOException {
        DeadLetter letter;
        try {
            letter = DeadLetter.of(stored);
        } catch (IllegalArgumentException e) {
            return skip("'" + letters + "' is not a dead-letter log: " + e.getMessage());
        }
        if (!letter.group().equals(group)) {
            otherGroup = letter.group();
            return Optional.empty();
        }
        if (to == null && !force && checked.add(letter.log())) {
            requireHarmless(walnut.details(letter.log()));
        }
        if (letter.complete()) {
            return Optional.of(new Original(letter.log(), DeadLetter.original(stored)));
        }
        try (LogReader reader = walnut.read(
                letter.log(), ReadOptions.from(letter.offset()).max(1).skipTrimmed())) {
            StoredRecord source = reader.next();
            // A later record at that offset belongs to another log of the same name.
            return source != null
                            && source.offset() == letter.offset()
                            && !source.timestamp().isAfter(stored.timestamp())
                    ? Optional.of(new Original(letter.log(), source.record()))
                    : skip("the letter at offset " + stored.offset() + " was too large to hold its record, and log '"
                            + letter.log() + "' no longer has it");
        }
    }

    private Optional<Original> skip(String reason) throws BadInputException {
        if (!force) {
            throw new BadInputException(reason + "; add --force to skip such records");
        }
        skipped++;
        return Optional.empty();
    }

    private void requireHarmless(LogDetails source) throws BadInputException {
        String advice = "; replay them into another log with --to, or add --force";
        String name = source.log().name();
        if (source.settings().compactByKey()) {
            throw new BadInputException(
                    "log '" + name + "' is compacted by key, so the old records would replace newer ones" + advice);
        }
        Optional<String> other = source.cursors().keySet().stream()
                .filter(cursor -> !cursor.equals(group))
                .findFirst();
        if (other.isPresent()) {
            throw new BadInputException("group '" + other.get() + "' also reads log '" + name
                    + "', and would get the records a second time" + advice);
        }
    }

    private void store(Walnut walnut, List<Original> records, @Nullable PartitionedLog target, CursorMove move) {
        if (!dryRun) {
            List<LogAppend> appends = target != null
                    ? target.split(records.stream().map(Original::record).toList())
                    : records.stream()
                            .collect(Collectors.groupingBy(
                                    Original::log, Collectors.mapping(Original::record, Collectors.toList())))
                            .entrySet()
                            .stream()
                            .map(log ->
                                    LogAppend.to(log.getKey(), log.getValue().toArray(Record[]::new)))
                            .toList();
            List<Appended> _ = walnut.appendAll(appends, move);
        }
        replayed += records.size();
        records.clear();
    }
}
