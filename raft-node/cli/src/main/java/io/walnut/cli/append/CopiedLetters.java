package io.walnut.cli.append;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.group.GroupCommand;
import io.walnut.cli.log.Partitions;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Header;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.util.HashSet;
import java.util.Set;

/** Keeps copies of dead letters out of the dead-letter log of their group, where they would count as new ones. */
final class CopiedLetters {
    private static final String GROUP_HEADER = "walnut-dead-letter-group";
    private static final int MAX_REMEMBERED_GROUPS = 10_000;

    private final Walnut walnut;
    private final String target;
    private final Set<String> otherGroups = new HashSet<>();

    /** @param target the log or topic that gets the records */
    CopiedLetters(Walnut walnut, String target) {
        this.walnut = walnut;
        this.target = target;
    }

    void check(long line, Record record) throws BadInputException {
        for (Header header : record.headers()) {
            if (header.name().equals(GROUP_HEADER)) {
                check(line, new String(header.value(), UTF_8));
            }
        }
    }

    private void check(long line, String group) throws BadInputException {
        if (otherGroups.contains(group)) {
            return;
        }
        if (isNamedBy(group) || hasBeenUsedBy(group)) {
            throw new BadInputException(
                    "line " + line + " is a dead letter of group '" + Printable.of(group) + "', and '"
                            + target + "' holds the letters of that group, so the copy would count as a new one;"
                            + " use the original with 'walnut group redeliver', or copy it to another log");
        }
        if (otherGroups.size() < MAX_REMEMBERED_GROUPS) {
            otherGroups.add(group);
        }
    }

    private boolean isNamedBy(String group) {
        try {
            return walnut.groups().describe(group).summary().deadLetterLogs().stream()
                    .anyMatch(log -> log.equals(target)
                            || Partitions.orLog(walnut, log).contains(target)
                            || log.startsWith(target + "/"));
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
            return false;
        }
    }

    /** Covers the groups that name no dead-letter log, such as removed ones. */
    private boolean hasBeenUsedBy(String group) {
        return Partitions.orLog(walnut, target).stream()
                .anyMatch(log -> walnut.details(log).cursors().containsKey(GroupCommand.LETTER_CURSOR_PREFIX + group));
    }
}
