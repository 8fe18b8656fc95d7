package io.walnut.node.service.log;

import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Where a reader of a log or a topic continues. As text, it has the form {@code 7:42} or {@code 7:42,0,15}.
 *
 * @param newestLogId the highest id of its logs. It changes if any of them is replaced by another log of the same name
 * @param offsets by the numbers of the partitions
 * @param generation for a history, the LSN up to which its reader knows of deleted partitions and of compactions. It ends the text, unless it is 0
 */
public record TopicPosition(long newestLogId, List<Long> offsets, long generation) {
    /** A position has an offset for each partition, and must fit into a URL or a header. */
    public static final int MAX_PARTITIONS = 1_000;

    private static final Pattern TEXT =
            Pattern.compile("([0-9]{1,18}):([0-9]{1,18}(?:,[0-9]{1,18})*+)(?::([0-9]{1,18}))?");

    public TopicPosition {
        offsets = List.copyOf(offsets);
    }

    public TopicPosition(long newestLogId, List<Long> offsets) {
        this(newestLogId, offsets, 0);
    }

    public static TopicPosition of(List<LogOffset> offsets) {
        return new TopicPosition(
                offsets.stream().mapToLong(each -> each.log().id()).max().orElseThrow(),
                offsets.stream().map(LogOffset::offset).toList());
    }

    public static Optional<TopicPosition> parse(String text) {
        Matcher parts = TEXT.matcher(text);
        return parts.matches()
                ? Optional.of(new TopicPosition(
                        Long.parseLong(parts.group(1)),
                        Stream.of(parts.group(2).split(",", -1))
                                .map(Long::valueOf)
                                .toList(),
                        parts.group(3) == null ? 0 : Long.parseLong(parts.group(3))))
                : Optional.empty();
    }

    @Override
    public String toString() {
        return newestLogId + ":" + offsets.stream().map(String::valueOf).collect(Collectors.joining(","))
                + (generation == 0 ? "" : ":" + generation);
    }
}
