package io.walnut.simulation.model;

import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Describes a command for a trace, with the names of its logs and the records of its batches. */
public final class EntryText {
    private static final Pattern LOG_ID = Pattern.compile("logId=(\\d+)");

    private EntryText() {}

    public static String of(Model model, Command command) {
        String text = switch (command) {
            case Command.Append append -> "an append of " + items(append.items());
            case Command.AtomicAppend atomic ->
                "an atomic append of " + items(atomic.items()) + " with " + atomic.moves() + atomic.settlements();
            case null, default -> String.valueOf(command);
        };
        return LOG_ID.matcher(text).replaceAll(id -> {
            ModelLog log = model.log(Long.parseLong(id.group(1)));
            return Matcher.quoteReplacement(log == null ? id.group() : id.group() + " (" + log.name + ")");
        });
    }

    private static List<String> items(List<Command.AppendItem> items) {
        return items.stream()
                .map(item -> records(item) + " for logId=" + item.logId() + ", producer " + item.producerId()
                        + ", epoch "
                        + item.producerEpoch() + ", sequence " + item.sequence() + ", expected offset "
                        + item.expectedOffset()
                        + ", writer epoch " + item.writerEpoch() + (item.transactional() ? ", transactional" : ""))
                .toList();
    }

    private static String records(Command.AppendItem item) {
        try {
            return ModelAppends.payloads(item).toString();
        } catch (IOException | AssertionError e) {
            return item.count() + " unreadable records";
        }
    }
}
