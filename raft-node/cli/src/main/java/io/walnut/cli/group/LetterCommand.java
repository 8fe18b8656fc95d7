package io.walnut.cli.group;

import com.google.common.base.Ascii;
import com.google.common.base.Joiner;
import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.WhenConverter;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Appended;
import io.walnut.client.CursorMove;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * A command that goes through the new dead letters of a group. Each step takes effect together with a move of the cursor {@code replay/GROUP}
 * past its letters, so no letter is used twice, whichever of these commands runs.
 */
abstract class LetterCommand extends ClientCommand {
    static final String CURSOR_PREFIX = "replay/";
    static final int STEP_RECORDS = 100;

    static final String SKIP_ADVICE =
            "add --skip to pass over, for good, all letters that are invalid, too large, not allowed by --log, or from a log that is gone; --skip --dry-run lists them, except for those that are too large";

    private static final int MAX_REASON_LENGTH = 1_000;

    @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
    String group;

    @Parameters(index = "1", paramLabel = "LOG", description = "Name of the dead-letter log or topic.")
    String letters;

    @Option(
            names = "--log",
            paramLabel = "LOG",
            description = "Accept only letters from this log or topic, and trust them. Can be repeated.")
    List<String> named = List.of();

    @Option(
            names = "--skip",
            description =
                    "Report and skip the letters that are invalid, too large or not allowed by --log, instead of stopping at the first one.")
    boolean skip;

    @Option(
            names = "--skip-reason",
            paramLabel = "REASON",
            converter = SkipReasons.class,
            description =
                    "Report and skip the valid letters that are refused for this reason, which the refusal names. Can be repeated.")
    List<String> skippedReasons = List.of();

    @Option(
            names = "--restored",
            description = "Use letters that may have been used before their log was restored from a backup.")
    boolean restored;

    @Option(
            names = "--even-if-processed",
            description = "Use letters whose records the group may have processed since, as after a seek.")
    boolean evenIfProcessed;

    @Option(
            names = "--even-if-repeated",
            description =
                    "Use letters that look like later ones, but may be from another log or a copy, or that are too many to compare.")
    boolean evenIfRepeated;

    @Option(
            names = "--prefer-usable",
            description =
                    "Use letters that look like later ones if the command cannot use those, as when their log is gone.")
    boolean preferUsable;

    @Option(
            names = "--before-time",
            paramLabel = "TIME",
            converter = WhenConverter.class,
            description = "Use only the letters that were written before this time, such as 2026-01-31 or 2h.")
    @Nullable
    Instant before;

    @Option(names = "--dry-run", description = "Count the letters for each log, and change nothing.")
    boolean dryRun;

    /** Whether to move the cursor even if all new letters are those of other groups, which count as this group's until then. */
    boolean passesOtherGroups;

    private final String verb;
    private final Map<String, Long> targets = new TreeMap<>();
    private List<LogDetails> letterLogs = List.of();
    private @Nullable LastLetters lastLetters;
    private @Nullable String otherGroup;
    private long done;
    private long skipped;
    private long superseded;

    /** @param verb the name of the command, whose past tense ends with "ed" */
    LetterCommand(Terminal terminal, String verb) {
        super(terminal);
        this.verb = verb;
    }

    /** Returns the dead-letter logs as they are now. A record that fails again becomes a new letter, which this run must leave alone. */
    final List<LogDetails> letterLogs(Walnut walnut) {
        letterLogs =
                Partitions.orLog(walnut, letters).stream().map(walnut::details).toList();
        return letterLogs;
    }

    /** Runs the passes, and prints what they have done. */
    final void run(List<? extends Pass> passes) throws IOException {
        requireOneDecision(evenIfProcessed, "--even-if-processed", SkipReasons.PROCESSED);
        requireOneDecision(restored, "--restored", SkipReasons.RESTORED);
        try {
            for (Pass pass : passes) {
                pass.run();
            }
        } catch (WalnutException | BadInputException e) {
            if (done > 0 && !dryRun) {
                warn(done + " letters were " + verb + "ed to " + String.join(", ", targets.keySet())
                        + " before this error; another run continues after them");
            }
            if (e instanceof WalnutException.CursorMoved) {
                warn("another replay or redelivery of this group may be running");
            }
            throw e;
        }
        String cursor = CURSOR_PREFIX + Printable.of(group);
        if (skipped > 0 && !dryRun) {
            warn("to return to skipped letters, run 'walnut group seek " + ShellWord.of(CURSOR_PREFIX + group)
                    + " OFFSET --log LOG'; that also repeats the letters after them");
        }
        if (superseded > 0) {
            warn(superseded + " letters are left out, because their records have failed again and have later letters");
        }
        if (done + skipped + superseded == 0 && otherGroup != null) {
            warn("there are no new letters of '" + Printable.of(group) + "', but some of '" + Printable.of(otherGroup)
                    + "'");
        }
        if (done == 0 && skipped + superseded == 0 && otherGroup == null) {
            warn("there are no new letters" + (before == null ? "" : " before that time") + "; the cursor '" + cursor
                    + "' marks how far earlier runs have got");
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put(dryRun ? "to_" + verb : verb + "ed", done);
        fields.put("skipped", skipped);
        fields.put(
                "targets",
                client.output == Output.TABLE
                        ? Joiner.on(", ").withKeyValueSeparator("=").join(targets)
                        : targets);
        client.output.print(terminal, fields);
    }

    private void requireOneDecision(boolean isGiven, String option, String skipReason) throws BadInputException {
        if (isGiven && skippedReasons.contains(skipReason)) {
            throw new BadInputException("found " + option + ", which uses the letters that --skip-reason " + skipReason
                    + " passes over; expected only one of them");
        }
    }

    final void warn(String text) {
        terminal.err().println("walnut: " + text);
    }

    /** Returns what to do about a refused letter that has no remedy of its own, or null if the command is to skip it. */
    abstract @Nullable String advice();

    /** The work on one dead-letter log, or on one partition. */
    abstract class Pass {
        final Walnut walnut;
        final String name;
        final SourceLogs sources;
        final GroupPositions positions;
        final GroupMoves moves;
        private final LogDetails log;
        private final RestoredLetters fromBackup;
        private final Lookalikes lookalikes;
        private long position;

        Pass(Walnut walnut, LogDetails log) {
            this.walnut = walnut;
            this.log = log;
            this.name = log.log().name();
            this.sources = new SourceLogs(walnut);
            this.positions = new GroupPositions(walnut, group, name, sources);
            this.moves = new GroupMoves(positions, sources);
            this.fromBackup = new RestoredLetters(walnut, name, restored);
            this.lookalikes = new Lookalikes(moves, sources, this::isUsable);
            this.position = log.cursors().getOrDefault(CURSOR_PREFIX + group, 0L);
        }

        /** Checks a letter of the group, and adds it to the next step. */
        abstract void add(DeadLetter letter, StoredRecord stored) throws IOException, BadLetterException;

        /** Throws unless the log that a letter names lets the command use it. */
        abstract void requireUsableOrigin(DeadLetter letter, StoredRecord stored)
                throws BadInputException, BadLetterException;

        /** Takes the step for the added letters, which are all below {@code next}. Does nothing if there are none. */
        abstract void flush(long next) throws IOException;

        /** Returns whether a later letter stands for the same record, so that this one is to be left out. */
        final boolean isSuperseded(DeadLetter letter, StoredRecord stored, BooleanSupplier recordExists)
                throws BadInputException {
            return countIfSuperseded(
                    replacements(letter, stored, recordExists).findAny().isPresent());
        }

        /** Like {@link #isSuperseded}, for a letter whose log has had its name only up to a time. */
        final boolean isSupersededBefore(Instant end, DeadLetter letter, StoredRecord stored) throws BadInputException {
            return countIfSuperseded(
                    replacements(letter, stored, () -> false).anyMatch(later -> later.timeMs() <= end.toEpochMilli()));
        }

        /** Throws if a later letter may or may not stand for the same record, unless the operator has decided. */
        final void requireNoLaterLookalike(DeadLetter letter, StoredRecord stored)
                throws BadInputException, BadLetterException {
            if ((evenIfRepeated && skippedReasons.isEmpty()) || !lookalikes.mayExist(letter, stored)) {
                return;
            }
            for (Lookalikes.Doubt doubt : lookalikes.doubts(letter, stored, later(letter, stored))) {
                boolean isUnusable = doubt.reason().equals(SkipReasons.REPEATED_UNUSABLE);
                if (skippedReasons.contains(doubt.reason()) || !(evenIfRepeated || (isUnusable && preferUsable))) {
                    throw new BadLetterException(
                            doubt.text(),
                            isUnusable
                                    ? "if that one has not delivered the record, and you will not use it in another run, add --prefer-usable"
                                    : "if they stand for different records, add --even-if-repeated. That decides for all letters that look like later ones, "
                                            + "whichever log those name, unless --before-time or --skip-reason limits them",
                            doubt.reason());
                }
            }
        }

        private boolean isUsable(StoredRecord letter) {
            try {
                requireUsableOrigin(DeadLetter.of(letter), letter);
                return true;
            } catch (BadLetterException | BadInputException | WalnutException.PermissionDenied e) {
                return false;
            }
        }

        /** An incomplete letter can replace a complete one only while the record is in its log. */
        private Stream<LastLetters.Place> replacements(
                DeadLetter letter, StoredRecord stored, BooleanSupplier recordExists) throws BadInputException {
            return later(letter, stored).stream()
                    .filter(later -> later.kind().origin().equals(letter.log()))
                    .filter(later -> later.kind().complete() || !letter.complete() || recordExists.getAsBoolean());
        }

        private List<LastLetters.Place> later(DeadLetter letter, StoredRecord stored) throws BadInputException {
            List<LastLetters.Place> later = lastLetters().later(letter, name, stored);
            if (!lastLetters().isComplete()
                    && !evenIfRepeated
                    && later.stream().noneMatch(place -> place.kind().origin().equals(letter.log()))) {
                checkUncompared(letter, stored);
            }
            return later;
        }

        /** Decides about a letter that may have a later one among more letters than can be compared. */
        void checkUncompared(DeadLetter letter, StoredRecord stored) throws BadInputException {
            throw new BadInputException(
                    "cannot compare the letters of more than " + LastLetters.MAX_RECORDS
                            + " records; trim the letters that have been used, or add --even-if-repeated if no record has failed twice");
        }

        private boolean countIfSuperseded(boolean hasLater) {
            superseded += hasLater ? 1 : 0;
            return hasLater;
        }

        private LastLetters lastLetters() {
            if (lastLetters == null) {
                lastLetters = new LastLetters(walnut, group, letterLogs, this::replacesEarlierLetters);
            }
            return lastLetters;
        }

        /** Throws unless the operator accepts letters whose records the group may have processed since. */
        final void requireEvenIfProcessed() throws BadLetterException {
            if (!evenIfProcessed) {
                throw new BadLetterException(
                        "the group may have processed that record since, because it has been moved back, created anew, undeleted or restored, or the cluster upgraded",
                        "if it has not, and will not get it anyway, add --even-if-processed. That decides for all such letters, unless --before-time limits them",
                        SkipReasons.PROCESSED);
            }
        }

        final void requireNoWorkElsewhere(DeadLetter letter, StoredRecord stored) throws BadLetterException {
            if (evenIfProcessed) {
                return;
            }
            if (moves.hasWorkedInCopy(letter, stored)) {
                throw mayHaveProcessed("in a restored copy of log '" + letter.log()
                        + "', or in its original, which may be deleted or purged");
            }
            if (moves.mayHaveProcessedBeforeRemoval(letter, stored)) {
                throw mayHaveProcessed("in a log that has been purged since, or from which the group has been removed");
            }
            if (moves.mayBeEvicted(letter, stored)) {
                throw mayHaveProcessed(
                        "in a log that it no longer reads; too many cursors have been removed since that letter to tell");
            }
        }

        private static BadLetterException mayHaveProcessed(String where) {
            return new BadLetterException(
                    "the group may have processed that record " + where,
                    "if it has not, add --even-if-processed. That decides for all such letters, unless --before-time limits them",
                    SkipReasons.PROCESSED);
        }

        /** Returns whether a letter takes the place of the earlier ones of its record. */
        boolean replacesEarlierLetters(DeadLetter letter, StoredRecord stored) {
            return true;
        }

        private void run() throws IOException {
            if (position < log.log().startOffset()) {
                warn("offsets " + position + " to " + (log.log().startOffset() - 1) + " of '" + name
                        + "' have been trimmed; any letters of this group there were never used");
            }
            long end = log.stableOffset();
            try (fromBackup;
                    LogReader reader =
                            walnut.read(name, Math.max(position, log.log().startOffset()))) {
                for (StoredRecord letter; (letter = reader.next()) != null && letter.offset() < end; ) {
                    if (!isBeforeLimit(letter)) {
                        end = letter.offset();
                        break;
                    }
                    try {
                        add(letter);
                    } catch (BadLetterException e) {
                        flush(letter.offset());
                        skip(letter.offset(), e);
                    }
                }
            }
            flush(end);
            if (skipped + superseded > 0 || passesOtherGroups) {
                passTo(end);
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
            } else {
                fromBackup.requireUsable(stored);
                add(letter, stored);
            }
        }

        final CursorMove move(long next) {
            return CursorMove.of(log.log(), CURSOR_PREFIX + group, position, next);
        }

        /** Notes a step that has moved the cursor. */
        final void advance(long next, int count, Map<String, Integer> recordsByLog) {
            position = next;
            done += count;
            recordsByLog.forEach((target, records) -> targets.merge(target, (long) records, Long::sum));
        }

        /** Moves the cursor past letters without using them. */
        private void passTo(long next) {
            if (position < next && !dryRun) {
                List<Appended> _ = walnut.appendAll(List.of(), move(next));
                position = next;
            }
        }

        final String describe(long offset) {
            return "the letter at offset " + offset + " of '" + name + "'";
        }

        /**
         * Skips or refuses a letter. A skip is reported first, so that a signal cannot hide it. It is stored at once, because this run may stop at
         * a later letter, and the next one may have other options.
         */
        final void skip(long offset, Exception reason) throws BadInputException {
            String letter = describe(offset) + ": " + Printable.of(shortened(String.valueOf(reason.getMessage())));
            String advice = reason instanceof BadLetterException bad && bad.remedy != null ? bad.remedy : advice();
            String skipReason = reason instanceof BadLetterException bad ? bad.skipReason : "";
            if (advice != null && !(skipReason.isEmpty() ? skip : skippedReasons.contains(skipReason))) {
                throw new BadInputException("cannot " + verb + " " + letter + "; " + advice
                        + (skipReason.isEmpty()
                                ? ""
                                : ". To pass over such letters for good, add --skip-reason " + skipReason
                                        + "; with --dry-run, that lists them"));
            }
            warn((dryRun ? "would skip " : "skipping ") + letter);
            passTo(offset + 1);
            skipped++;
        }
    }

    final boolean isBeforeLimit(StoredRecord letter) {
        return before == null || letter.timestamp().isBefore(before);
    }

    private static String shortened(String text) {
        return Ascii.truncate(text, MAX_REASON_LENGTH, "...");
    }
}
