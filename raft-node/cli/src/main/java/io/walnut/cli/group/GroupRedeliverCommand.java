package io.walnut.cli.group;

import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogDetails;
import io.walnut.client.LogInfo;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.text.Printable;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/** {@code walnut group redeliver GROUP LOG}. */
@Command(
        name = "redeliver",
        mixinStandardHelpOptions = true,
        description = {
            "Deliver the records of dead letters again to the workers or the queue that gave them up.",
            "No log changes, and no other group gets them. Each letter is used once."
        })
final class GroupRedeliverCommand extends LetterCommand {
    private boolean needsWorkers;

    GroupRedeliverCommand(Terminal terminal) {
        super(terminal, "redeliver");
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        ConsumerGroups.Summary found = walnut.groups().describe(group).summary();
        if (found.topics().contains(letters) && !found.deadLetterLogs().contains(letters)) {
            throw new BadInputException("group '" + Printable.of(group) + "' reads '" + letters
                    + "'; expected the log with its dead letters"
                    + found.deadLetterLogs().stream()
                            .findFirst()
                            .map(log -> ", such as '" + log + "'")
                            .orElse(""));
        }
        passesOtherGroups = found.deadLetterLogs().contains(letters);
        var origins = new LetterOrigins(walnut, group, letters, named);
        if (dryRun && !GroupPositions.areMovesStoredBy(walnut)) {
            throw new BadInputException(
                    "the upgrade to 0.6.0 is not finalized, so the cluster would refuse a redelivery; see 'walnut upgrade finalize'");
        }
        run(letterLogs(walnut).stream()
                .map(log -> new Redelivery(walnut, origins, log))
                .toList());
        if (needsWorkers && !dryRun && found.aliveMembers() == 0) {
            warn("no worker of this group is running; they get the records when they start");
        }
    }

    @Override
    String advice() {
        return SKIP_ADVICE;
    }

    private final class Redelivery extends Pass {
        private final LetterOrigins origins;
        private final Map<LogInfo, List<Long>> offsets = new HashMap<>();
        private int count;

        Redelivery(Walnut walnut, LetterOrigins origins, LogDetails log) {
            super(walnut, log);
            this.origins = origins;
        }

        @Override
        void requireUsableOrigin(DeadLetter letter, StoredRecord stored) throws BadInputException, BadLetterException {
            origins.requireNamed(letter);
            LogDetails origin = origins.log(letter);
            if (origin.settings().compactByKey() && !origins.isQueue(origin)) {
                throw inCompactedLog(letter, origin);
            }
            // A record that is younger than its letter belongs to a later log of the name.
            if (origins.record(letter, stored)
                    .filter(record -> !record.timestamp().isAfter(stored.timestamp()))
                    .isEmpty()) {
                throw new BadLetterException(
                        "its record in log '" + letter.log() + "' is gone, or you may not read it",
                        "append the letter's copy to another log with 'walnut group replay --to'",
                        SkipReasons.GONE);
            }
        }

        @Override
        void add(DeadLetter letter, StoredRecord stored) throws IOException, BadLetterException {
            requireUsableOrigin(letter, stored);
            LogDetails origin = origins.log(letter);
            if (moves.mayHaveProcessed(letter, stored)) {
                if (moves.isNameReliable(letter, stored) && isSuperseded(letter, stored, () -> true)) {
                    return;
                }
                requireEvenIfProcessed();
            }
            requireNoWorkElsewhere(letter, stored);
            requireNoLaterLookalike(letter, stored);
            if (count == STEP_RECORDS) {
                flush(stored.offset());
            }
            offsets.computeIfAbsent(origin.log(), _ -> new ArrayList<>()).add(letter.offset());
            count++;
            needsWorkers |= !origins.isQueue(origin);
        }

        /** A doubtful letter that {@code --before-time} leaves out may be skipped later. */
        @Override
        boolean replacesEarlierLetters(DeadLetter letter, StoredRecord stored) {
            return isBeforeLimit(stored) || !moves.mayHaveProcessed(letter, stored);
        }

        private BadLetterException inCompactedLog(DeadLetter letter, LogDetails origin) {
            String reason = "log '" + letter.log()
                    + "' is compacted by key, so the workers would get an old value after the newer ones";
            return origin.cursors().getOrDefault(group, 0L) <= letter.offset()
                    ? new BadLetterException(
                            reason,
                            "they have yet to read that record again, so its letter is not needed",
                            SkipReasons.UNREAD)
                    : new BadLetterException(
                            reason,
                            "stop them, pass over the letters, and then let them read again from there with 'walnut group seek "
                                    + ShellWord.of(group)
                                    + " "
                                    + letter.offset() + " --log " + letter.log()
                                    + "'",
                            SkipReasons.compacted(letter.log()));
        }

        @Override
        void flush(long next) {
            if (count == 0) {
                return;
            }
            if (!dryRun) {
                walnut.groups().redeliver(group, offsets, move(next));
            }
            advance(
                    next,
                    count,
                    offsets.entrySet().stream()
                            .collect(Collectors.toMap(
                                    each -> each.getKey().name(),
                                    each -> each.getValue().size())));
            offsets.clear();
            count = 0;
        }
    }
}
