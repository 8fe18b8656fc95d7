package io.walnut.cli.group;

import io.walnut.client.ConsumerGroups;
import io.walnut.client.DeadLetter;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The positions of a group and their stored moves. They are read once, when the first letter needs them. */
final class GroupPositions {
    private static final int STORED_MOVES_STATE_VERSION = 6;

    private final Walnut walnut;
    private final String group;
    private final String letterLog;
    private final SourceLogs sources;
    private final boolean areMovesStored;
    private final Map<String, Boolean> nothingFinished = new HashMap<>();
    private @Nullable Map<String, ConsumerGroups.Position> positions;
    private @Nullable OtherLogs otherLogs;

    /** @param letterLog the log that has the letters */
    GroupPositions(Walnut walnut, String group, String letterLog, SourceLogs sources) {
        this.walnut = walnut;
        this.group = group;
        this.letterLog = letterLog;
        this.sources = sources;
        this.areMovesStored = areMovesStoredBy(walnut);
    }

    /** Returns whether a cluster stores moves at all, which it does once the upgrade to 0.6.0 is finalized. */
    static boolean areMovesStoredBy(Walnut walnut) {
        return walnut.hasStateVersion(STORED_MOVES_STATE_VERSION);
    }

    boolean areMovesStored() {
        return areMovesStored;
    }

    /** Returns the logs of the group that the operator may see. */
    Set<String> logs() {
        return positions().keySet();
    }

    boolean isReadByGroup(String log) {
        return position(log).isPresent();
    }

    boolean readsLogOf(DeadLetter letter, StoredRecord stored) {
        return isReadByGroup(letter.log()) && sources.isFromCurrentLog(letter, stored);
    }

    /** Returns whether the group is certain to get the letter's record from a log. A queue may have finished jobs behind its position. */
    boolean isAheadOfGroup(String log, DeadLetter letter) {
        return position(log)
                .filter(at -> at.offset() <= letter.offset())
                .filter(at -> nothingFinished.computeIfAbsent(log, _ -> hasFinishedNothingAfter(at)))
                .isPresent();
    }

    private boolean hasFinishedNothingAfter(ConsumerGroups.Position at) {
        try {
            return walnut.queue(at.log(), group).describe().depth()
                    >= walnut.describe(at.log()).endOffset() - at.offset();
        } catch (WalnutException.QueueNotFound e) {
            return true;
        }
    }

    Stream<ConsumerGroups.Reread> rereads(String log, DeadLetter letter, StoredRecord stored) {
        return position(log).stream()
                .flatMap(at -> at.rereads().stream())
                .filter(reread -> reread.mayHaveProcessed(letter, stored.timestamp()));
    }

    boolean hasKnownMove(String log, DeadLetter letter, StoredRecord stored) {
        return rereads(log, letter, stored).anyMatch(reread -> !reread.assumed());
    }

    OtherLogs otherLogs() {
        if (otherLogs == null) {
            otherLogs = areMovesStored ? OtherLogs.ask(walnut, group, letterLog) : OtherLogs.UNKNOWN;
        }
        return otherLogs;
    }

    private Optional<ConsumerGroups.Position> position(String log) {
        return Optional.ofNullable(positions().get(log));
    }

    private Map<String, ConsumerGroups.Position> positions() {
        if (positions == null) {
            positions = new HashMap<>();
            try {
                for (ConsumerGroups.Position at :
                        walnut.groups().describe(group).positions()) {
                    positions.put(at.log(), at);
                }
            } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
                // A replay into another log needs neither the group nor its logs.
            }
        }
        return positions;
    }
}
