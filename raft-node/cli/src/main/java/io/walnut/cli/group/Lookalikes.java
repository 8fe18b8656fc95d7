package io.walnut.cli.group;

import com.google.common.collect.Iterables;
import io.walnut.cli.group.LastLetters.Place;
import io.walnut.client.DeadLetter;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Sorts the later letters that may or may not stand for the record of a letter, which only the operator can tell. One that names another log
 * has a reason of its own, because logs often get equal records. So has one that the command would refuse, because skipping both would lose
 * the record.
 */
final class Lookalikes {
    private static final int MAX_NAMED_LOGS = 3;

    private final GroupMoves moves;
    private final SourceLogs sources;
    private final Predicate<StoredRecord> isUsable;

    /** @param reason one of {@link SkipReasons} */
    record Doubt(String reason, String text) {}

    /** @param isUsable whether the command would accept a letter, as far as the log that it names decides that */
    Lookalikes(GroupMoves moves, SourceLogs sources, Predicate<StoredRecord> isUsable) {
        this.moves = moves;
        this.sources = sources;
        this.isUsable = isUsable;
    }

    /** Returns whether the record of a letter may have failed again, without this being certain from a later letter. */
    boolean mayExist(DeadLetter letter, StoredRecord stored) {
        return moves.mayHaveLetterUnderOtherName(letter, stored)
                || moves.mayHaveLetterUnderUnreliableName(letter, stored)
                || moves.mayHaveUnknownMove(letter, stored);
    }

    /** Returns the doubts about a letter, given the {@linkplain LastLetters#later later ones}. */
    List<Doubt> doubts(DeadLetter letter, StoredRecord stored, List<Place> later) {
        List<Place> sameName = later.stream()
                .filter(place -> place.kind().origin().equals(letter.log()))
                .toList();
        List<Place> others = later.stream()
                .filter(place -> !place.kind().origin().equals(letter.log())
                        && mayShareRecords(place.kind().origin(), letter, stored)
                        && mayHaveSameContent(letter, stored, place))
                .toList();
        List<Doubt> doubts = new ArrayList<>();
        sameName.stream()
                .filter(this::isUsable)
                .findFirst()
                .ifPresent(place -> doubts.add(new Doubt(SkipReasons.REPEATED, underSameName(place))));
        List<Place> usable =
                others.stream().filter(this::isUsable).limit(MAX_NAMED_LOGS + 1).toList();
        if (!usable.isEmpty()) {
            doubts.add(new Doubt(SkipReasons.REPEATED_ELSEWHERE, fromOtherLogs(letter, usable)));
        }
        if (doubts.isEmpty() && !(sameName.isEmpty() && others.isEmpty())) {
            String text = sameName.isEmpty() ? fromOtherLogs(letter, others) : underSameName(sameName.getLast());
            doubts.add(new Doubt(SkipReasons.REPEATED_UNUSABLE, text + ". This command cannot use the later letter"));
        }
        return doubts;
    }

    private boolean mayShareRecords(String log, DeadLetter letter, StoredRecord stored) {
        return moves.mayHaveLetterUnderOtherName(letter, stored)
                || (moves.mayHaveUnknownMove(letter, stored) && moves.mayShareRecords(log, letter, stored));
    }

    /** The content of an incomplete letter is known only while its log has the record. */
    private boolean mayHaveSameContent(DeadLetter letter, StoredRecord stored, Place later) {
        if (letter.complete() && later.kind().complete()) {
            return true;
        }
        Optional<Record> own = letter.complete()
                ? Optional.of(DeadLetter.original(stored))
                : sources.find(letter.log(), letter.offset()).map(StoredRecord::record);
        Optional<Record> other = later.kind().complete() && !later.kind().isInOtherLog()
                ? sources.find(later.log(), later.offset()).map(DeadLetter::original)
                : sources.find(later.kind().origin(), letter.offset()).map(StoredRecord::record);
        return own.isEmpty() || other.isEmpty() || SourceLogs.isCopy(own.get(), other.get());
    }

    private boolean isUsable(Place later) {
        return !later.kind().isInOtherLog()
                && sources.find(later.log(), later.offset()).filter(isUsable).isPresent();
    }

    private static String underSameName(Place later) {
        return "the later letter at " + later.text()
                + " has the same offset and content, but may be from another log of that name, because of an undelete, a restore or the upgrade to 0.6.0";
    }

    private static String fromOtherLogs(DeadLetter letter, List<Place> later) {
        List<String> logs = later.stream()
                .map(place -> place.kind().origin())
                .distinct()
                .sorted()
                .toList();
        return "its record is from '" + letter.log()
                + "', and a later letter with the same offset and content is from '"
                + String.join("', another from '", Iterables.limit(logs, MAX_NAMED_LOGS))
                + (logs.size() > MAX_NAMED_LOGS ? "', and more are from further logs" : "'")
                + (letter.complete()
                                && later.stream().allMatch(each -> each.kind().complete())
                        ? ""
                        : "; an incomplete letter whose record is gone counts as having any content")
                + "; two letters stand for one record only if one log is a copy of the other, or was renamed";
    }
}
