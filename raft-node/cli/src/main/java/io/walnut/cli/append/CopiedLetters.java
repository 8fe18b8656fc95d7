package io.walnut.cli.append;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.group.GroupCommand;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Header;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.text.Printable;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Keeps copies of dead letters out of a log in which their group has used letters. They would count as new ones, and be used again. */
final class CopiedLetters {
    private static final String GROUP_HEADER = "walnut-dead-letter-group";

    private final Walnut walnut;
    private final List<String> logs;
    private @Nullable Set<String> cursors;

    /** @param logs the logs that get the records */
    CopiedLetters(Walnut walnut, List<String> logs) {
        this.walnut = walnut;
        this.logs = logs;
    }

    void check(long line, Record record) throws BadInputException {
        for (Header header : record.headers()) {
            if (header.name().equals(GROUP_HEADER)) {
                String group = new String(header.value(), UTF_8);
                if (cursors().contains(GroupCommand.LETTER_CURSOR_PREFIX + group)) {
                    throw new BadInputException("line " + line + " is a dead letter of group '" + Printable.of(group)
                            + "', which has used letters of the target before, so a copy of one would be used a second time;"
                            + " run 'walnut group redeliver' on the log that the lines are from instead");
                }
            }
        }
    }

    private Set<String> cursors() {
        if (cursors == null) {
            cursors = logs.stream()
                    .flatMap(log -> walnut.details(log).cursors().keySet().stream())
                    .collect(Collectors.toSet());
        }
        return cursors;
    }
}
