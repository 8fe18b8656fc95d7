package io.walnut.cli.group;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.log.Partitions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** Recognizes the copies of dead letters that would count as new ones, because they go to the dead-letter log of their group. */
public final class CopiedLetters {
    private static final String GROUP_HEADER = LetterOrigins.HEADER_PREFIX + "group";
    private static final int MAX_REMEMBERED_GROUPS = 10_000;

    private final Walnut walnut;
    private final String target;
    private final Set<String> otherGroups = new HashSet<>();

    /** @param target the log or topic that gets the records */
    public CopiedLetters(Walnut walnut, String target) {
        this.walnut = walnut;
        this.target = target;
    }

    /** Returns the group that would take the record for a new letter. */
    public Optional<String> groupOf(Record record) {
        return record.headers().stream()
                .filter(header -> header.name().equals(GROUP_HEADER))
                .map(header -> new String(header.value(), UTF_8))
                .filter(this::hasItsLettersHere)
                .findFirst();
    }

    private boolean hasItsLettersHere(String group) {
        boolean here = !otherGroups.contains(group) && (isNamedBy(group) || hasBeenUsedBy(group));
        if (!here && otherGroups.size() < MAX_REMEMBERED_GROUPS) {
            otherGroups.add(group);
        }
        return here;
    }

    private boolean isNamedBy(String group) {
        try {
            return walnut.groups().describe(group).summary().deadLetterLogs().stream()
                    .anyMatch(log -> log.equals(target)
                            || Partitions.orLog(walnut, log).contains(target)
                            || Partitions.orLog(walnut, target).contains(log));
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
            return false;
        }
    }

    /** Covers the groups that name no dead-letter log, such as removed ones. */
    private boolean hasBeenUsedBy(String group) {
        return Partitions.orLog(walnut, target).stream()
                .anyMatch(log -> walnut.details(log).cursors().containsKey(LetterCommand.CURSOR_PREFIX + group));
    }
}
