package io.walnut.cli.group;

import com.google.common.collect.Iterables;
import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.group.ReplayWarnings.Doubt;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogAppend;
import io.walnut.client.LogDetails;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.DueHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code walnut group replay GROUP LOG}. Each step atomically appends records and moves a cursor past their dead letters. */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Append the dead letters of workers or of a queue again to the logs that they came from.",
            "All readers of those logs get them again; 'walnut group redeliver' avoids that. Each letter is used once."
        })
final class GroupReplayCommand extends LetterCommand {
    static final String FORCE_EFFECTS =
            "With --force, no record of the run is compared with its history, so limit the run with --before-time. It includes --skip; with --dry-run, it lists the letters that it would skip, except for those that are too large";

    private static final String UNGUARDED_ADVICE = "add --force while no other replay writes there. " + FORCE_EFFECTS
            + ". With --skip-reason maybe-in-history too, it compares, and skips each record that is identical to a stored one or to an earlier one of the run";

    private static final int STEP_BYTES = 256 << 10;
    private static final int MAX_COMPARISONS = 100;

    @Option(names = "--to", paramLabel = "LOG", description = "Append the records to this log or topic instead.")
    @Nullable
    String to;

    @Option(
            names = "--force",
            description =
                    "Replay even into a log that is compacted or has other consumers, or --to a history that may have the record. It never returns a"
                            + " record to the history that its letter names. Includes --skip, except for the letters that --log would allow, or that have a malformed due time.")
    boolean force;

    /**
     * A record to replay.
     *
     * @param letterOffset the offset of the record's dead letter
     * @param target the log that the record came from, and is replayed to unless {@code --to} is given
     * @param holder the log that stores the record at {@code offset}: either the log that it came from, or the dead-letter log
     * @param doubts filled while the letter is checked
     */
    private record Original(
            long letterOffset, String target, Record record, String holder, long offset, Set<Doubt> doubts) {
        Original(long letterOffset, String target, Record record, String holder, long offset) {
            this(letterOffset, target, record, holder, offset, EnumSet.noneOf(Doubt.class));
        }

        long sizeBytes() {
            return record.value().length
                    + record.key().map(key -> key.length).orElse(0)
                    + record.headers().stream()
                            .mapToLong(header -> header.name().length() + header.value().length)
                            .sum();
        }
    }

    GroupReplayCommand(Terminal terminal) {
        super(terminal, "replay");
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        PartitionedLog target = to == null ? null : walnut.partitioned(to);
        List<LogDetails> logs = letterLogs(walnut);
        if (target != null
                && logs.stream()
                        .anyMatch(log -> target.logs().contains(log.log().name()))) {
            throw new BadInputException("--to names the dead-letter log itself; expected another log");
        }
        var scopes = new HistoryScopes(walnut);
        var histories = new TargetHistories(walnut);
        var origins = new LetterOrigins(walnut, group, letters, named);
        try (var warnings = new ReplayWarnings(this::warn)) {
            run(logs.stream()
                    .map(log -> new LogReplay(walnut, origins, scopes, histories, warnings, log, target))
                    .toList());
        }
    }

    @Override
    @Nullable
    String advice() {
        return force ? null : (to == null ? "replay into another log with --to, or " : "") + SKIP_ADVICE;
    }

    /** The letters that the operator wants to skip must be found, also with {@code --force}. */
    private boolean comparesHistories() {
        return !force || skippedReasons.contains(SkipReasons.MAYBE_IN_HISTORY);
    }

    private void requireHarmless(LogDetails source) throws BadInputException {
        // --force does not let a record into a history again.
        boolean keepsHistory =
                source.settings().indexKeys() && !source.settings().compactByKey();
        String advice = "replay them into another log with --to" + (keepsHistory ? "" : ", or add --force");
        String name = source.log().name();
        if (source.settings().compactByKey()) {
            throw new BadInputException(
                    "log '" + name + "' is compacted by key, so the old records would replace newer ones; " + advice);
        }
        Optional<String> other = source.cursors().keySet().stream()
                .filter(cursor -> !cursor.equals(group) && !cursor.startsWith(CURSOR_PREFIX))
                .findFirst();
        if (other.isPresent()) {
            throw new BadInputException("group '" + other.get() + "' also reads log '" + name
                    + "', and would get the records a second time; use 'walnut group redeliver', or " + advice);
        }
    }

    private final class LogReplay extends Pass {
        private final LetterOrigins origins;
        private final HistoryScopes scopes;
        private final TargetHistories histories;
        private final ReplayWarnings warnings;
        private final RelatedLogs related;
        private final @Nullable PartitionedLog target;
        private final Map<String, CopiedLetters> copiedLetters = new HashMap<>();
        private final List<Original> pending = new ArrayList<>();
        private long pendingBytes;

        LogReplay(
                Walnut walnut,
                LetterOrigins origins,
                HistoryScopes scopes,
                TargetHistories histories,
                ReplayWarnings warnings,
                LogDetails log,
                @Nullable PartitionedLog target) {
            super(walnut, log);
            this.origins = origins;
            this.scopes = scopes;
            this.histories = histories;
            this.warnings = warnings;
            this.related = new RelatedLogs(positions, moves, sources);
            this.target = target;
        }

        @Override
        void add(DeadLetter letter, StoredRecord stored) throws IOException, BadLetterException {
            Original original = original(letter, stored);
            requireNoRepeatInHistory(letter, stored, original);
            requireValidDueTime(original.record);
            requireNoCopiedLetter(original);
            if (hasLaterLetter(letter, stored, original)) {
                return;
            }
            if (moves.wasMovedBack(letter, stored)) {
                checkMoveInOrigin(letter, stored, original);
            }
            checkMovesUnderOtherNames(letter, stored);
            if (moves.mayHaveUnknownMove(letter, stored)) {
                checkUnknownMoves(original);
            }
            requireNoLaterLookalike(letter, stored);
            if (comparedLog(original).isPresent() && !histories.isFirstOfItsKind(original.record)) {
                checkIdentical(original);
            }
            if (pending.size() == STEP_RECORDS || pendingBytes + original.sizeBytes() > STEP_BYTES) {
                flush(stored.offset());
            }
            pending.add(original);
            pendingBytes += original.sizeBytes();
        }

        private void checkMoveInOrigin(DeadLetter letter, StoredRecord stored, Original original)
                throws BadLetterException {
            boolean mayGetBoth = target == null
                    ? original.holder.equals(letter.log())
                    : target.logs().stream().anyMatch(positions::isReadByGroup) && sources.hasRecord(letter, stored);
            if (mayGetBoth) {
                requirePassed(letter.log(), letter);
            }
            requireEvenIfProcessed();
        }

        /** Nothing shows whether the group was moved back. A person must decide; a program keeps the effect of earlier releases. */
        private void checkUnknownMoves(Original original) throws BadLetterException {
            if (terminal.interactive() || skippedReasons.contains(SkipReasons.PROCESSED)) {
                requireEvenIfProcessed();
            } else if (!evenIfProcessed) {
                original.doubts.add(Doubt.UNKNOWN_MOVE);
            }
        }

        /** Two records of a log for retries may be copies of one event. As for unknown moves, a person must decide. */
        private void checkIdentical(Original original) throws BadLetterException {
            if (terminal.interactive() || skippedReasons.contains(SkipReasons.MAYBE_IN_HISTORY)) {
                throw mayBeInHistory(
                        "an earlier letter of this run has an identical record, apart from any event time",
                        "it is another event");
            }
            original.doubts.add(Doubt.IDENTICAL);
        }

        /** The letter's log may have been undeleted or restored as the target, or as another log of the group. */
        private void checkMovesUnderOtherNames(DeadLetter letter, StoredRecord stored) throws BadLetterException {
            for (String log : target == null ? List.<String>of() : target.logs()) {
                if (moves.wasMovedBackIn(log, letter, stored)) {
                    requirePassed(log, letter);
                    requireEvenIfProcessed();
                }
            }
            if (moves.wasMovedBackElsewhere(letter, stored)) {
                requireEvenIfProcessed();
            }
            requireNoWorkElsewhere(letter, stored);
            if (!evenIfProcessed && moves.mayHaveHiddenMove(letter, stored)) {
                throw new BadLetterException(
                        "the group may have processed that record since, in a log that you may not see or that is deleted",
                        "undelete that log if it is deleted, or run the command with the right 'read' on log '"
                                + letter.log()
                                + "', or on all logs if the group no longer reads that one, or add --even-if-processed if the group has not processed the record",
                        SkipReasons.PROCESSED);
            }
        }

        /** A refused letter that {@code --before-time} leaves out may be skipped later. */
        @Override
        boolean replacesEarlierLetters(DeadLetter letter, StoredRecord stored) {
            return isBeforeLimit(stored) || !moves.isInDoubt(letter, stored);
        }

        /** Returns whether a later letter is certain to stand for the same record. */
        private boolean hasLaterLetter(DeadLetter letter, StoredRecord stored, Original original)
                throws BadInputException {
            if (moves.mayHaveProcessed(letter, stored) && moves.isNameReliable(letter, stored)) {
                BooleanSupplier recordExists = () -> !original.holder.equals(name) || sources.hasRecord(letter, stored);
                return isSuperseded(letter, stored, recordExists);
            }
            Optional<Instant> end = moves.nameKnownUntil(letter, stored);
            return end.isPresent()
                    && moves.isInDoubt(letter, stored)
                    && isSupersededBefore(end.orElseThrow(), letter, stored);
        }

        /** As for unknown moves, a program keeps the effect of earlier releases, which replayed any number of letters. */
        @Override
        void checkUncompared(DeadLetter letter, StoredRecord stored) throws BadInputException {
            if (terminal.interactive()
                    || moves.isInDoubt(letter, stored)
                    || !moves.mayHaveUnknownMove(letter, stored)) {
                super.checkUncompared(letter, stored);
            }
            warnings.tooManyLetters();
        }

        private void requirePassed(String log, DeadLetter letter) throws BadLetterException {
            if (positions.isAheadOfGroup(log, letter)) {
                throw new BadLetterException(
                        "the group has been moved back, and gets that record again from log '" + log + "'",
                        "a replay would give it a second copy",
                        SkipReasons.UNREAD);
            }
        }

        /** The group may itself read a dead-letter log. */
        private void requireNoCopiedLetter(Original original) throws BadLetterException {
            Optional<String> owner = copiedLetters
                    .computeIfAbsent(to == null ? original.target : to, log -> new CopiedLetters(walnut, log))
                    .groupOf(original.record);
            if (owner.isPresent()) {
                throw new BadLetterException(
                        "its record is a dead letter of group '" + owner.get()
                                + "', for which the copy would count as a new one",
                        "use 'walnut group redeliver', or replay into another log with --to",
                        SkipReasons.LETTER);
            }
        }

        private void requireNoRepeatInHistory(DeadLetter letter, StoredRecord stored, Original original)
                throws BadInputException, BadLetterException {
            Optional<String> destination =
                    destination(original.target, original.record).filter(scopes::keepsHistory);
            if (destination.isEmpty()) {
                return;
            }
            if (target == null || isHistoryOf(letter, stored, original.record, destination.get(), target.logs())) {
                throw new BadLetterException(
                        "log '" + (to == null ? original.target : to)
                                + "' keeps the history of its keys, which would then have the record twice or out of order",
                        "use 'walnut group redeliver' while the log has the record, or replay into another log with --to",
                        SkipReasons.HISTORY);
            }
            if (comparesHistories()) {
                requireNoSuspectedRepeat(letter, stored, original.record, scopes.of(destination.get()));
            }
        }

        /** Returns the log that gets a record, unless that has no key. The partitions of a topic can differ in their settings. */
        private Optional<String> destination(String origin, Record record) {
            List<String> logs = target == null ? List.of(origin) : target.logs();
            return record.key().map(key -> logs.get(PartitionedLog.partitionOf(key, logs.size())));
        }

        /** The partitions of a topic have one history, so {@code --to} must not name any of them either, whatever they are called now. */
        private boolean isHistoryOf(
                DeadLetter letter, StoredRecord stored, Record record, String destination, List<String> targets) {
            HistoryScopes.Scope scope = scopes.of(destination);
            return targets.contains(letter.log())
                    || (scope.mayBeTopic() && scope.name().equals(HistoryScopes.commonName(letter.log())))
                    || (scope.mayBeTopic() ? scope.logs() : targets)
                            .stream().anyMatch(log -> related.mayHaveHeld(log, letter, stored, record));
        }

        private void requireNoSuspectedRepeat(
                DeadLetter letter, StoredRecord stored, Record record, HistoryScopes.Scope scope)
                throws BadInputException, BadLetterException {
            if (mayBeInCommonHistory(letter, stored, record, scope)) {
                throw mayBeInHistory(
                        "the numbered logs of '"
                                + HistoryScopes.commonName(scope.logs().getFirst()) + "' may have had that record",
                        "nobody reads their histories through that name");
            }
            if (histories
                    .versionWithout(scope, record, describe(stored.offset()))
                    .isEmpty()) {
                throw mayBeInHistory(
                        "the history of its key in '" + scope.name()
                                + "' already has an identical record, apart from any event time, which an earlier replay may have copied",
                        "it is another event");
            }
            if (scope.logs().stream().anyMatch(log -> related.isUnclearIfHeld(log, letter, stored, record))) {
                throw mayBeInHistory(
                        "log '" + to
                                + "' keeps the history of its keys, and may have had that record, which is trimmed or not readable there",
                        "that log is neither the letter's, nor a copy or the original of it");
            }
        }

        private boolean mayBeInCommonHistory(
                DeadLetter letter, StoredRecord stored, Record record, HistoryScopes.Scope scope) {
            return switch (scope.kind()) {
                case NUMBERED ->
                    scope.logs().stream()
                            .anyMatch(log ->
                                    log.equals(letter.log()) || related.mayHaveHeld(log, letter, stored, record));
                case HIDDEN_NUMBERED ->
                    HistoryScopes.commonName(scope.name()).equals(HistoryScopes.commonName(letter.log()));
                case SINGLE, TOPIC, HIDDEN -> false;
            };
        }

        private static BadLetterException mayBeInHistory(String doubt, String condition) {
            return new BadLetterException(
                    doubt,
                    "replay into another log with --to, or add --force if " + condition + ". " + FORCE_EFFECTS,
                    SkipReasons.MAYBE_IN_HISTORY);
        }

        @Override
        void requireUsableOrigin(DeadLetter letter, StoredRecord stored) throws BadInputException, BadLetterException {
            origins.requireNamed(letter);
            if (target == null || !letter.complete()) {
                Record record =
                        source(letter, stored).map(StoredRecord::record).orElseGet(() -> DeadLetter.original(stored));
                if (target == null) {
                    var original = new Original(stored.offset(), letter.log(), record, name, stored.offset());
                    requireNoRepeatInHistory(letter, stored, original);
                    requireNoCopiedLetter(original);
                }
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
            StoredRecord source = source(letter, stored).orElse(null);
            if (source == null) {
                inLetter.doubts.add(Doubt.RECORD_GONE);
                return inLetter;
            }
            boolean compacted = destination(letter.log(), source.record())
                    .filter(scopes::isCompacted)
                    .isPresent();
            Record record = compacted ? source.record() : source.record().withoutTimeToLive();
            return new Original(stored.offset(), letter.log(), record, letter.log(), source.offset());
        }

        /** Returns the record of a letter, or empty if the letter's copy is to stand for it. */
        private Optional<StoredRecord> source(DeadLetter letter, StoredRecord stored)
                throws BadInputException, BadLetterException {
            Optional<StoredRecord> source = origins.record(letter, stored);
            if (source.isEmpty()) {
                if (!letter.complete()) {
                    throw new BadLetterException(
                            "it does not hold its record, and log '" + letter.log() + "' no longer has that");
                }
                origins.requireTrusted(letter);
            }
            return source;
        }

        @Override
        void flush(long next) throws IOException {
            List<Original> records = List.copyOf(pending);
            pending.clear();
            pendingBytes = 0;
            if (!records.isEmpty()) {
                appendOrHalve(records, next);
            }
        }

        /**
         * The fewer keys a step has, the less likely is a write to one of them between the comparison and the append. Without versions, each
         * record is appended alone.
         */
        private void appendOrHalve(List<Original> records, long next) throws IOException {
            if (records.size() == 1) {
                appendAlone(records.getFirst(), next);
                return;
            }
            try {
                if (!comparedVersions(records).contains(TargetHistories.NO_VERSION)) {
                    append(records, next);
                    return;
                }
            } catch (WalnutException.RecordTooLarge | WalnutException.KeyMismatch e) {
                // Each half may still succeed.
            }
            int half = records.size() / 2;
            appendOrHalve(records.subList(0, half), records.get(half).letterOffset);
            appendOrHalve(records.subList(half, records.size()), next);
        }

        private void appendAlone(Original original, long next) throws IOException {
            try {
                try {
                    appendDespiteWriters(original, next);
                } catch (WalnutException.RecordTooLarge e) {
                    requireNoCondition(original);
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
                    replayed(List.of(original), appends, next);
                }
            } catch (WalnutException.RecordTooLarge | WalnutException.OffsetTrimmed e) {
                skip(original.letterOffset, e);
            }
        }

        private void appendDespiteWriters(Original original, long next) throws BadInputException {
            for (int attempt = 1; ; attempt++) {
                try {
                    append(List.of(original), next);
                    return;
                } catch (WalnutException.KeyMismatch | WalnutException.OffsetMismatch e) {
                    if (attempt == MAX_COMPARISONS) {
                        throw new BadInputException(
                                e instanceof WalnutException.KeyMismatch
                                        ? "the history in '" + to + "' for " + describe(original.letterOffset)
                                                + " changes faster than it can be compared; run the command again while the writers of that key pause"
                                        : "until the upgrade to 0.6.0 is finalized, " + describe(original.letterOffset)
                                                + " can be replayed into '" + to
                                                + "' only while that log has no other writer and no open transaction ("
                                                + e.getMessage()
                                                + "); finalize the upgrade, or run the command again while its writers pause");
                    }
                }
            }
        }

        /** The cluster itself copies a record that is above its limits, and that call has no condition. */
        private void requireNoCondition(Original original) throws BadInputException {
            Optional<String> log = comparedLog(original);
            if (!force && log.isPresent() && !scopes.isAboveLimit(log.get(), original.sizeBytes())) {
                throw new BadInputException("the record of " + describe(original.letterOffset)
                        + " is above the limits of the cluster, so it cannot be appended on the condition that its history in '"
                        + to + "' is unchanged; " + UNGUARDED_ADVICE);
            }
        }

        /** Returns the log that gets a record, if the record has been compared with its history there. */
        private Optional<String> comparedLog(Original original) {
            return destination(original.target, original.record)
                    .filter(log -> comparesHistories() && scopes.keepsHistory(log));
        }

        /** Another writer, such as the replay of another group, must not add to a history between its comparison and the append. */
        private void append(List<Original> records, long next) throws BadInputException {
            List<LogAppend> appends = split(records);
            List<Record> contents = records.stream().map(Original::record).toList();
            Collection<String> versions = comparedVersions(records);
            List<LogAppend> guarded = appends;
            if (versions.contains(TargetHistories.NO_VERSION)) {
                guarded = List.of(atUnchangedEnd(Objects.requireNonNull(Iterables.getOnlyElement(records))));
            } else if (to != null && !versions.isEmpty()) {
                guarded = List.of(
                        new LogAppend(to, AppendCondition.keyUnchanged(versions.toArray(String[]::new)), contents));
            }
            if (!dryRun) {
                try {
                    List<Appended> _ = walnut.appendAll(guarded, move(next));
                } catch (WalnutException.KeyMismatch e) {
                    contents.forEach(histories::mayHaveChanged);
                    throw e;
                }
                contents.forEach(histories::appended);
            }
            replayed(records, appends, next);
        }

        private void replayed(List<Original> records, List<LogAppend> appends, long next) {
            advance(next, records.size(), sizes(appends));
            records.forEach(each -> warnings.replayedDespite(each.doubts));
        }

        /**
         * Guards an append without the version of its key. A key's offset would not do, because a key that was written and deleted has none.
         */
        private LogAppend atUnchangedEnd(Original original) throws BadInputException {
            String log = comparedLog(original).orElseThrow();
            HistoryScopes.Scope scope = scopes.of(log);
            if (!force && scope.maySpanLogs()) {
                throw new BadInputException("the histories of '" + scope.name()
                        + "' can span several logs, so until the upgrade to 0.6.0 is finalized, an append cannot rule out that another replay has just stored its record; finalize the upgrade, or "
                        + UNGUARDED_ADVICE);
            }
            AppendCondition end = AppendCondition.endsAt(walnut.describe(log));
            histories.mayHaveChanged(original.record);
            var _ = comparedVersions(List.of(original));
            return new LogAppend(log, end, List.of(original.record));
        }

        private Collection<String> comparedVersions(List<Original> records) throws BadInputException {
            Map<ByteBuffer, String> versions = new HashMap<>();
            for (Original each : records) {
                Optional<String> log = comparedLog(each);
                if (log.isPresent()) {
                    String letter = describe(each.letterOffset);
                    String version = histories
                            .versionWithout(scopes.of(log.get()), each.record, letter)
                            .orElseThrow(() -> new BadInputException("a record like that of " + letter
                                    + " has just been appended to '" + to
                                    + "', perhaps by another replay; run the command again"));
                    versions.putIfAbsent(ByteBuffer.wrap(each.record.key().orElseThrow()), version);
                }
            }
            return versions.values();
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
    }

    private static Map<String, Integer> sizes(List<LogAppend> appends) {
        return appends.stream()
                .collect(Collectors.toMap(LogAppend::log, each -> each.records().size(), Integer::sum));
    }

    /** The cluster would refuse the record. */
    private static void requireValidDueTime(Record record) throws BadLetterException {
        try {
            var _ = record.headers().stream()
                    .filter(header -> DueHeader.isNamed(header.name()))
                    .reduce((_, last) -> last)
                    .map(header -> DueHeader.parse(ByteBuffer.wrap(header.value())));
        } catch (IllegalArgumentException e) {
            throw new BadLetterException(
                    String.valueOf(e.getMessage()), "no log accepts it, so pass over it with --skip");
        }
    }
}
